using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;
using System.Web;

namespace GrainDb.Providers.Rows;

/// <summary>
/// The parts of keys. Stored rows depend on this format, so it never changes (docs/formats/orleans.md).
/// </summary>
internal static class RowKey
{
    /// <summary>Four parts and their separators fit into the 4 096 bytes of a key.</summary>
    private const int MaxPartBytes = 1000;
    private const int KeptBytes = 900;

    private static readonly SearchValues<byte> Plain = SearchValues.Create([
        .. Enumerable.Range(' ', '~' - ' ' + 1).Where(each => each is not ('%' or '/')).Select(each => (byte)each),
    ]);

    /// <summary>
    /// Refuses half of a surrogate pair. Replaced by another character, different names would become one.
    /// </summary>
    private static readonly UTF8Encoding Strict = new(
        encoderShouldEmitUTF8Identifier: false,
        throwOnInvalidBytes: true
    );

    public static string Of(GrainId grain) => $"{Part(grain.Type.AsSpan())}/{Part(grain.Key.AsSpan())}";

    public static string Part(string text) => Part(Strict.GetBytes(text));

    public static string Part(ReadOnlySpan<byte> bytes)
    {
        var escaped = Escape(bytes);
        if (Strict.GetByteCount(escaped) <= MaxPartBytes)
            return escaped;

        Utf8.FromUtf16(escaped, stackalloc byte[KeptBytes], out var kept, out _);
        // No escaped text has "%%", so no short part can equal this one.
        return $"{escaped[..kept]}%%{Convert.ToHexStringLower(SHA256.HashData(bytes))}";
    }

    /// <summary>The first key after all that begin with a prefix, which ends with a slash.</summary>
    public static string EndOf(string prefix) => prefix[..^1] + (char)('/' + 1);

    /// <summary>The bytes of a part; null if it ends with their hash.</summary>
    public static byte[]? ReadPart(string part) =>
        part.Contains("%%", StringComparison.Ordinal) ? null : Unescape(part);

    public static string Escape(ReadOnlySpan<byte> bytes)
    {
        if (!bytes.ContainsAnyExcept(Plain))
            return Encoding.ASCII.GetString(bytes);

        var text = new StringBuilder();
        while (!bytes.IsEmpty)
        {
            if (
                Rune.DecodeFromUtf8(bytes, out var rune, out var length) == OperationStatus.Done
                && !Rune.IsControl(rune)
                && rune.Value is not ('%' or '/')
            )
                text.Append(rune);
            else
            {
                foreach (var each in bytes[..length])
                    text.Append($"%{each:X2}");
            }

            bytes = bytes[length..];
        }

        return text.ToString();
    }

    /// <summary>The inverse of <see cref="Escape"/>. The decoder of URLs would take a plus for a space.</summary>
    public static byte[] Unescape(string text) =>
        HttpUtility.UrlDecodeToBytes(text.Replace("+", "%2B", StringComparison.Ordinal));
}
