using System.Text.Json;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Keys;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace GrainDb.Api.Keys;

/// <summary>Writes a page of a scan as one JSON object or as ndjson, inside and outside transactions.</summary>
internal static class ScanAnswers
{
    public const string NdJson = "application/x-ndjson";

    public static Task WriteAsync(HttpContext context, ScanResult result, string? cursor, bool keysOnly, bool exact) =>
        WantsNdJson(context.Request)
            ? WriteLinesAsync(context, result, cursor, keysOnly, exact)
            : WriteObjectAsync(context, result, cursor, keysOnly, exact);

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
    public static void WriteItem(Utf8JsonWriter writer, ScanItem item, bool keysOnly, bool exact)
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

    /// <summary>Whether <c>Accept</c> names ndjson, with at least the quality of JSON.</summary>
    private static bool WantsNdJson(HttpRequest request)
    {
        if (!MediaTypeHeaderValue.TryParseList(request.Headers.Accept, out var accepted))
            return false;
        double QualityOf(string mediaType) =>
            accepted.FirstOrDefault(range => range.MediaType.Equals(mediaType, StringComparison.OrdinalIgnoreCase))
                is { } range
                ? range.Quality ?? 1
                : 0;
        var quality = QualityOf(NdJson);
        return quality > 0 && quality >= QualityOf("application/json");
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
        if (cursor is not null)
            writer.Json.WriteString("cursor"u8, cursor);
        writer.Json.WriteString("readTimestamp"u8, result.ReadTimestamp.ToString());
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
