using System.Text.Json;
using GrainDb.Api.Access;
using GrainDb.Api.Crdts;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Keys.Eventual;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Bulk;

/// <summary>Lists the keys of an eventual keyspace, page by page.</summary>
internal sealed class ListApi(IEventualListing listing, IEventualStates states, IKeyspaceDirectory directory)
{
    private static readonly string[] Parameters =
    [
        "prefix",
        "prefix64",
        "limit",
        "keysOnly",
        ExactValues.Parameter,
        ScanQueries.CursorParameter,
        Consistency.Parameter,
    ];

    public async ValueTask<Failure?> GetAsync(HttpContext context)
    {
        var headers = context.Request.Headers;
        var name = KeyAddress.CheckKeyspace((string)context.GetRouteValue("keyspace")!);
        var parameters = QueryParameters.Read(context, Parameters);
        KeyRequest.RefuseUnsupportedHeaders(headers);
        IdempotencyKey.Refuse(headers, "reads change nothing.");
        var prefix = parameters.Bytes("prefix", "prefix64") ?? [];
        var limit = parameters.Integer("limit", KeyLimits.DefaultScanLimit, 1, KeyLimits.MaxScanLimit);
        var keysOnly = parameters.Flag("keysOnly");
        var exact = ExactValues.AreAsked(context, parameters);
        var caller = Caller.Of(context);
        caller?.Require(name, prefix, write: false);

        var keyspace = await directory.RequireAsync(name, context);
        if (keyspace.Family != KeyspaceFamily.Eventual)
            throw BadInput.Unsupported($"The keyspace '{name}' is strong; scan it with GET /v1/kv/{name}.");
        var hash = ListCursor.Hash(keyspace, prefix);
        var from = parameters.Cursor() is { } text ? ListCursor.Parse(SealedCursor.Open(caller, text), hash) : default;
        var page = await listing.ListAsync(
            new(name, prefix, from, limit),
            EventualLevels.Of(headers, parameters, keyspace, write: false),
            KeyRequest.ReadTimeout(headers),
            context.RequestAborted
        );

        context.Response.ContentType = "application/json";
        await using var writer = new PacedJsonWriter(context);
        writer.Json.WriteStartObject();
        if (EventualRequest.IsCrdt(keyspace))
            writer.Json.WriteString("type"u8, CrdtAnswers.TypeOf(keyspace.Conflict));
        writer.Json.WriteStartArray("items"u8);
        foreach (var key in page.Keys)
        {
            var content = keysOnly ? null : states.Read(keyspace.Conflict, key.State, page.Now);
            WriteItem(writer.Json, keyspace, key, content, exact);
            await writer.PaceAsync();
        }

        writer.Json.WriteEndArray();
        if (page.Next is { } next)
            writer.Json.WriteString("cursor"u8, SealedCursor.Seal(caller, ListCursor.Format(hash, next)));
        writer.Json.WriteEndObject();
        await writer.FlushAsync();
        return null;
    }

    /// <summary>Without a content it writes only the key and its context.</summary>
    private static void WriteItem(
        Utf8JsonWriter json,
        KeyspaceDescriptor keyspace,
        ListedKey key,
        EventualContent? content,
        bool exact
    )
    {
        json.WriteStartObject();
        JsonValues.WriteKey(json, key.Key.Span);
        if (content is null)
        {
            json.WriteString("context"u8, ContextText.Format(key.Context));
        }
        else if (EventualRequest.IsCrdt(keyspace))
        {
            json.WriteString("contentType"u8, MediaType.Json);
            json.WritePropertyName("json"u8);
            CrdtAnswers.WriteContent(json, keyspace.Conflict, content);
            json.WriteString("context"u8, ContextText.Format(key.Context));
        }
        else
        {
            EventualAnswers.WriteMembers(json, content, key.Context, exact);
        }

        json.WriteEndObject();
    }
}
