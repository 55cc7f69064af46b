using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;
using GrainDb.Client.Core.Values;

namespace GrainDb.Client.Core.Unique;

/// <summary>
/// Turns the fields of a value into the end of its reservation's key. Stored reservations and programs in other
/// languages depend on this format, so it never changes (docs/formats/reservations.md).
/// </summary>
internal static class UniqueFields
{
    /// <summary>No UTF-8 has this byte, so different lists of texts give different bytes.</summary>
    private const byte Separator = 0xff;

    private static readonly SearchValues<byte> Hex = SearchValues.Create("0123456789abcdef"u8);

    public static bool IsDigest(ReadOnlySpan<byte> text) =>
        text.Length == 2 * SHA256.HashSizeInBytes && !text.ContainsAnyExcept(Hex);

    /// <summary>Returns null if a field is null.</summary>
    /// <exception cref="NotSupportedException">A field has a type without a fixed text.</exception>
    public static string? Digest(string rule, IReadOnlyList<object?> fields)
    {
        if (fields.Any(field => field is null))
            return null;
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        for (var i = 0; i < fields.Count; i++)
        {
            if (i > 0)
                hash.AppendData([Separator]);
            hash.AppendData(Encoding.UTF8.GetBytes(TextOf(rule, fields[i]!)));
        }

        return Convert.ToHexStringLower(hash.GetHashAndReset());
    }

    /// <summary>Equal values have the same text, whatever the machine's culture and time zone are.</summary>
    private static string TextOf(string rule, object field) =>
        field switch
        {
            string text => text,
            Key key when Utf8.IsValid(key.Bytes.Span) => key.ToString(),
            Key => throw new NotSupportedException(
                $"A field of the unique rule '{rule}' is a Key that is not UTF-8, so it has no string form. "
                    + "Write the field as Convert.ToHexString(key.Bytes.Span)."
            ),
            bool flag => flag ? "true" : "false",
            char or Guid or sbyte or byte or short or ushort or int or uint or long or ulong => Format(field, null),
            Enum => Format(field, "D"),
            decimal => Format(field, "0.############################"),
            DateOnly or TimeOnly => Format(field, "O"),
            DateTimeOffset time => Format(time.UtcDateTime, "O"),
            DateTime time => Format(time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time, "O"),
            _ => throw new NotSupportedException(
                $"A field of the unique rule '{rule}' is a {ValueJson.NameOf(field.GetType())}. A field must be a "
                    + "string, a Key, an integer, a decimal, a bool, an enum, a Guid, a date or a time. Give its "
                    + "members as fields of their own, or turn it into a string."
            ),
        };

    private static string Format(object field, string? format) =>
        ((IFormattable)field).ToString(format, CultureInfo.InvariantCulture);
}
