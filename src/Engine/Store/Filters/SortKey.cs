using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using GrainDb.Interfaces.Queries;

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

    public const int MaxEntryBytes = QueryLimits.EntryFieldLength + Overhead;

    private const byte Negative = 0,
        Zero = 1,
        Positive = 2;

    /// <summary>Exponents beyond this count as this.</summary>
    private const long MaxExponent = 100_000_000_000_000_000;

    private const int MaxShortExponent = 126;

    /// <summary>A number with more zeros is written with an exponent.</summary>
    private const int MaxPlainExponent = 40;

    public static byte[] Of(ReadOnlySpan<byte> json, Reading reading, int maxLength)
    {
        var key = new byte[Math.Min(json.Length * 3 / 2, maxLength) + Overhead];
        return key[..Write(json, reading, maxLength, key)];
    }

    /// <summary>Whether a value is this scalar, in any spelling.</summary>
    public static bool AreEqual(ReadOnlySpan<byte> scalar, ReadOnlySpan<byte> json) =>
        scalar[0] is (byte)'n' or (byte)'t' or (byte)'f'
            ? json.SequenceEqual(scalar)
            : Of(scalar, Reading.Value, int.MaxValue).SequenceEqual(Of(json, Reading.Value, scalar.Length + 1));

    /// <summary>Returns the number of written bytes. Like <see cref="JsonWalk"/>, it takes any bytes.</summary>
    public static int Write(ReadOnlySpan<byte> json, Reading reading, int maxLength, Span<byte> key)
    {
        var isTime = reading == Reading.Time;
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
            Text => 1 + WriteText(JsonWalk.Text(json), reading, maxLength, key[1..]),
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

    /// <summary>The value of a key that is not cut. Arrays and objects are all <c>{}</c>.</summary>
    public static string ToJson(byte[] key) =>
        key switch
        {
            [Null] => "null",
            [False] => "false",
            [True] => "true",
            [Composite] => "{}",
            [Time, ..] => $"\"{Instants.Format(BinaryPrimitives.ReadInt64BigEndian(key.AsSpan(1)))}\"",
            [Text, .. var text, _] => Quote(Array.ConvertAll(text, each => (byte)(each - 1))),
            [Number, Positive, .. var rest, _] => FormatNumber(rest),
            [Number, Negative, .. var rest, _] => $"-{FormatNumber(Array.ConvertAll(rest, each => (byte)~each))}",
            _ => "0",
        };

    private static string Quote(byte[] text) =>
        $"\"{JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";

    private static string FormatNumber(ReadOnlySpan<byte> key)
    {
        var isLong = key[0] is byte.MinValue or byte.MaxValue;
        var exponent = isLong ? BinaryPrimitives.ReadInt64BigEndian(key[1..]) : key[0] - 128;
        var digits = Encoding.ASCII.GetString(key[(isLong ? 1 + sizeof(long) : 1)..]);
        return Math.Abs(exponent) > MaxPlainExponent
                ? string.Create(CultureInfo.InvariantCulture, $"0.{digits}e{exponent}")
            : exponent <= 0 ? $"0.{new string('0', (int)-exponent)}{digits}"
            : exponent < digits.Length ? digits.Insert((int)exponent, ".")
            : digits.PadRight((int)exponent, '0');
    }

    /// <summary>UTF-8 has no byte 255, so adding one frees zero for the end.</summary>
    private static int WriteText(scoped ReadOnlySpan<byte> text, Reading reading, int maxLength, Span<byte> key)
    {
        if (reading == Reading.Trimmed)
            text = Letters.Trim(text);
        else if (reading is Reading.Caseless or Reading.Lowercase)
            text = key[..Letters.Lower(text, reading == Reading.Caseless, key[..Math.Min(key.Length, maxLength)])];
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
