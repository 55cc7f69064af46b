using System.IO.Hashing;
using System.Runtime.InteropServices;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// The region that began a transaction, in its id. The first byte of the nonce is a mark, and the second is the
/// region's place in the list of regions. The last four bytes stay free for the hash of the owner. Nodes without links
/// to other regions draw ids without the mark. In the id of an interactive transaction, the third and fourth byte
/// name its node.
/// </summary>
internal static class TransactionOrigin
{
    private const ulong Mark = 0xe7;
    private const ulong NodeBits = 0xffffUL << 32;

    /// <summary>Returns an id that names a region, or none.</summary>
    /// <param name="id">A random id.</param>
    /// <param name="place">The region's place in the order of joining; null for none.</param>
    public static TransactionId With(TransactionId id, byte? place) =>
        place is { } index
            ? id with
            {
                Nonce = (Mark << 56) | ((ulong)index << 48) | (id.Nonce & (ulong.MaxValue >> 16)),
            }
            : id with
            {
                Nonce = PlaceOf(id) is null ? id.Nonce : ~id.Nonce,
            };

    /// <summary>Returns the place of the region that an id names; null if it names none.</summary>
    public static byte? PlaceOf(TransactionId id) => id.Nonce >> 56 == Mark ? (byte)((id.Nonce >> 48) & 0xff) : null;

    /// <summary>
    /// Returns an id that names a node, by a hash of its name and of the transaction's beginning. If that fits another
    /// node too, a later beginning will not.
    /// </summary>
    internal static TransactionId WithNode(TransactionId id, string node)
    {
        var hash = XxHash64.HashToUInt64(MemoryMarshal.AsBytes(node.AsSpan()), unchecked((long)id.Began.Value));
        return id with { Nonce = (id.Nonce & ~NodeBits) | (hash & NodeBits) };
    }

    internal static bool Names(TransactionId id, string node) => WithNode(id, node) == id;
}
