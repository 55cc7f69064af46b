using System.Net.Http.Headers;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Keys.Eventual;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keyspaces;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Crdts;

internal sealed class CrdtApi(IEventualStore store, IEventualStates states, IKeyspaceDirectory directory)
{
    public const string PreferHeader = "Prefer";

    /// <summary>
    /// Longest body. The content of a data type counts as one value, and JSON can need six bytes for one.
    /// </summary>
    private const int MaxBodyBytes = 8 * EventualLimits.MaxValueBytes;

    public async ValueTask<Failure?> PostAsync(HttpContext context)
    {
        var request = await ReadAsync(context, write: true);
        var body = await JsonBody.ReadAsync(context, CrdtJson.Default.CrdtBody, MaxBodyBytes);
        var write = new EventualWrite
        {
            Key = request.Key,
            Kind = EventualWriteKind.Operate,
            Operation = CrdtBinder.Bind(body, request.Keyspace),
            Context = request.Context,
            NotAfter = request.NotAfter,
        };
        var stamp = RequestHash.Stamp(request.IdempotencyKey, request.Keyspace.Name, write);
        var result = await store.WriteAsync(
            request.Keyspace.Name,
            write,
            request.Level,
            stamp,
            request.Timeout,
            context.RequestAborted
        );
        EventualHeaders.SetWritten(context.Response.Headers, result);
        if (result.Failure is not null)
            return result.Failure;

        // The state is empty if this is a retry, and the key was deleted since.
        if (result.State.IsEmpty || PrefersMinimal(context.Request.Headers))
        {
            context.Response.StatusCode = StatusCodes.Status204NoContent;
            return null;
        }

        await CrdtAnswers.WriteAsync(
            context,
            request.Keyspace.Conflict,
            states.Read(request.Keyspace.Conflict, result.State, result.Version),
            result.Context
        );
        return null;
    }

    public async ValueTask<Failure?> GetAsync(HttpContext context)
    {
        var request = await ReadAsync(context, write: false);
        if (EntityTags.AreSent(context.Request.Headers))
            throw BadInput.Unsupported(
                "Data types do not support If-Match and If-None-Match, "
                    + "because their content is merged from several writes and has no single version."
            );
        var result = await store.ReadAsync(
            request.Keyspace.Name,
            request.Key,
            request.Level,
            request.Timeout,
            context.RequestAborted
        );
        EventualHeaders.SetRead(context.Response.Headers, result);
        if (result.Failure is not null)
            return result.Failure;
        var content = states.Read(request.Keyspace.Conflict, result.State, result.Now);
        if (!content.Exists)
            return KeyAnswers.NotFound(Interfaces.Keys.Timestamp.Zero);
        await CrdtAnswers.WriteAsync(context, request.Keyspace.Conflict, content, result.Context);
        return null;
    }

    /// <summary>Whether the request has <c>Prefer: return=minimal</c>. Other preferences are ignored.</summary>
    private static bool PrefersMinimal(IHeaderDictionary headers) =>
        headers
            .GetCommaSeparatedValues(PreferHeader)
            .Any(text =>
                NameValueWithParametersHeaderValue.TryParse(text, out var preference)
                && preference.Name.Equals("return", StringComparison.OrdinalIgnoreCase)
                && preference.Value is "minimal" or "\"minimal\""
            );

    private async ValueTask<EventualRequest> ReadAsync(HttpContext context, bool write)
    {
        var address = KeyAddress.Read(context, write, KeyRequest.Key64Parameter, Consistency.Parameter);
        var keyspace = await directory.RequireAsync(address.Keyspace, context);
        if (keyspace.Family != KeyspaceFamily.Eventual || !EventualRequest.IsCrdt(keyspace))
        {
            var actual =
                keyspace.Family == KeyspaceFamily.Strong
                    ? "is strong"
                    : $"has conflict {KeyspaceFinder.NameOf(keyspace.Conflict)}";
            throw BadInput.Unsupported(
                $"The keyspace '{keyspace.Name}' has no data types: it {actual}. Data types need an eventual "
                    + "keyspace with conflict crdt:counter, crdt:orset, crdt:lwwmap or crdt:register."
            );
        }

        return EventualRequest.Of(context, address, keyspace, states, write);
    }
}
