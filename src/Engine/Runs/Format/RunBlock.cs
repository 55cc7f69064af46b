using System.Buffers.Binary;
using GrainDb.Interfaces.Keys;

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
