using System.Globalization;
using System.Text.Json;
using GrainDb.Api.Access;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys;

/// <summary>
/// Lists the retained versions of a key, newest first, in pages. For a key without versions the list is empty.
/// </summary>
/// <param name="keys">The names of writers.</param>
internal sealed class HistoryApi(IKeyValueStore store, IApiKeyStore keys)
{
    public const string LimitParameter = "limit";

    public async ValueTask<Failure?> GetAsync(HttpContext context)
    {
        var request = KeyRequest.Read(
            context,
            write: false,
            KeyRequest.Key64Parameter,
            Consistency.Parameter,
            KeyRequest.ExplainParameter,
            LimitParameter,
            ScanQueries.CursorParameter,
            ExactValues.Parameter
        );
        request.RefuseExplain();
        var exact = ExactValues.AreAsked(context, request.Query);
        var key = request.RequireKey();
        var before = request.Query.Cursor() is { } cursor
            ? HistoryCursor.Parse(cursor, request.Keyspace, key)
            : Timestamp.Zero;
        var query = new HistoryQuery(
            before,
            request.Query.Integer(LimitParameter, KeyLimits.MaxHistoryVersions, 1, KeyLimits.MaxHistoryVersions)
        );
        var result = await store.HistoryAsync(request.Keyspace, key, query, request.Timeout, context.RequestAborted);
        if (result.Failure is not null)
            return GoneCursor.Of(result.Failure, request.Keyspace, continues: !before.IsZero);

        var response = context.Response;
        KeyHeaders.SetServed(response.Headers, result.ServedBy, request.Session);
        response.ContentType = "application/json";
        await using var writer = new PacedJsonWriter(context);
        writer.Json.WriteStartObject();
        writer.Json.WriteStartArray("versions"u8);
        foreach (var version in result.Versions)
        {
            WriteVersion(writer.Json, version, Caller.Of(context), exact);
            await writer.PaceAsync();
        }

        writer.Json.WriteEndArray();
        if (result.HasMore)
            writer.Json.WriteString(
                "cursor"u8,
                HistoryCursor.Format(request.Keyspace, key, result.Versions[^1].Version)
            );
        writer.Json.WriteString("gcThreshold"u8, result.GcThreshold.ToString());
        writer.Json.WriteEndObject();
        await writer.FlushAsync();
        return null;
    }

    private void WriteVersion(Utf8JsonWriter writer, HistoryItem item, Caller? caller, bool exact)
    {
        writer.WriteStartObject();
        writer.WriteString("version"u8, item.Version.ToString());
        writer.WriteString("time"u8, Rfc3339.Format(item.Version));
        writer.WriteBoolean("deleted"u8, item.Deleted);
        if (!item.Deleted)
        {
            writer.WriteString("contentType"u8, MediaType.ToServe(item.ContentType));
            JsonValues.WriteValue(writer, item.ContentType, item.Value.Span, exact);
        }

        JsonValues.WriteExpiry(writer, item.ExpiresAt);
        JsonValues.WriteLease(writer, item.LeaseDigest);
        if (item.Writer != 0)
            WriteWriter(writer, item.Writer.ToString("x16", CultureInfo.InvariantCulture), caller);
        writer.WriteEndObject();
    }

    /// <summary>A caller with scopes does not learn the names of other API keys.</summary>
    private void WriteWriter(Utf8JsonWriter writer, string id, Caller? caller)
    {
        writer.WriteStartObject("writer"u8);
        writer.WriteString("id"u8, id);
        if ((caller?.Key.Scopes is null || caller.Key.Id == id) && keys.Find(id) is { } key)
            writer.WriteString("name"u8, key.Name);
        writer.WriteEndObject();
    }
}
