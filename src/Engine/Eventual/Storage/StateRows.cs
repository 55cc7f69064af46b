using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// The state of a key as a version in a run. Its key begins with the leaf, so a leaf's keys lie together. Its timestamp
/// is the number of its flush: the replay after a fuzzy checkpoint does not come in the order of LSNs. Its expiry is
/// the time from which it is dead, so that the index finds what a round may forget.
/// </summary>
internal static class StateRows
{
    private const int LeafBytes = sizeof(ushort);

    /// <summary>Above the number of any flush, so that no merge takes a state for expired. It is in 1970.</summary>
    private static readonly Timestamp LeastExpiry = new(1UL << 40);

    public static byte[] KeyOf(int leaf, ReadOnlySpan<byte> key) => [(byte)(leaf >> 8), (byte)(leaf & 0xFF), .. key];

    public static byte[] UserKeyOf(ReadOnlySpan<byte> key) => key[LeafBytes..].ToArray();

    /// <param name="into">The run.</param>
    /// <param name="key">From <see cref="KeyOf"/>.</param>
    /// <param name="flush">The number of the flush.</param>
    /// <param name="stored">The state.</param>
    /// <param name="value">A buffer.</param>
    public static void Write(RunWriter into, byte[] key, Timestamp flush, StoredKey stored, PayloadWriter value)
    {
        value.Clear();
        if (!stored.IsForgotten)
        {
            value.UInt64(stored.Hash);
            value.Varint(stored.Lsn.Value);
            value.Varint((ulong)stored.Siblings);
            value.Bytes(stored.Encoded);
        }

        into.Add(
            key,
            flush,
            stored.IsForgotten,
            stored.DeadFrom == Timestamp.Max ? Timestamp.Zero : Timestamp.Later(stored.DeadFrom, LeastExpiry),
            value.Written
        );
    }

    /// <summary>Null for a tombstone, and for no version.</summary>
    public static StoredKey? Read(MvccVersion version)
    {
        if (version.IsTombstone || version.Timestamp.IsZero)
            return null;
        var value = new PayloadReader(version.Value, "state in a run");
        var (hash, lsn, siblings) = (value.UInt64(), value.Varint(), value.Varint());
        return new(
            value.Rest.ToArray(),
            hash,
            new(lsn),
            version.ExpiresAt.IsZero ? Timestamp.Max : version.ExpiresAt,
            (int)siblings
        );
    }
}
