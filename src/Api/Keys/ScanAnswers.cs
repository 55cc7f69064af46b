using System.Text.Json;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keys;
using GrainDb.Shared.Rows;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace GrainDb.Api.Keys;

/// <summary>Writes a page of a scan in the form that its request accepts, inside and outside transactions.</summary>
internal static class ScanAnswers
{
    public const string NdJson = "application/x-ndjson";

    public static Task WriteAsync(HttpContext context, ScanResult result, string? cursor, bool keysOnly, bool exact) =>
        FormOf(context.Request) switch
        {
            PageForm.Rows => RowAnswers.WriteAsync(context, result.Items, keysOnly, json =>
                WriteMembers(json, result, cursor)
            ),
            PageForm.Lines => WriteLinesAsync(context, result, cursor, keysOnly, exact),
            _ => WriteObjectAsync(context, result, cursor, keysOnly, exact),
        };

    /// <summary>
    /// Returns the form that <c>Accept</c> names with the highest quality. Among equals, rows come before ndjson, and
    /// that before JSON. A range such as <c>*/*</c> names none of them, and so gets JSON.
    /// </summary>
    public static PageForm FormOf(HttpRequest request)
    {
        if (!MediaTypeHeaderValue.TryParseList(request.Headers.Accept, out var accepted))
            return PageForm.Json;
        var (rows, lines, json) = (QualityOf(RowFormat.MediaType), QualityOf(NdJson), QualityOf(MediaType.Json));
        if (rows > 0 && rows >= Math.Max(lines, json))
            return PageForm.Rows;
        return lines > 0 && lines >= json ? PageForm.Lines : PageForm.Json;

        double QualityOf(string mediaType) =>
            accepted.FirstOrDefault(range => range.MediaType.Equals(mediaType, StringComparison.OrdinalIgnoreCase))
                is { } range
                ? range.Quality ?? 1
                : 0;
    }

    public static async ValueTask WriteItemsAsync(PacedJsonWriter writer, ScanResult result, bool keysOnly, bool exact)
    {
        writer.Json.WriteStartArray("items"u8);
        foreach (var item in result.Items)
        {
            WriteItem(writer.Json, item, keysOnly, exact);
            await writer.PaceAsync();
        }

        writer.Json.WriteEndArray();
    }

    /// <summary>Writes one row. A transaction's own write has no version yet.</summary>
    public static void WriteItem(Utf8JsonWriter writer, in ScanItem item, bool keysOnly, bool exact)
    {
        if (!PlainRow.TryWrite(writer, item, keysOnly, exact))
            WriteByMembers(writer, item, keysOnly, exact);
    }

    internal static void WriteByMembers(Utf8JsonWriter writer, in ScanItem item, bool keysOnly, bool exact)
    {
        writer.WriteStartObject();
        JsonValues.WriteKey(writer, item.Key.Span);
        if (!keysOnly)
            JsonValues.WriteValue(writer, item.ContentType, item.Value.Span, exact);
        if (!item.Version.IsZero)
            JsonValues.WriteTimestamp(writer, "version"u8, item.Version);
        JsonValues.WriteExpiry(writer, item.ExpiresAt);
        JsonValues.WriteLease(writer, item.LeaseDigest);
        if (!keysOnly)
            writer.WriteString("contentType"u8, MediaType.ToServe(item.ContentType));
        writer.WriteEndObject();
    }

    private static void WriteMembers(Utf8JsonWriter json, ScanResult result, string? cursor)
    {
        if (cursor is not null)
            json.WriteString("cursor"u8, cursor);
        JsonValues.WriteTimestamp(json, "readTimestamp"u8, result.ReadTimestamp);
    }

    private static async Task WriteObjectAsync(
        HttpContext context,
        ScanResult result,
        string? cursor,
        bool keysOnly,
        bool exact
    )
    {
        context.Response.ContentType = "application/json";
        await using var writer = new PacedJsonWriter(context);
        writer.Json.WriteStartObject();
        await WriteItemsAsync(writer, result, keysOnly, exact);
        WriteMembers(writer.Json, result, cursor);
        writer.Json.WriteEndObject();
        await writer.FlushAsync();
    }

    // Every line is an item, so the cursor is in a header.
    private static async Task WriteLinesAsync(
        HttpContext context,
        ScanResult result,
        string? cursor,
        bool keysOnly,
        bool exact
    )
    {
        context.Response.ContentType = NdJson;
        if (cursor is not null)
            context.Response.Headers[KeyHeaders.Cursor] = cursor;
        await using var writer = new PacedJsonWriter(context);
        foreach (var item in result.Items)
        {
            WriteItem(writer.Json, item, keysOnly, exact);
            writer.EndLine();
            await writer.PaceAsync();
        }

        await writer.FlushAsync();
    }
}
