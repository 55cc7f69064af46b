using System.Buffers.Binary;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>A block as 0.3.0 to 0.7.0 wrote it: one whole entry after the other. See docs/formats/runs.md.</summary>
internal static class OldBlock
{
    private const byte Expires = 2;
    private const int KeyLengthOffset = 8;
    private const int FlagsOffset = 10;
    private const int KeyOffset = 11;

    /// <summary>Returns the bytes of a <see cref="RunBlock"/> with the same entries.</summary>
    public static byte[] Convert(ReadOnlySpan<byte> block)
    {
        var count = BinaryPrimitives.ReadInt32LittleEndian(block[^sizeof(int)..]);
        var ends = block[^((count + 1) * sizeof(int))..];
        var builder = BlockBuilder.OfThread();
        for (var (index, start) = (0, 0); index < count; index++)
        {
            var entry = block[start..BinaryPrimitives.ReadInt32LittleEndian(ends[(index * sizeof(int))..])];
            start += entry.Length;
            var flags = entry[FlagsOffset];
            var key = entry.Slice(KeyOffset, BinaryPrimitives.ReadUInt16LittleEndian(entry[KeyLengthOffset..]));
            var value = entry[(KeyOffset + key.Length)..];
            var expiresAt = Timestamp.Zero;
            if ((flags & Expires) != 0)
            {
                expiresAt = ReadTimestamp(value);
                value = value[sizeof(ulong)..];
            }

            builder.Add(key, ReadTimestamp(entry), flags & ~Expires, expiresAt, value, VersionSummary.Empty);
        }

        return builder.Finish().ToArray();
    }

    private static Timestamp ReadTimestamp(ReadOnlySpan<byte> bytes) =>
        new(BinaryPrimitives.ReadUInt64LittleEndian(bytes));
}
