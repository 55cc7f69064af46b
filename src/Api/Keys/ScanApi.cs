using GrainDb.Api.Access;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys;

internal sealed class ScanApi(IKeyValueStore store, TimeProvider time)
{
    public const string SnapshotParameter = "snapshot";

    private static readonly string[] Parameters =
    [
        .. ScanQueries.Parameters,
        KeysApi.AsOfParameter,
        SnapshotParameter,
        Consistency.Parameter,
        KeyRequest.ExplainParameter,
    ];

    public async ValueTask<Failure?> ScanAsync(HttpContext context)
    {
        var request = KeyRequest.Read(context, write: false, Parameters);
        request.RefuseExplain();
        var query = ScanQueries.Read(request.Query, AsOf.Parse(request.Query.Text(KeysApi.AsOfParameter), time));
        var keepsSnapshot = request.Query.Flag(SnapshotParameter, otherwise: true);
        if (!keepsSnapshot && !query.AsOf.IsZero)
            throw BadInput.Request("snapshot=false reads the present, so it cannot be combined with asOf.");
        var exact = ExactValues.AreAsked(context, request.Query);
        var caller = Caller.Of(context);
        caller?.Require(request.Keyspace, query);
        var hash = ScanCursor.Hash(request.Keyspace, query);
        if (request.Query.Cursor() is { } text)
            query = ScanCursor.Parse(SealedCursor.Open(caller, text), hash).Continue(query, keepsSnapshot);

        var result = await store.ScanAsync(
            request.Keyspace,
            query,
            request.Consistency,
            request.Timeout,
            context.RequestAborted
        );
        if (result.Failure is not null)
            return GoneCursor.Of(result.Failure, request.Keyspace, continues: query.ResumeKey is not null);

        var next = result.ResumeKey is { } resume
            ? SealedCursor.Seal(caller, new ScanCursor(hash, result.ReadTimestamp, resume).Format())
            : null;
        KeyHeaders.SetRead(
            context.Response.Headers,
            result.ReadTimestamp,
            result.Staleness,
            result.ServedBy,
            request.Session
        );
        await ScanAnswers.WriteAsync(context, result, next, query.KeysOnly, exact);
        return null;
    }
}
