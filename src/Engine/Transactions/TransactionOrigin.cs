using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// The region that began a transaction, in its id. The first byte of the nonce is a mark, and the second is the
/// region's place in the list of regions. The last four bytes stay free for the hash of the owner. Nodes without links
/// to other regions draw ids without the mark.
/// </summary>
public static class TransactionOrigin
{
    private const ulong Mark = 0xe7;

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
}
