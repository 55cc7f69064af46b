namespace GrainDb.Engine.Mvcc;

/// <summary>Unsigned LEB128 with at most ten bytes, and zigzag encoding for signed differences.</summary>
internal static class Varint
{
    /// <summary>The longest encoding in bytes.</summary>
    public const int MaxBytes = 10;

    /// <summary>Writes a number, and returns its encoded length.</summary>
    public static int Write(Span<byte> destination, ulong value)
    {
        var length = 0;
        while (value >= 0x80)
        {
            destination[length++] = (byte)(value | 0x80);
            value >>= 7;
        }

        destination[length++] = (byte)value;
        return length;
    }

    /// <summary>
    /// Reads a number, and moves <paramref name="source"/> after it. False if the number is truncated or too long.
    /// </summary>
    public static bool TryRead(ref ReadOnlySpan<byte> source, out ulong value)
    {
        value = 0;
        for (var index = 0; index < source.Length && index < MaxBytes; index++)
        {
            var part = source[index];
            if (index == MaxBytes - 1 && part > 1)
                return false;
            value |= (ulong)(part & 0x7F) << (7 * index);
            if (part < 0x80)
            {
                source = source[(index + 1)..];
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Returns the difference of two numbers modulo 2^64, encoded so that small differences of either sign give small
    /// results.
    /// </summary>
    public static ulong Difference(ulong value, ulong from)
    {
        var difference = unchecked((long)(value - from));
        return unchecked((ulong)((difference << 1) ^ (difference >> 63)));
    }

    /// <summary>Reverses <see cref="Difference"/>.</summary>
    public static ulong Add(ulong from, ulong difference) =>
        unchecked(from + (ulong)((long)(difference >> 1) ^ -(long)(difference & 1)));
}
