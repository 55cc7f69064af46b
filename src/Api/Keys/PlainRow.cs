using System.Buffers;
using System.Text;
using System.Text.Json;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Values;

namespace GrainDb.Api.Keys;

/// <summary>
/// Writes a row of a scan in one piece if nothing in it needs an escape, which holds for most rows. The bytes are the
/// same as those that <see cref="ScanAnswers"/> writes member by member. But a JSON writer checks and copies each name
/// and each value by itself, which took a fifth of a scan's time.
/// </summary>
internal static class PlainRow
{
    private const int ScratchBytes = 16 << 10;

    /// <summary>Room for the names, the version and the longest media type.</summary>
    private const int OtherBytes = 128 + KeyLimits.MaxContentTypeBytes;

    /// <summary>Not on the stack, which would be cleared for each row.</summary>
    [ThreadStatic]
    private static byte[]? _scratch;

    private static readonly SearchValues<byte> Unescaped = SearchValues.Create([
        .. Enumerable.Range(' ', '~' - ' ' + 1).Where(code => code is not ('"' or '\\')).Select(code => (byte)code),
    ]);

    /// <returns>False if the row is not plain. Nothing is written then.</returns>
    public static bool TryWrite(Utf8JsonWriter writer, in ScanItem item, bool keysOnly, bool exact)
    {
        var key = item.Key.Span;
        var value = keysOnly ? [] : item.Value.Span;
        if (item.Version.IsZero || !item.ExpiresAt.IsZero || item.LeaseDigest is not null)
            return false;
        // A key with a leading dot may need key64 too.
        if (key.Length + value.Length > ScratchBytes - OtherBytes || key is [(byte)'.', ..] || !IsPlain(key))
            return false;

        var row = _scratch ??= new byte[ScratchBytes];
        Span<byte> rest = row;
        Append(ref rest, "{\"key\":\""u8);
        Append(ref rest, key);
        Append(ref rest, "\""u8);
        if (!keysOnly && !TryAppendValue(ref rest, item.ContentType, value, exact))
            return false;
        Append(ref rest, ",\"version\":\""u8);
        item.Version.Format(rest);
        rest = rest[Timestamp.Digits..];
        if (!keysOnly && !TryAppendType(ref rest, MediaType.ToServe(item.ContentType)))
            return false;
        Append(ref rest, "\"}"u8);
        writer.WriteRawValue(row.AsSpan(0, row.Length - rest.Length), skipInputValidation: true);
        return true;
    }

    private static bool TryAppendValue(ref Span<byte> rest, string contentType, ReadOnlySpan<byte> value, bool exact)
    {
        if (!exact && StoredJson.IsMediaType(contentType))
        {
            if (value.ContainsAny((byte)'\n', (byte)'\r') || !StoredJson.IsDocument(value))
                return false;
            Append(ref rest, ",\"json\":"u8);
            Append(ref rest, value);
            return true;
        }

        if (!IsPlain(value))
            return false;
        Append(ref rest, ",\"value\":\""u8);
        Append(ref rest, value);
        Append(ref rest, "\""u8);
        return true;
    }

    /// <summary>Ends the text of the version, and leaves that of the type open.</summary>
    private static bool TryAppendType(ref Span<byte> rest, string contentType)
    {
        Append(ref rest, "\",\"contentType\":\""u8);
        if (
            Ascii.FromUtf16(contentType, rest[..KeyLimits.MaxContentTypeBytes], out var length) != OperationStatus.Done
            || !IsPlain(rest[..length])
        )
            return false;
        rest = rest[length..];
        return true;
    }

    private static bool IsPlain(ReadOnlySpan<byte> text) => !text.ContainsAnyExcept(Unescaped);

    private static void Append(ref Span<byte> rest, scoped ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(rest);
        rest = rest[bytes.Length..];
    }
}
