using System.Text;

namespace GrainDb.Shared;

/// <summary>
/// Reads JSON as programs of Windows save it: with a byte-order mark, and also in UTF-16 or UTF-32. No JSON in plain
/// UTF-8 begins like a mark, so such JSON never changes here.
/// </summary>
internal static class JsonEncoding
{
    /// <summary>UTF-32 comes before UTF-16, because its mark begins with that of UTF-16.</summary>
    private static readonly Encoding[] Marked =
    [
        new UTF8Encoding(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true),
        new UTF32Encoding(bigEndian: false, byteOrderMark: true, throwOnInvalidCharacters: true),
        new UTF32Encoding(bigEndian: true, byteOrderMark: true, throwOnInvalidCharacters: true),
        new UnicodeEncoding(bigEndian: false, byteOrderMark: true, throwOnInvalidBytes: true),
        new UnicodeEncoding(bigEndian: true, byteOrderMark: true, throwOnInvalidBytes: true),
    ];

    /// <summary>The encoding that the byte-order mark names; null without a mark.</summary>
    public static Encoding? FindMark(ReadOnlySpan<byte> json)
    {
        if (json is not [0 or >= 0xEF, ..])
            return null;
        foreach (var encoding in Marked)
        {
            if (json.StartsWith(encoding.Preamble))
                return encoding;
        }

        return null;
    }

    /// <summary>
    /// Returns UTF-8 without a mark. Bytes that do not fit their mark stay as they are, so that the parser refuses
    /// them and no character is replaced.
    /// </summary>
    public static ReadOnlySpan<byte> ToUtf8(ReadOnlySpan<byte> json)
    {
        if (FindMark(json) is not { } encoding)
            return json;
        try
        {
            return Encoding.UTF8.GetBytes(encoding.GetString(json[encoding.Preamble.Length..]));
        }
        catch (DecoderFallbackException)
        {
            return json;
        }
    }

    /// <inheritdoc cref="ToUtf8(ReadOnlySpan{byte})"/>
    public static byte[] ToUtf8(byte[] json) => FindMark(json) is null ? json : ToUtf8(json.AsSpan()).ToArray();
}
