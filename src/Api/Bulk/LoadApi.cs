using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.Keys.Eventual;
using GrainDb.Api.Requests;
using GrainDb.Api.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using GrainDb.Shared.Writes;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Bulk;

/// <summary>Stores a frame of puts in an eventual keyspace.</summary>
internal sealed class LoadApi(IEventualLoads loads, IKeyspaceDirectory directory, ApiOptions options)
{
    public async ValueTask<Failure?> PostAsync(HttpContext context)
    {
        var headers = context.Request.Headers;
        var parameters = QueryParameters.Read(context, Consistency.Parameter);
        KeyRequest.RefuseUnsupportedHeaders(headers);
        if (EntityTags.AreSent(headers))
            throw BadInput.Unsupported(
                "A load does not support If-Match and If-None-Match. "
                    + "To leave out keys that exist, set flag 1 of the frame."
            );
        IdempotencyKey.Refuse(headers, "a retried load replaces the values that it has stored.");
        var notAfter = NotAfterHeader.Read(headers);
        if (!WriteFrames.IsMediaType(context.Request.ContentType))
            throw BadInput.Of(ErrorCode.UnsupportedMediaType, $"The body must have the type {WriteFrame.MediaType}.");
        var frame = await BodyReader.ReadAsync(context, options.MaxRequestBytes, ErrorCode.RequestTooLarge);
        var rows = WriteFrames.Parse(frame, Math.Min(options.MaxValueBytes, EventualLimits.MaxValueBytes));
        Caller.Of(context)?.Require(new TransactRequest { Writes = rows });

        var keyspace = await directory.RequireAsync(rows.Keyspace, context);
        if (keyspace.Family != KeyspaceFamily.Eventual)
            throw BadInput.Unsupported($"The keyspace '{keyspace.Name}' is strong; send the frame to /v1/transact.");
        var existing = await loads.LoadAsync(
            rows,
            EventualLevels.Of(headers, parameters, keyspace, write: true),
            notAfter,
            KeyRequest.ReadTimeout(headers),
            context.RequestAborted
        );
        await context.Response.WriteAsJsonAsync(new LoadedRows(existing), context.RequestAborted);
        return null;
    }
}
