using System.Buffers.Binary;

namespace GrainDb.Engine.Filters;

/// <summary>
/// Encodes a JSON value so that the order of the bytes is that of queries. No key begins with another, so keys can
/// follow each other in an entry. A value can be cut to a length: it then ties with those that begin alike, and keeps
/// its order with all others. Stored entries depend on this format (docs/formats/indexes.md).
/// </summary>
internal static class SortKey
{
    /// <summary>The first byte of a key.</summary>
    public const byte Null = 1,
        False = 2,
        True = 3,
        Number = 4,
        Time = 5,
        Text = 6,
        Composite = 7;

    /// <summary>The most bytes of a key beside its text or digits.</summary>
    public const int Overhead = 12;

    private const byte Negative = 0,
        Zero = 1,
        Positive = 2;

    /// <summary>Exponents beyond this count as this.</summary>
    private const long MaxExponent = 100_000_000_000_000_000;

    private const int MaxShortExponent = 126;

    public static byte[] Of(ReadOnlySpan<byte> json, bool isTime, int maxLength)
    {
        var key = new byte[Math.Min(json.Length, maxLength) + Overhead];
        return key[..Write(json, isTime, maxLength, key)];
    }

    /// <summary>Returns the number of written bytes. Like <see cref="JsonWalk"/>, it takes any bytes.</summary>
    public static int Write(ReadOnlySpan<byte> json, bool isTime, int maxLength, Span<byte> key)
    {
        var first = json.IsEmpty ? 'n' : (char)json[0];
        if (isTime && first == '"' && Instants.Read(JsonWalk.Text(json)) is { } ticks)
        {
            key[0] = Time;
            BinaryPrimitives.WriteInt64BigEndian(key[1..], ticks);
            return 1 + sizeof(long);
        }

        key[0] = (isTime ? 'n' : first) switch
        {
            'n' => Null,
            'f' => False,
            't' => True,
            '"' => Text,
            '{' or '[' => Composite,
            _ => Number,
        };
        return key[0] switch
        {
            Text => 1 + WriteText(JsonWalk.Text(json), maxLength, key[1..]),
            Number => 1 + WriteNumber(json, maxLength, key[1..]),
            _ => 1,
        };
    }

    /// <summary>The length of the key with which these bytes begin.</summary>
    public static int LengthOf(ReadOnlySpan<byte> keys)
    {
        if (keys is not [Number, not Zero, ..])
            return keys[0] switch
            {
                Text => keys.IndexOf((byte)0) + 1,
                Time => 1 + sizeof(long),
                Number => 2,
                _ => 1,
            };
        var digits = keys[2] is byte.MinValue or byte.MaxValue ? 3 + sizeof(long) : 3;
        return digits + keys[digits..].IndexOfAny(byte.MinValue, byte.MaxValue) + 1;
    }

    /// <summary>UTF-8 has no byte 255, so adding one frees zero for the end.</summary>
    private static int WriteText(ReadOnlySpan<byte> text, int maxLength, Span<byte> key)
    {
        var length = Math.Min(text.Length, maxLength);
        for (var i = 0; i < length; i++)
            key[i] = (byte)(text[i] + 1);
        key[length] = 0;
        return length + 1;
    }

    /// <summary>Writes the sign, the exponent and the digits of ±0.digits × 10^exponent.</summary>
    private static int WriteNumber(ReadOnlySpan<byte> json, int maxLength, Span<byte> key)
    {
        var (first, last, point, end) = (-1, -1, -1, 0);
        for (; end < json.Length && (char)json[end] is not ('e' or 'E') and var next; end++)
        {
            if (next == '.')
                point = end;
            else if (next > '0')
                (first, last) = (first < 0 ? end : first, end);
        }

        key[0] =
            first < 0 ? Zero
            : json[0] == '-' ? Negative
            : Positive;
        if (first < 0)
            return 1;
        point = point < 0 ? end : point;
        var length = 1 + WriteExponent(point - first + (first > point ? 1 : 0) + ReadExponent(json[end..]), key[1..]);
        for (int at = first, begin = length; at <= last && length - begin < maxLength; at++)
        {
            if (at != point)
                key[length++] = json[at];
        }

        key[length++] = 0;
        for (var i = 1; key[0] == Negative && i < length; i++)
            key[i] = (byte)~key[i];
        return length;
    }

    private static long ReadExponent(ReadOnlySpan<byte> text)
    {
        var exponent = 0L;
        foreach (var next in text)
            exponent = char.IsAsciiDigit((char)next) ? Math.Min((exponent * 10) + next - '0', MaxExponent) : exponent;
        return text is [_, (byte)'-', ..] ? -exponent : exponent;
    }

    private static int WriteExponent(long exponent, Span<byte> key)
    {
        if (Math.Abs(exponent) <= MaxShortExponent)
        {
            key[0] = (byte)(128 + exponent);
            return 1;
        }

        key[0] = exponent < 0 ? byte.MinValue : byte.MaxValue;
        BinaryPrimitives.WriteInt64BigEndian(key[1..], exponent);
        return 1 + sizeof(long);
    }
}
