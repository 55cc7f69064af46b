using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Interfaces.Values;
using GrainDb.Shared;

namespace GrainDb.Cli.Data;

/// <summary>Media types and encodings of values.</summary>
internal static class Values
{
    public const string TextType = "text/plain; charset=utf-8";
    public const string BinaryType = "application/octet-stream";

    /// <summary>The most that a server's <c>MaxValueBytes</c> can allow.</summary>
    public const int MaxBytes = 16 * 1024 * 1024;

    public const int MaxJsonDepth = StoredJson.MaxDepth;

    public static string GuessType(ReadOnlySpan<byte> value)
    {
        if (!Utf8.IsValid(value) || value.Contains((byte)0))
            return BinaryType;
        return value.TrimStart(" \t\r\n"u8) is [(byte)'{' or (byte)'[', ..] && IsDocument(value)
            ? Connection.JsonType
            : TextType;
    }

    /// <summary>Whether the value says that it is JSON, and is.</summary>
    public static bool IsJson(Blob value) => IsJsonType(value.MediaType) && StoredJson.IsDocument(value.Bytes.Span);

    public static bool IsJsonType(string mediaType) => StoredJson.IsMediaType(mediaType);

    /// <summary>A document without the white space around it, and with spaces in place of its line breaks.</summary>
    public static ReadOnlySpan<byte> OnOneLine(ReadOnlySpan<byte> document)
    {
        document = document.Trim(" \t\r\n"u8);
        if (!document.ContainsAny("\r\n"u8))
            return document;
        var line = document.ToArray().AsSpan();
        line.Replace((byte)'\r', (byte)' ');
        line.Replace((byte)'\n', (byte)' ');
        return line;
    }

    /// <summary>The beginning of a value, for a table.</summary>
    public static string Preview(Blob value) =>
        !Utf8.IsValid(value.Bytes.Span) ? $"(binary, {Shown.Size(value.Bytes.Length)})"
        : IsJson(value) ? Shown.Json(Encoding.UTF8.GetString(OnOneLine(value.Bytes.Span)))
        : IsJsonType(value.MediaType) ? Shown.Json(value.Text)
        : Shown.Cut(value.Text);

    /// <summary>Names the encoding of JSON that is not plain UTF-8; null for all other bytes.</summary>
    public static string? FindOddJsonEncoding(ReadOnlySpan<byte> value)
    {
        if (JsonEncoding.FindMark(value) is { } encoding)
            return IsDocument(JsonEncoding.ToUtf8(value))
                ? $"{encoding.WebName.ToUpperInvariant()} with a byte-order mark"
                : null;
        // The reader does not decode strings, so it also takes a code page such as windows-1252.
        return !Utf8.IsValid(value) && IsDocument(value) ? "another encoding than UTF-8" : null;
    }

    /// <summary>Decodes either alphabet of base64, with or without padding.</summary>
    public static byte[] FromBase64(string text, string what)
    {
        try
        {
            return Base64Url.DecodeFromChars(text.Replace('+', '-').Replace('/', '_'));
        }
        catch (FormatException)
        {
            throw new VerbException($"{what} '{Shown.Cut(text)}' is not base64.");
        }
    }

    private static bool IsDocument(ReadOnlySpan<byte> value)
    {
        var reader = new Utf8JsonReader(value, new JsonReaderOptions { MaxDepth = MaxJsonDepth });
        try
        {
            return reader.Read() && reader.TrySkip() && !reader.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
