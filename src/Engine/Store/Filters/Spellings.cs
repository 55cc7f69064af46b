using System.Buffers;
using System.Text;

namespace GrainDb.Engine.Filters;

/// <summary>The type of a class's member, where a deserializer takes several spellings of one value.</summary>
internal enum MemberType
{
    /// <summary>The JSON counts as it stands.</summary>
    None,

    /// <summary><c>"120"</c> is 120. NaN and the infinities get their places in the order of C#.</summary>
    Number,

    /// <summary>The same as Newtonsoft reads it: also with white space and commas, and <c>""</c> is null.</summary>
    LooseNumber,

    /// <summary>A GUID in any case, without dashes, or in brackets.</summary>
    Guid,

    /// <summary>A time of ISO 8601 that lacks its seconds, or the minutes or the colon of its offset.</summary>
    Time,

    /// <summary>A time of day or a duration, such as <c>"9:30"</c>.</summary>
    Clock,

    /// <summary><c>"true"</c> and <c>"false"</c> in any case.</summary>
    Boolean,
}

/// <summary>
/// Converts the strings that a deserializer takes for a <see cref="MemberType"/> to one spelling. Stored entries depend
/// on these rules (docs/formats/indexes.md), so they use no parser of the framework, which could change. Like
/// <see cref="JsonWalk"/>, it takes any bytes.
/// </summary>
internal static class Spellings
{
    /// <summary>The most bytes by which a conversion lengthens a value.</summary>
    public const int MaxGrowth = 16;

    public const int GuidLength = 36;

    private const int GuidDigits = 32,
        TimeToMinutes = 16,
        FractionDigits = 7;

    private static readonly SearchValues<byte> Hex = SearchValues.Create("0123456789abcdefABCDEF"u8),
        OfDays = SearchValues.Create("-.0123456789"u8);

    public static MemberType[] Types { get; } = Enum.GetValues<MemberType>()[1..];

    /// <summary>The usual spelling of a value. One that is not of this type stays as it is.</summary>
    public static ReadOnlySpan<byte> Normalize(ReadOnlySpan<byte> json, MemberType type) =>
        type != MemberType.None && Convert(json, type) is { IsEmpty: false } converted ? converted : json;

    /// <summary>False if no type converts a value. Its first letter tells that of most texts.</summary>
    public static bool MayConvert(ReadOnlySpan<byte> json) =>
        json is [(byte)'"', var first, ..]
        && (
            !char.IsAsciiLetter((char)first)
            || (char)first is 'N' or 'I' or 't' or 'T' or 'f' or 'F'
            || (json.Length > GuidDigits && char.IsAsciiHexDigit((char)first))
        );

    /// <summary>Returns the usual spelling, or nothing if the value has that already or is not of this type.</summary>
    public static ReadOnlySpan<byte> Convert(ReadOnlySpan<byte> json, MemberType type)
    {
        if (json is not [(byte)'"', ..])
            return [];
        var text = JsonWalk.Text(json);
        return type switch
        {
            MemberType.Number => ToNumber(text),
            MemberType.LooseNumber => ToLooseNumber(text),
            MemberType.Guid => ToGuid(text),
            MemberType.Time => ToTime(text),
            MemberType.Clock => ToClock(text),
            MemberType.Boolean => ToBoolean(text),
            _ => [],
        };
    }

    /// <summary>Whether it is a GUID with dashes and without brackets.</summary>
    public static bool IsGuid(ReadOnlySpan<byte> text)
    {
        var isGuid = text.Length == GuidLength;
        for (var at = 0; isGuid && at < GuidLength; at++)
            isGuid = at is 8 or 13 or 18 or 23 ? text[at] == '-' : Hex.Contains(text[at]);
        return isGuid;
    }

    /// <summary>The result can have a plus and leading zeros, which sort keys and sums take.</summary>
    private static ReadOnlySpan<byte> ToNumber(ReadOnlySpan<byte> text)
    {
        // In C#, NaN sorts between null and all numbers, and meets no bound. So does false here.
        if (text.SequenceEqual("NaN"u8))
            return "false"u8;
        if (text.SequenceEqual("Infinity"u8))
            return "1e999"u8;
        if (text.SequenceEqual("-Infinity"u8))
            return "-1e999"u8;

        var rest = WithoutSign(text);
        var digits = SkipDigits(ref rest);
        if (rest is [(byte)'.', ..])
        {
            rest = rest[1..];
            digits += SkipDigits(ref rest);
        }

        if (rest is [(byte)'e' or (byte)'E', .. var exponent])
        {
            rest = WithoutSign(exponent);
            if (SkipDigits(ref rest) == 0)
                return [];
        }

        return digits > 0 && rest.IsEmpty ? text : [];
    }

    private static ReadOnlySpan<byte> ToLooseNumber(ReadOnlySpan<byte> text)
    {
        if (text.IsEmpty)
            return "null"u8;
        text = text[Ascii.Trim(text)];
        if (WithoutSign(text) is [>= (byte)'0' and <= (byte)'9', ..] && text.Contains((byte)','))
            text = Without(text, (byte)',');
        return ToNumber(text);
    }

    private static ReadOnlySpan<byte> ToGuid(ReadOnlySpan<byte> text)
    {
        if (text.Length == GuidLength && !text.ContainsAnyInRange((byte)'A', (byte)'F'))
            return [];
        if (text is [(byte)'{', .., (byte)'}'] or [(byte)'(', .., (byte)')'] && IsGuid(text[1..^1]))
            text = text[1..^1];
        else if (text.Length == GuidDigits && !text.ContainsAnyExcept(Hex))
        {
            const byte Dash = (byte)'-';
            text = (byte[])
                [.. text[..8], Dash, .. text[8..12], Dash, .. text[12..16], Dash, .. text[16..20], Dash, .. text[20..]];
        }

        if (!IsGuid(text))
            return [];
        var quoted = Quote(text);
        _ = Ascii.ToLowerInPlace(quoted, out _);
        return quoted;
    }

    private static ReadOnlySpan<byte> ToTime(ReadOnlySpan<byte> text)
    {
        if (text.Length < TimeToMinutes)
            return [];
        var rest = text[TimeToMinutes..];
        var seconds = rest is [(byte)':', ..] ? [] : ":00"u8;
        if (rest is [.., (byte)'+' or (byte)'-', _, _])
            rest = (byte[])[.. rest, .. ":00"u8];
        else if (rest is [.., (byte)'+' or (byte)'-', _, _, _, _])
            rest = (byte[])[.. rest[..^2], (byte)':', .. rest[^2..]];
        else if (seconds.IsEmpty)
            return [];
        byte[] whole = [.. text[..TimeToMinutes], .. seconds, .. rest];
        return Instants.Read(whole) is null ? [] : Quote(whole);
    }

    /// <summary>Writes <c>[-][d.]hh:mm:ss[.fffffff]</c>, as .NET does.</summary>
    private static ReadOnlySpan<byte> ToClock(ReadOnlySpan<byte> text)
    {
        var colon = text.IndexOf((byte)':');
        if (colon < 0)
            return [];
        var days = text[..(text[..colon].LastIndexOfAny((byte)'-', (byte)'.') + 1)];
        var rest = text[days.Length..];
        if (days.ContainsAnyExcept(OfDays) || ReadTwoDigits(ref rest) is not { } hours)
            return [];
        if (
            ReadAfterColon(ref rest) is not { } minutes
            || (rest.IsEmpty ? 0 : ReadAfterColon(ref rest)) is not { } seconds
        )
            return [];
        var fraction = rest is [(byte)'.', .. var digits] ? digits : rest;
        if (fraction.Length > FractionDigits || fraction.ContainsAnyExceptInRange((byte)'0', (byte)'9'))
            return [];
        var ticks = fraction.ContainsAnyExcept((byte)'0')
            ? $".{Encoding.ASCII.GetString(fraction).PadRight(FractionDigits, '0')}"
            : "";
        var clock = FormattableString.Invariant($"{hours:00}:{minutes:00}:{seconds:00}{ticks}");
        byte[] whole = [.. days, .. Encoding.ASCII.GetBytes(clock)];
        return text.SequenceEqual(whole) ? [] : Quote(whole);
    }

    private static ReadOnlySpan<byte> ToBoolean(ReadOnlySpan<byte> text)
    {
        if (Ascii.EqualsIgnoreCase(text, "true"u8))
            return "true"u8;
        return Ascii.EqualsIgnoreCase(text, "false"u8) ? "false"u8 : [];
    }

    private static int? ReadAfterColon(ref ReadOnlySpan<byte> text)
    {
        if (text is not [(byte)':', ..])
            return null;
        text = text[1..];
        return ReadTwoDigits(ref text);
    }

    /// <summary>Null unless the text begins with one digit or two.</summary>
    private static int? ReadTwoDigits(ref ReadOnlySpan<byte> text)
    {
        var digits = text;
        return SkipDigits(ref text) switch
        {
            1 => digits[0] - '0',
            2 => ((digits[0] - '0') * 10) + digits[1] - '0',
            _ => null,
        };
    }

    /// <summary>Returns their number.</summary>
    private static int SkipDigits(ref ReadOnlySpan<byte> text)
    {
        var count = text.IndexOfAnyExceptInRange((byte)'0', (byte)'9') is >= 0 and var end ? end : text.Length;
        text = text[count..];
        return count;
    }

    private static ReadOnlySpan<byte> WithoutSign(ReadOnlySpan<byte> text) =>
        text is [(byte)'+' or (byte)'-', ..] ? text[1..] : text;

    private static byte[] Without(ReadOnlySpan<byte> text, byte dropped) =>
        Array.FindAll(text.ToArray(), each => each != dropped);

    private static byte[] Quote(ReadOnlySpan<byte> text) => [(byte)'"', .. text, (byte)'"'];
}
