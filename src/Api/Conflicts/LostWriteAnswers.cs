using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Regions;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Conflicts;

/// <summary>
/// The conflicts of a strong keyspace: writes that a forced failover took away. A cursor is the
/// <see cref="OpaqueText"/> of:
/// <code>
/// u8 version, 2 · 8 bytes hash of the keyspace (first of SHA-256) · the position
/// </code>
/// </summary>
internal static class LostWriteAnswers
{
    private const byte Version = 2;
    private const int HashLength = 8;
    private const int Length = 1 + HashLength + LostWritePage.PositionBytes;

    /// <exception cref="Interfaces.Errors.GrainDbException">It is invalid, or belongs to another keyspace.</exception>
    public static byte[] ParseCursor(string text, string keyspace) =>
        OpaqueText.TryParse(text, Length, Length, out var bytes) && bytes.StartsWith(HeadOf(keyspace))
            ? bytes[(1 + HashLength)..].ToArray()
            : throw BadInput.Request("The cursor is invalid; use the cursor of the previous page of this keyspace.");

    /// <summary>Whether a cursor is of this kind, and not one of an eventual keyspace.</summary>
    public static bool IsCursor(string text) =>
        OpaqueText.TryParse(text, Length, Length, out var bytes) && bytes[0] == Version;

    public static async ValueTask WriteAsync(HttpContext context, string keyspace, LostWritePage page, bool exact)
    {
        context.Response.ContentType = "application/json";
        await using var writer = new PacedJsonWriter(context);
        writer.Json.WriteStartObject();
        writer.Json.WriteStartArray("conflicts"u8);
        foreach (var write in page.Writes)
        {
            Write(writer.Json, keyspace, write, exact);
            await writer.PaceAsync();
        }

        writer.Json.WriteEndArray();
        if (page.Next is { } next)
            writer.Json.WriteString("cursor"u8, OpaqueText.Format([.. HeadOf(keyspace), .. next]));
        writer.Json.WriteStartArray("missing"u8);
        foreach (var node in page.Missing)
            writer.Json.WriteStringValue(node);
        writer.Json.WriteEndArray();
        writer.Json.WriteEndObject();
        await writer.FlushAsync();
    }

    private static byte[] HeadOf(string keyspace) =>
        [Version, .. SHA256.HashData(Encoding.UTF8.GetBytes(keyspace)).AsSpan(0, HashLength)];

    private static void Write(Utf8JsonWriter json, string keyspace, LostWrite write, bool exact)
    {
        json.WriteStartObject();
        json.WriteString("keyspace"u8, keyspace);
        JsonValues.WriteKey(json, write.Key.Span);
        json.WriteString("resolvedBy"u8, "failover");
        json.WriteString("failover"u8, write.Failover);
        json.WriteString("at"u8, Rfc3339.Format(write.Version));
        json.WriteStartArray("losers"u8);
        json.WriteStartObject();
        json.WriteString("version"u8, write.Version.ToString());
        json.WriteBoolean("deleted"u8, write.Deleted);
        if (!write.Transaction.IsNone)
            json.WriteString("transaction"u8, write.Transaction.ToString());
        if (write.IsUndecided)
            json.WriteBoolean("undecided"u8, true);
        JsonValues.WriteLease(json, write.LeaseDigest);
        if (!write.Deleted)
        {
            json.WriteString("contentType"u8, MediaType.ToServe(write.ContentType));
            JsonValues.WriteValue(json, write.ContentType, write.Value.Span, exact);
        }

        json.WriteEndObject();
        json.WriteEndArray();
        json.WriteEndObject();
    }
}
