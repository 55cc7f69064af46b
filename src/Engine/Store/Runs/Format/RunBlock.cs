using System.Buffers.Binary;
using GrainDb.Interfaces.Keys;
using K4os.Compression.LZ4;

namespace GrainDb.Engine.Runs;

/// <summary>
/// Sorted entries, which are searched and returned where they lie. Versions and both levels of the index have this
/// form. See docs/formats/runs.md.
/// </summary>
/// <param name="bytes">A block whose checksum was right.</param>
internal readonly struct RunBlock(byte[] bytes)
{
    public const byte Tombstone = 1;
    public const byte Expires = 2;
    public const byte Apart = 4;

    private const int KeyLengthOffset = 8;
    private const int FlagsOffset = 10;
    private const int KeyOffset = 11;

    public int Count { get; } = BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(^sizeof(int)));

    public BlockEntry this[int index]
    {
        get
        {
            var start = StartOf(index);
            var (key, flags) = (KeyAt(start), bytes[start + FlagsOffset]);
            if (flags > (Tombstone | Expires | Apart))
                throw new InvalidDataException($"a run has the unknown flags {flags}; a newer program wrote it");
            var value = start + KeyOffset + key.Length;
            var expiresAt = Timestamp.Zero;
            if ((flags & Expires) != 0)
                (expiresAt, value) = (TimestampAt(value), value + sizeof(ulong));
            return new(
                key,
                new(TimestampAt(start), (flags & Tombstone) != 0, expiresAt, bytes.AsMemory(value..StartOf(index + 1))),
                (flags & Apart) != 0
            );
        }
    }

    /// <summary>The first entry that is not before a place; <see cref="Count"/> if there is none.</summary>
    public int LowerBound(ReadOnlySpan<byte> key, Timestamp at)
    {
        var (low, high) = (0, Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            var start = StartOf(middle);
            if (BlockEntry.Compare(KeyAt(start).Span, TimestampAt(start), key, at) < 0)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    /// <summary>
    /// The version that takes a byte of the file. The versions share the block's bytes by how well each compresses.
    /// </summary>
    /// <param name="own">Where this block of versions lies.</param>
    /// <param name="offset">A byte of the block, or of the large values before it.</param>
    public int IndexOfStoredByte(BlockHandle own, long offset)
    {
        var (ends, sum, buffer) = (new long[Count], 0L, new byte[LZ4Codec.MaximumOutputSize(bytes.Length)]);
        for (var index = 0; index < Count; index++)
        {
            if (this[index] is { IsApart: true } apart && offset < apart.Handle.End)
                return index;
            ends[index] = sum += LZ4Codec.Encode(bytes.AsSpan(StartOf(index)..StartOf(index + 1)), buffer);
        }

        var place = Math.Clamp(offset - own.Offset, 0, own.StoredBytes - 1) * sum / own.StoredBytes;
        return Array.FindIndex(ends, end => end > place);
    }

    public IEnumerable<BlockEntry> Entries()
    {
        for (var index = 0; index < Count; index++)
            yield return this[index];
    }

    private int StartOf(int index) =>
        index == 0 ? 0 : BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(^((Count - index + 2) * sizeof(int))));

    private Timestamp TimestampAt(int offset) => new(BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(offset)));

    private ReadOnlyMemory<byte> KeyAt(int start) =>
        new(bytes, start + KeyOffset, BinaryPrimitives.ReadUInt16LittleEndian(bytes.AsSpan(start + KeyLengthOffset)));
}
