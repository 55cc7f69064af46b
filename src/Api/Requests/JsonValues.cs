using System.Buffers.Text;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Values;

namespace GrainDb.Api.Requests;

/// <summary>
/// Writes keys and values in JSON. A key is <c>key</c> if it is UTF-8, else <c>key64</c>; it is both if it is text that
/// a URL path cannot contain. A value is <c>json</c> if its media type is JSON and it is one JSON document of at most
/// <see cref="StoredJson.MaxDepth"/> levels. Else it is <c>value</c> if it is UTF-8, or <c>value64</c>. Clients
/// can restore the exact bytes from each form, except that line breaks between the tokens of <c>json</c> become spaces,
/// so that a row of ndjson stays on one line.
/// </summary>
internal static class JsonValues
{
    public static readonly JsonWriterOptions WriterOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        SkipValidation = true,
    };

    public static void WriteKey(Utf8JsonWriter writer, ReadOnlySpan<byte> key)
    {
        var isAscii = Ascii.IsValid(key);
        var isText = isAscii || Utf8.IsValid(key);
        if (isText)
            WriteText(writer, "key"u8, key, isAscii);
        if (!isText || !FitsInPath(key))
            WriteBase64(writer, "key64"u8, key);
    }

    /// <summary>
    /// Whether a URL path can contain the key. HTTP servers refuse NUL in paths, and clients resolve <c>.</c> and
    /// <c>..</c> as relative segments, even if they are encoded.
    /// </summary>
    private static bool FitsInPath(ReadOnlySpan<byte> key) =>
        !key.Contains((byte)0) && !key.SequenceEqual("."u8) && !key.SequenceEqual(".."u8);

    /// <summary>With <paramref name="exact"/>, JSON is written as text, which keeps its white space.</summary>
    public static void WriteValue(Utf8JsonWriter writer, string contentType, ReadOnlySpan<byte> value, bool exact)
    {
        var isAscii = Ascii.IsValid(value);
        if (!isAscii && !Utf8.IsValid(value))
        {
            WriteBase64(writer, "value64"u8, value);
        }
        else if (!exact && StoredJson.IsMediaType(contentType) && StoredJson.IsDocument(value))
        {
            writer.WritePropertyName("json"u8);
            WriteOnOneLine(writer, value);
        }
        else
        {
            WriteText(writer, "value"u8, value, isAscii);
        }
    }

    public static void WriteTimestamp(Utf8JsonWriter writer, ReadOnlySpan<byte> name, Timestamp timestamp)
    {
        Span<byte> digits = stackalloc byte[Timestamp.Digits];
        timestamp.Format(digits);
        writer.WriteString(name, digits);
    }

    public static void WriteExpiry(Utf8JsonWriter writer, Timestamp expiresAt)
    {
        if (!expiresAt.IsZero)
            writer.WriteString("expiresAt"u8, Rfc3339.Format(expiresAt));
    }

    public static void WriteLease(Utf8JsonWriter writer, string? digest)
    {
        if (digest is not null)
            writer.WriteString("leaseDigest"u8, digest);
    }

    /// <summary>Writes bytes as JSON, if they are a JSON document.</summary>
    /// <returns>False if they are not, or are nested too deep. Nothing is written then.</returns>
    public static bool TryWriteDocument(Utf8JsonWriter writer, ReadOnlySpan<byte> value)
    {
        if (!StoredJson.IsDocument(value))
            return false;
        WriteOnOneLine(writer, value);
        return true;
    }

    public static void WriteBase64(Utf8JsonWriter writer, ReadOnlySpan<byte> name, ReadOnlySpan<byte> bytes)
    {
        var text = BufferPool.Rent(Base64Url.GetEncodedLength(bytes.Length));
        JsonText.Write(writer, name, text.AsSpan(0, Base64Url.EncodeToUtf8(bytes, text)));
        BufferPool.Return(text);
    }

    private static void WriteText(Utf8JsonWriter writer, ReadOnlySpan<byte> name, ReadOnlySpan<byte> utf8, bool isAscii)
    {
        if (isAscii)
            JsonText.Write(writer, name, utf8);
        else
            writer.WriteString(name, utf8);
    }

    private static void WriteOnOneLine(Utf8JsonWriter writer, ReadOnlySpan<byte> document)
    {
        if (document.IndexOfAny((byte)'\n', (byte)'\r') < 0)
        {
            writer.WriteRawValue(document, skipInputValidation: true);
            return;
        }

        // JSON only allows line breaks between tokens. In strings they are escaped.
        var line = document.ToArray();
        line.AsSpan().Replace((byte)'\n', (byte)' ');
        line.AsSpan().Replace((byte)'\r', (byte)' ');
        writer.WriteRawValue(line, skipInputValidation: true);
    }
}
