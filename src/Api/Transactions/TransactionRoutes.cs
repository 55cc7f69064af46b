using GrainDb.Api.Access;
using GrainDb.Api.Idempotency;
using GrainDb.Api.Keys;
using GrainDb.Api.OpenApi;
using GrainDb.Api.Telemetry;
using GrainDb.Shared.Writes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Transactions;

internal static class TransactionRoutes
{
    private const string Root = "/v1/txn";
    private const string One = "/v1/txn/{id}";
    private const string KeysRoot = "/v1/txn/{id}/kv";

    private static readonly ErrorCode[] Bodies = [ErrorCode.RequestTooLarge, ErrorCode.UnsupportedMediaType];
    private static readonly ErrorCode[] Calls = [ErrorCode.Overloaded, ErrorCode.Unavailable, ErrorCode.OutcomeUnknown];
    private static readonly ErrorCode[] Open =
    [
        ErrorCode.TransactionNotFound,
        ErrorCode.TransactionExpired,
        ErrorCode.TransactionConflict,
        ErrorCode.TransactionTooLarge,
    ];

    public static void MapTransactions(
        this IEndpointRouteBuilder routes,
        Operations operations,
        TransactionsApi transactions,
        TransactionKeysApi keys,
        TransactApi transact
    )
    {
        routes.MapBegin(operations.EndpointWithOwnRoom("txn_begin", transactions.BeginAsync));
        routes.MapFind(operations.EndpointWithOwnRoom("txn_find", transactions.FindAsync));
        routes.MapCommit(operations.EndpointWithOwnRoom("txn_commit", transactions.CommitAsync));
        routes.MapRollback(operations.EndpointWithOwnRoom("txn_rollback", transactions.RollbackAsync));
        routes.MapKeepAlive(operations.EndpointWithOwnRoom("txn_keepalive", transactions.KeepAliveAsync));

        var read = KeyRouteDocs.ReadOrScan(
            operations.EndpointWithOwnRoom("txn_get", keys.GetAsync),
            operations.EndpointWithOwnRoom("txn_scan", keys.ScanAsync)
        );
        routes.MapGet(read);
        routes.MapScan(read);
        foreach (var inPath in new[] { true, false })
        {
            routes.MapPut(operations.EndpointWithOwnRoom("txn_put", keys.PutAsync), inPath);
            routes.MapDelete(operations.EndpointWithOwnRoom("txn_delete", keys.DeleteAsync), inPath);
        }

        routes.MapTransact(operations.Endpoint("transact", transact.PostAsync));
    }

    private static void MapBegin(this IEndpointRouteBuilder routes, RequestDelegate begin) =>
        routes
            .Map("POST", Root, begin)
            .Described()
            .WithName("beginTransaction")
            .WithSummary("Begin a transaction")
            .WithHeader(KeyRequest.SessionHeader, "The session's token. The snapshot begins above it.")
            .WithDescription("Begins an interactive transaction over any keys of strong keyspaces.")
            .WithJsonBody(typeof(TransactionBody), required: false)
            .WithAnswer(
                StatusCodes.Status201Created,
                "The transaction accepts reads and writes until expiresAt.",
                typeof(OpenTransaction)
            )
            .WithResponseHeader("Location", "The transaction.")
            .WithErrors([.. Calls, .. Bodies, ErrorCode.SnapshotTooOld]);

    private static void MapFind(this IEndpointRouteBuilder routes, RequestDelegate find) =>
        routes
            .Map("GET", One, find)
            .Described()
            .WithName("getTransaction")
            .OfTransaction()
            .WithSummary("Get a transaction")
            .WithDescription(
                "Returns the status of a transaction, until a minute after its timeout. "
                    + "Use it after outcome_unknown to find the outcome of a commit. Any node can respond."
            )
            .WithAnswer(StatusCodes.Status200OK, "The status.", typeof(TransactionState))
            .WithErrors([.. Calls, ErrorCode.TransactionNotFound]);

    private static void MapCommit(this IEndpointRouteBuilder routes, RequestDelegate commit) =>
        routes
            .Map("POST", $"{One}/commit", commit)
            .Described()
            .WithName("commitTransaction")
            .OfTransaction()
            .WithSummary("Commit a transaction")
            .WithDescription(
                "Commits all writes and changes of sagas at one timestamp, or none. "
                    + "A retry gets the same response."
            )
            .WithHeader(KeyRequest.SessionHeader, "The session's token.")
            .WithJsonBody(typeof(CommitBody), required: false)
            .WithAnswer(
                StatusCodes.Status200OK,
                "The transaction is committed and durable.",
                typeof(CommittedTransaction)
            )
            .WithResponseHeader(KeyHeaders.CommitTimestamp, "The version of every key written, 16 hex digits.")
            .WithResponseHeader(KeyHeaders.Session, "The session's new token, which includes this commit.")
            .WithIdempotency()
            .WithErrors([
                .. Calls,
                .. Bodies,
                .. Open,
                .. UniqueNames.Errors,
                ErrorCode.VersionMismatch,
                ErrorCode.KeyspaceNotFound,
                ErrorCode.Forbidden,
                ErrorCode.InvalidKey,
                ErrorCode.KeyTooLarge,
                ErrorCode.ValueTooLarge,
                ErrorCode.UnsupportedForFamily,
                ErrorCode.SnapshotTooOld,
                ErrorCode.MemoryFull,
                ErrorCode.Corruption,
                ErrorCode.SagaNotFound,
                ErrorCode.SagaDefinitionNotFound,
                ErrorCode.SagaStateConflict,
                ErrorCode.SagaPastPivot,
                ErrorCode.RegionNotFound,
            ]);

    private static void MapRollback(this IEndpointRouteBuilder routes, RequestDelegate rollback) =>
        routes
            .Map("POST", $"{One}/rollback", rollback)
            .Described()
            .WithName("rollbackTransaction")
            .OfTransaction()
            .WithSummary("Roll a transaction back")
            .WithDescription("Rolls the transaction back. Succeeds also if it is rolled back already.")
            .WithJsonBody(typeof(EmptyBody), required: false)
            .WithAnswer(StatusCodes.Status204NoContent, "The transaction has no effect.")
            .WithErrors([
                .. Calls,
                .. Bodies,
                ErrorCode.TransactionNotFound,
                ErrorCode.TransactionExpired,
                ErrorCode.TransactionConflict,
            ]);

    private static void MapKeepAlive(this IEndpointRouteBuilder routes, RequestDelegate keepAlive) =>
        routes
            .Map("POST", $"{One}/keepalive", keepAlive)
            .Described()
            .WithName("keepTransactionAlive")
            .OfTransaction()
            .WithSummary("Keep a transaction open")
            .WithDescription("Keeps an idle transaction open. Without a request for 15 s, the node rolls it back.")
            .WithJsonBody(typeof(EmptyBody), required: false)
            .WithAnswer(StatusCodes.Status200OK, "The transaction is still open.", typeof(OpenTransaction))
            .WithErrors([.. Calls, .. Bodies, ErrorCode.TransactionNotFound, ErrorCode.TransactionExpired]);

    private static void MapGet(this IEndpointRouteBuilder routes, RequestDelegate read) =>
        routes
            .MapKey("GET", read, inPath: true, KeysRoot)
            .Described()
            .OfTransaction()
            .Addressed(inPath: true, "getTransactionKey")
            .WithSummary("Read a key in a transaction")
            .WithDescription("Reads a key at the transaction's snapshot, or the transaction's own write.")
            .WithHeader(KeyRequest.SessionHeader, "The session's token.")
            .WithAnswer(
                StatusCodes.Status200OK,
                "The bytes with their content type. Headers keep browsers from running them (nosniff, sandbox). "
                    + "The transaction's own writes have no ETag.",
                KeyRouteDocs.StoredValue
            )
            .WithReadConditions()
            .WithSnapshotHeaders()
            .WithErrors([.. KeyRouteDocs.ReadErrors, .. Open, ErrorCode.KeyNotFound, ErrorCode.VersionMismatch]);

    private static void MapScan(this IEndpointRouteBuilder routes, RequestDelegate read) =>
        routes
            .MapKey("GET", read, inPath: false, KeysRoot)
            .Described()
            .WithName("scanTransactionKeys")
            .OfTransaction()
            .WithSummary("Scan in a transaction")
            .WithDescription(
                "Scans a keyspace at the transaction's snapshot, with its own writes. "
                    + "With ?key64=, a key as base64url, the request is no scan: "
                    + "it has the parameters and responses of getTransactionKey."
            )
            .WithHeader(KeyRequest.SessionHeader, "The session's token.")
            .WithScan()
            .WithSnapshotHeaders()
            .WithErrors([.. KeyRouteDocs.ReadErrors, .. Open, ErrorCode.KeyNotFound, ErrorCode.VersionMismatch]);

    private static void MapPut(this IEndpointRouteBuilder routes, RequestDelegate put, bool inPath) =>
        routes
            .MapKey("PUT", put, inPath, KeysRoot)
            .Described()
            .OfTransaction()
            .Addressed(inPath, "putTransactionKey")
            .Needs(Permission.ScopedWriter)
            .WithSummary(KeyRouteDocs.Summary("Store a value in a transaction", inPath))
            .WithDescription(
                "Stores a value at the commit. Conditions are checked now, "
                    + "against the snapshot and the transaction's own writes, and again at the commit."
            )
            .WithQuery(KeyWrites.TimeToLiveParameter, KeyRouteDocs.TimeToLiveText)
            .WithQuery(UniqueNames.Parameter, UniqueNames.Text)
            .WithWriteConditions()
            .WithValueBody()
            .WithAnswer(StatusCodes.Status204NoContent, "The write is accepted. It has no version before the commit.")
            .WithErrors([.. KeyRouteDocs.WriteErrors, .. Open]);

    private static void MapDelete(this IEndpointRouteBuilder routes, RequestDelegate delete, bool inPath) =>
        routes
            .MapKey("DELETE", delete, inPath, KeysRoot)
            .Described()
            .OfTransaction()
            .Addressed(inPath, "deleteTransactionKey")
            .Needs(Permission.ScopedWriter)
            .WithSummary(KeyRouteDocs.Summary("Delete a key in a transaction", inPath))
            .WithDescription(
                "Deletes a key at the commit. Succeeds also if the key does not exist, unless you send If-Match."
            )
            .WithWriteConditions()
            .WithAnswer(StatusCodes.Status204NoContent, "The write is accepted.")
            .WithResponseHeader(KeyHeaders.Existed, "true if the transaction saw the key, else false.")
            .WithErrors([.. KeyRouteDocs.WriteErrors, .. Open]);

    private static void MapTransact(this IEndpointRouteBuilder routes, RequestDelegate transact) =>
        routes
            .Map("POST", "/v1/transact", transact)
            .Described()
            .WithName("transact")
            .WithSummary("Run a whole transaction")
            .WithDescription(
                "Checks, reads and writes any keys of strong keyspaces as one transaction, in one request. "
                    + "After a conflict the node runs it again until the timeout."
            )
            .WithHeader(KeyRequest.SessionHeader, "The session's token.")
            .WithExactValues()
            .WithBody(
                "The transaction as JSON. For loading, its puts and deletions in one keyspace can be a binary frame "
                    + "instead, which docs/formats/writes.md describes.",
                ContentDoc.Json(typeof(TransactBody)),
                new ContentDoc(WriteFrame.MediaType)
            )
            .WithAnswer(
                StatusCodes.Status200OK,
                "The transaction is committed and durable, " + "or a check did not hold and nothing was written.",
                typeof(TransactResults)
            )
            .WithResponseHeader(KeyHeaders.CommitTimestamp, "With writes: the version of every key written.")
            .WithResponseHeader(KeyHeaders.ReadTimestamp, "Without writes: the snapshot that was read.")
            .WithResponseHeader(KeyHeaders.Session, "The session's new token, which includes this commit or snapshot.")
            .WithIdempotency()
            .WithFinalRefusals()
            .WithErrors([
                .. KeyRouteDocs.ReadErrors,
                ErrorCode.IdempotencyAnswerDropped,
                .. Bodies,
                ErrorCode.Forbidden,
                ErrorCode.ValueTooLarge,
                ErrorCode.TransactionConflict,
                ErrorCode.TransactionTooLarge,
                ErrorCode.NotAnInteger,
                .. UniqueNames.Errors,
                ErrorCode.LeaseEnded,
                ErrorCode.MemoryFull,
            ]);

    private static IEndpointConventionBuilder Map(
        this IEndpointRouteBuilder routes,
        string method,
        string pattern,
        RequestDelegate handler
    ) => routes.MapMethods(pattern, [method], handler).WithMetadata(handler.Method);

    private static IEndpointConventionBuilder Described(this IEndpointConventionBuilder builder) =>
        builder
            .WithTags("Transactions")
            .WithHeader(
                KeyRequest.TimeoutHeader,
                "Timeout of the operation, like 500ms or 2s: 10s by default, at most 60s."
            );

    private static IEndpointConventionBuilder OfTransaction(this IEndpointConventionBuilder builder) =>
        builder.WithPath(TransactionRequest.IdParameter, "The transaction: 32 hex digits.");

    private static IEndpointConventionBuilder WithSnapshotHeaders(this IEndpointConventionBuilder builder) =>
        builder
            .WithResponseHeader(KeyHeaders.ReadTimestamp, "The transaction's snapshot.")
            .WithResponseHeader(
                KeyHeaders.ServedBy,
                "region=eu, range=17, node=node2, role=leader or follower; absent for the transaction's own writes."
            )
            .WithResponseHeader(KeyHeaders.Session, "The session's new token, which includes this snapshot.");
}
