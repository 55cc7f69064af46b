using System.ComponentModel;
using System.Text.Json.Serialization;
using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Keys;

/// <summary>The keys that one request counted.</summary>
internal sealed record KeyCount(
    long Count,
    [property: Description("The snapshot of all requests of this count.")] string ReadTimestamp
)
{
    [Description("Send it as ?cursor= with the same query, and add the counts; absent when all keys are counted.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Cursor { get; init; }
}

/// <summary>The keys that one request deleted.</summary>
internal sealed record DeletedKeys(long Deleted)
{
    [Description("Send it as ?cursor= with the same query to delete more; absent at the end of the interval.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Cursor { get; init; }
}

/// <summary>Counts and deletes the keys between a scan's bounds.</summary>
internal sealed class IntervalsApi(
    IKeyValueStore store,
    ITransactionStore transactions,
    IKeyspaceDirectory directory,
    TimeProvider time
)
{
    public const string AllParameter = "all";

    private static readonly string[] CountParameters =
    [
        .. ScanQueries.Bounds,
        ScanQueries.CursorParameter,
        KeysApi.AsOfParameter,
        Consistency.Parameter,
    ];

    private static readonly string[] DeleteParameters =
    [
        .. ScanQueries.Bounds,
        ScanQueries.CursorParameter,
        AllParameter,
    ];

    public async ValueTask<Failure?> CountAsync(HttpContext context)
    {
        var request = Read(context, write: false, CountParameters);
        var query = ReadInterval(request, AsOf.Parse(request.Query.Text(KeysApi.AsOfParameter), time));
        var caller = Caller.Of(context);
        caller?.Require(request.Keyspace, query);
        var cursor = request.Query.Cursor() is { } text ? SealedCursor.Open(caller, text) : null;
        var counting = new RangeCount(store, request.Keyspace, query, request.Consistency);
        var (count, snapshot, next) = await counting.StepAsync(cursor, request.Timeout, context.RequestAborted);

        KeyHeaders.SetSnapshot(context.Response.Headers, snapshot, servedBy: null, request.Session);
        await context.Response.WriteAsJsonAsync(
            new KeyCount(count, snapshot.ToString()) { Cursor = next is null ? null : SealedCursor.Seal(caller, next) },
            context.RequestAborted
        );
        return null;
    }

    public async ValueTask<Failure?> DeleteAsync(HttpContext context)
    {
        TransactionRequest.RefuseConsistency(context.Request.Headers);
        var request = Read(context, write: true, DeleteParameters);
        var query = ReadInterval(request, Timestamp.Zero);
        var caller = Caller.Of(context);
        caller?.Require(request.Keyspace, query);
        caller?.Require(request.Keyspace, query.Start.Span, write: true);
        RangeDeletion.RefuseMistakes(
            query,
            hasEmptyEnd: request.Query.Bytes("end", "end64") is [],
            all: request.Query.Flag(AllParameter) ? null : $"send {AllParameter}=true (KeyRange.All in C#)"
        );

        // Each step reads the present, so a long deletion does not outlive the retention.
        var hash = ScanCursor.Hash($"delete/{request.Keyspace}", query);
        if (
            request.Query.Cursor() is { } text
            && ScanCursor.Parse(SealedCursor.Open(caller, text), hash).ResumeKey is { Length: > 0 } resume
        )
            query = query with { ResumeKey = resume };

        // The scan of a step would call a repetition not applied whose key was deleted with the keyspace.
        if (request.IdempotencyKey is { FollowsUnanswered: true })
            await directory.RequireAsync(request.Keyspace, context);
        var page = await transactions.DeleteRangeAsync(
            request.Keyspace,
            query,
            RequestHash.Stamp(request.KeyOfTransaction(), "POST /v1/delete", $"{hash:x16}", query.ResumeKey),
            asked => caller?.Sign(asked) ?? asked,
            request.Timeout,
            context.RequestAborted
        );
        KeyHeaders.SetCommitted(context.Response.Headers, page.Timestamp, page.IsRepeated, request.Session);
        await context.Response.WriteAsJsonAsync(
            new DeletedKeys(page.Deleted) { Cursor = Cursor(caller, hash, page.Timestamp, page.ResumeKey) },
            context.RequestAborted
        );
        return null;
    }

    private static KeyRequest Read(HttpContext context, bool write, string[] known)
    {
        var keyspace = KeyAddress.CheckKeyspace((string)context.GetRouteValue("keyspace")!);
        if (write)
            KeyAddress.RefuseSystem(keyspace);
        var address = new KeyAddress(keyspace, Key: null, QueryParameters.Read(context, known), TransactionId.None);
        return KeyRequest.Of(context, address, write);
    }

    private static ScanQuery ReadInterval(KeyRequest request, Timestamp asOf) =>
        ScanQueries.Read(request.Query, asOf) with
        {
            KeysOnly = true,
        };

    private static string? Cursor(Caller? caller, ulong hash, Timestamp snapshot, byte[]? resume) =>
        resume is null ? null : SealedCursor.Seal(caller, new ScanCursor(hash, snapshot, resume).Format());
}
