using System.Collections.Frozen;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Errors;

/// <summary>The problem document of one error code.</summary>
/// <param name="Name">Its name in documents, and the end of its <c>type</c>.</param>
/// <param name="Outcome">Whether the request took effect, unless the failure says otherwise.</param>
/// <param name="Title">Short description, the same for every occurrence.</param>
/// <param name="Explanation">What a client should do, for <c>/problems/{code}</c>.</param>
internal sealed record ErrorRow(
    ErrorCode Code,
    string Name,
    int Status,
    Outcome Outcome,
    string Title,
    string Explanation
);

/// <summary>Status, outcome and texts of every error code.</summary>
internal static class ErrorTable
{
    private static readonly ErrorRow[] Rows =
    [
        NotApplied(
            ErrorCode.InvalidRequest,
            "invalid_request",
            400,
            "The request is wrong",
            "A header, query parameter or body is malformed or out of bounds. The detail says which one and where. "
                + "Correct the request; a retry fails again."
        ),
        NotApplied(
            ErrorCode.InvalidKey,
            "invalid_key",
            400,
            "The key is wrong",
            "The key is empty, badly percent-encoded or not UTF-8. Send arbitrary bytes as base64url in key64."
        ),
        NotApplied(
            ErrorCode.UnsupportedForFamily,
            "unsupported_for_family",
            400,
            "Not supported here",
            "The keyspace's family, or this version, does not support the request. The detail says what to use instead."
        ),
        NotApplied(
            ErrorCode.Forbidden,
            "forbidden",
            403,
            "Not permitted",
            "The role or the scopes of the API key do not permit this, or no client can do it. "
                + "System keyspaces are read-only, and closed where API keys are required."
        ),
        NotApplied(
            ErrorCode.Unauthenticated,
            "unauthenticated",
            401,
            "No valid API key",
            "Send Authorization: Bearer KEY. An admin creates keys with POST /v1/admin/keys."
        ),
        NotApplied(
            ErrorCode.RateLimited,
            "rate_limited",
            429,
            "The API key sends too many requests",
            "Nothing was applied. Retry after the time in Retry-After, with jitter."
        ),
        NotApplied(
            ErrorCode.ApiKeyNotFound,
            "api_key_not_found",
            404,
            "No such API key",
            "It never existed, or it was revoked. GET /v1/admin/keys lists the keys."
        ),
        NotApplied(
            ErrorCode.JoinTokenNotFound,
            "join_token_not_found",
            404,
            "No such join token",
            "It never existed, or it was revoked. GET /v1/admin/tokens lists the tokens."
        ),
        NotApplied(
            ErrorCode.KeyNotFound,
            "key_not_found",
            404,
            "No such key",
            "The key does not exist at the timestamp of the read."
        ),
        NotApplied(
            ErrorCode.KeyspaceNotFound,
            "keyspace_not_found",
            404,
            "No such keyspace",
            "Create it with PUT /v1/keyspaces/{name}."
        ),
        NotApplied(ErrorCode.NodeNotFound, "node_not_found", 404, "No such node", "GET /v1/nodes lists the nodes."),
        NotApplied(
            ErrorCode.WouldLoseReplicas,
            "would_lose_replicas",
            409,
            "Too few other nodes",
            "The other nodes cannot hold every replica that this one holds. "
                + "Add a node, activate one, or lower the replication factor of the keyspaces that the detail names. "
                + "In a recovery: a node that counts as lost responds."
        ),
        NotApplied(
            ErrorCode.PlanNotFound,
            "plan_not_found",
            404,
            "No such plan",
            "Plans are kept for an hour. Make a new one with POST /v1/ring/plan."
        ),
        NotApplied(
            ErrorCode.PlanOutdated,
            "plan_outdated",
            409,
            "The plan is outdated",
            "The cluster changed since the plan was made, so it would move other ranges. Make a new plan."
        ),
        NotApplied(
            ErrorCode.OperationNotFound,
            "operation_not_found",
            404,
            "No such operation",
            "GET /v1/operations lists those that run and the last that ended."
        ),
        NotApplied(
            ErrorCode.BackupNotFound,
            "backup_not_found",
            404,
            "No such backup or job",
            "GET /v1/admin/backups lists the backups of this node, and the last jobs of the cluster."
        ),
        NotApplied(
            ErrorCode.BackupConflict,
            "backup_conflict",
            409,
            "The backup or restore cannot begin",
            "The name is taken, another job runs, no single backup is the latest, "
                + "or this node has no directory or bucket for backups. The detail says which."
        ),
        NotApplied(
            ErrorCode.BackupDamaged,
            "backup_damaged",
            422,
            "The backup is not whole",
            "Its file is cut short or damaged, or a backup that it continues is missing. "
                + "Copy the files again, or use another backup."
        ),
        NotApplied(
            ErrorCode.RangeNotFound,
            "range_not_found",
            404,
            "No such range",
            "GET /v1/ranges lists the ranges."
        ),
        NotApplied(
            ErrorCode.RouteNotFound,
            "route_not_found",
            404,
            "No such path",
            "No route has this path. /openapi/v1.json lists all routes."
        ),
        NotApplied(
            ErrorCode.MethodNotAllowed,
            "method_not_allowed",
            405,
            "Method not allowed",
            "The path does not support this method. The Allow header lists the methods that it supports."
        ),
        NotApplied(
            ErrorCode.KeyspaceExists,
            "keyspace_exists",
            409,
            "The keyspace exists with another configuration",
            "PATCH changes replicationFactor, retention, defaultIsolation, regions, splitKeys and backups. "
                + "The rest is fixed at creation."
        ),
        NotApplied(
            ErrorCode.SnapshotTooOld,
            "snapshot_too_old",
            410,
            "The snapshot is no longer stored",
            "Versions older than the keyspace's retention are removed. gcThreshold is the oldest readable timestamp. "
                + "A request with a cursor also fails with this if its keyspace was deleted. "
                + "Start again without the cursor."
        ),
        NotApplied(
            ErrorCode.VersionMismatch,
            "version_mismatch",
            412,
            "The condition does not hold",
            "currentVersion is the key's version, or null if the key does not exist. Read the key again and decide."
        ),
        NotApplied(
            ErrorCode.KeyTooLarge,
            "key_too_large",
            413,
            "The key is too long",
            "Keys have 1 to 4096 bytes after decoding."
        ),
        NotApplied(
            ErrorCode.ValueTooLarge,
            "value_too_large",
            413,
            "The value is too long",
            "The detail has the limit of this cluster."
        ),
        NotApplied(
            ErrorCode.RequestTooLarge,
            "request_too_large",
            413,
            "The request body is too long",
            "The detail has the limit. Split the request."
        ),
        NotApplied(
            ErrorCode.Overloaded,
            "overloaded",
            429,
            "Overloaded",
            "The node has too many requests, or the range has no space for another Idempotency-Key. "
                + "Nothing was applied. Retry after the time in Retry-After, with jitter."
        ),
        NotApplied(
            ErrorCode.MemoryFull,
            "memory_full",
            503,
            "The memory is full",
            "A node has no memory for more data. Nothing was applied, and reads continue. "
                + "Writes pass again after the operator has freed space, or a retention has passed."
        ),
        NotApplied(
            ErrorCode.Unavailable,
            "unavailable",
            503,
            "Unavailable",
            "No node can serve the request now, or it arrived too slowly. Nothing was applied. "
                + "Retry after the time in Retry-After."
        ),
        new(
            ErrorCode.OutcomeUnknown,
            "outcome_unknown",
            504,
            Outcome.Unknown,
            "The outcome is unknown",
            "The write may have happened, or can still happen. To find out, use GET /v1/txn/{id} if there is a "
                + "txnId, retry the request with the same Idempotency-Key if it had one, or read the key."
        ),
        new(
            ErrorCode.Corruption,
            "corruption",
            500,
            Outcome.Unknown,
            "Damaged data",
            "A file of this range is damaged. The detail names it, and the keys if only some cannot be read."
        ),
        new(
            ErrorCode.Internal,
            "internal",
            500,
            Outcome.Unknown,
            "Internal error",
            "This is a bug. The node's log has the details with the traceId."
        ),
        NotApplied(
            ErrorCode.RangeMoved,
            "range_moved",
            503,
            "The range moved",
            "The range has changed. The cluster normally handles this itself. If you see it, retry."
        ),
        NotApplied(
            ErrorCode.UnsupportedMediaType,
            "unsupported_media_type",
            415,
            "Unsupported media type",
            "JSON bodies need Content-Type: application/json."
        ),
        NotApplied(
            ErrorCode.TransactionConflict,
            "txn_conflict",
            409,
            "Conflict with another transaction",
            "Another transaction changed or holds the keys in keys. Nothing was applied. "
                + "Run the whole transaction again, with jitter, because its reads may have changed."
        ),
        NotApplied(
            ErrorCode.TransactionNotFound,
            "txn_not_found",
            404,
            "No such transaction",
            "It never existed, or its outcome is no longer stored."
        ),
        NotApplied(
            ErrorCode.TransactionExpired,
            "txn_expired",
            410,
            "The transaction has ended",
            "It reached its timeout, was rolled back, or lost its coordinating node. "
                + "Nothing was applied. Begin another one."
        ),
        NotApplied(
            ErrorCode.TransactionTooLarge,
            "txn_too_large",
            413,
            "The transaction is too large",
            "The detail has the limit. Split the transaction."
        ),
        NotApplied(
            ErrorCode.IdempotencyInProgress,
            "idempotency_in_progress",
            409,
            "The same request is still running",
            "Retry the request after the time in Retry-After. You then get the response of the first one."
        ),
        NotApplied(
            ErrorCode.UntimelyAttempt,
            "untimely_attempt",
            409,
            "The attempt is outside its time",
            "GrainDb-Not-After has passed, or is more than two minutes ahead. The member now has the database's time. "
                + "If you still want the write, retry it with a time that is derived from that."
        ),
        NotApplied(
            ErrorCode.IdempotencyMismatch,
            "idempotency_mismatch",
            422,
            "The key or id belongs to another request",
            "An Idempotency-Key belongs to one request, and the id of a saga or order to one start. "
                + "The detail says which one was used again. Nothing was applied. Use a new one."
        ),
        new(
            ErrorCode.IdempotencyAnswerDropped,
            "idempotency_answer_dropped",
            507,
            Outcome.Applied,
            "The request has taken effect, and its response is gone",
            "An earlier request with this Idempotency-Key took effect, and its response was dropped for lack of space. "
                + "Do not send it again with a new key. The detail has its commit timestamp, at which you can read."
        ),
        new(
            ErrorCode.LevelNotReached,
            "level_not_reached",
            504,
            Outcome.Applied,
            "The write has taken effect, on too few replicas",
            "A majority has the write, but not all the replicas that its level all or regions=n names. They catch up "
                + "by themselves. To wait for that, retry the request with the same Idempotency-Key."
        ),
        NotApplied(
            ErrorCode.NotAnInteger,
            "not_an_integer",
            409,
            "The value is not an integer",
            "Increments need a 64-bit integer as UTF-8 decimal text. Nothing was applied."
        ),
        NotApplied(
            ErrorCode.RegionUnreachable,
            "region_unreachable",
            503,
            "A region cannot be reached",
            "The request needs a region of which no node responds. Nothing was applied. "
                + "GET /v1/regions shows what this node reaches."
        ),
        NotApplied(
            ErrorCode.RegionNotFound,
            "region_not_found",
            404,
            "No such region",
            "GET /v1/regions lists the regions."
        ),
        NotApplied(
            ErrorCode.SagaPastPivot,
            "saga_past_pivot",
            409,
            "The saga has passed its pivot",
            "It can no longer be undone, only completed. Wait for its end."
        ),
        NotApplied(
            ErrorCode.SagaStateConflict,
            "saga_state_conflict",
            409,
            "The saga's state does not allow this",
            "The detail has the state of the saga or step."
        ),
        NotApplied(
            ErrorCode.SagaNotFound,
            "saga_not_found",
            404,
            "No such saga",
            "No saga has this id. POST /v1/sagas starts one."
        ),
        NotApplied(
            ErrorCode.SagaDefinitionNotFound,
            "saga_definition_not_found",
            404,
            "No such definition",
            "GET /v1/saga-definitions lists the definitions with their versions."
        ),
        NotApplied(
            ErrorCode.SagaDefinitionExists,
            "saga_definition_exists",
            409,
            "Another definition has this version",
            "A stored definition never changes, because sagas use it. Store yours with the next version."
        ),
        NotApplied(
            ErrorCode.OrderNotFound,
            "order_not_found",
            404,
            "No such order",
            "No order has this id. POST /v1/orders places one."
        ),
        NotApplied(
            ErrorCode.ArticleNotFound,
            "article_not_found",
            404,
            "No such article",
            "PUT /v1/inventory/{sku} creates it, with its stock and price."
        ),
        NotApplied(
            ErrorCode.AccountNotFound,
            "account_not_found",
            404,
            "No such account",
            "PUT /v1/payments/accounts/{id} creates it, with its balance."
        ),
        NotApplied(
            ErrorCode.ShipmentNotFound,
            "shipment_not_found",
            404,
            "No shipment",
            "The order has no shipment: it has not reached that step, or was refused before it. "
                + "GET /v1/orders/{id} shows its status."
        ),
        NotApplied(
            ErrorCode.CursorCompacted,
            "cursor_compacted",
            410,
            "The changes are no longer stored",
            "Changes older than the keyspace's retention, and those of a deleted keyspace, are removed. "
                + "Scan the keyspace, then watch from the readTimestamp of the scan."
        ),
        NotApplied(
            ErrorCode.TooManySiblings,
            "too_many_siblings",
            409,
            "The key has too many concurrent values",
            "Read the key, choose a value, and write it with the context of that read. "
                + "It then replaces the values that you read."
        ),
        NotApplied(
            ErrorCode.ConflictNotFound,
            "conflict_not_found",
            404,
            "No such conflict",
            "It was resolved, or replaced by newer conflicts. GET /v1/conflicts lists the stored ones."
        ),
        NotApplied(
            ErrorCode.LeaseEnded,
            "lease_ended",
            410,
            "The lease has ended",
            "It was not renewed in time, somebody ended it, or it never existed. It never lives again, "
                + "and its keys are deleted. Stop the work that it protected, and get a new lease."
        ),
        NotApplied(
            ErrorCode.IndexExists,
            "index_exists",
            409,
            "The index exists with another definition",
            "A definition never changes. Create an index with another name, and then delete this one."
        ),
        NotApplied(
            ErrorCode.IndexNotFound,
            "index_not_found",
            404,
            "No such index",
            "GET /v1/keyspaces/{name}/indexes lists the indexes."
        ),
        NotApplied(
            ErrorCode.IndexNeeded,
            "index_needed",
            400,
            "The order needs an index",
            "Without one, a query orders up to 100 000 matches, and must pass all keys within its timeout. "
                + "The detail has a definition that fits, if one can."
        ),
        NotApplied(
            ErrorCode.IndexNotReady,
            "index_not_ready",
            503,
            "The index is not ready",
            "It is being built, or has not caught up in time, and the query could not scan in its place. Retry later."
        ),
        NotApplied(
            ErrorCode.UniqueRuleRequired,
            "unique_rule_required",
            409,
            "The write does not obey a unique rule",
            "A rule binds the key. Write through a program that declares the rule, or suspend the rule for an import."
        ),
        NotApplied(
            ErrorCode.UniqueRuleUnverified,
            "unique_rule_unverified",
            409,
            "The unique rule is not verified",
            "Keys may have values without reservations, so the rule cannot tell which values are free. Verify it."
        ),
    ];

    private static readonly ErrorRow[] ByCode = Index();
    private static readonly FrozenDictionary<string, ErrorRow> ByName = Rows.ToFrozenDictionary(
        row => row.Name,
        StringComparer.Ordinal
    );

    public static ErrorRow Of(ErrorCode code) => ByCode[(int)code];

    public static ErrorRow? Find(string name) => ByName.GetValueOrDefault(name);

    public static string NameOf(Outcome outcome) =>
        outcome switch
        {
            Outcome.NotApplied => "notApplied",
            Outcome.Applied => "applied",
            Outcome.Unknown => "unknown",
            _ => throw new ArgumentOutOfRangeException(nameof(outcome), outcome, "Unknown outcome."),
        };

    /// <summary>Returns the code for a status that other middleware set without a body.</summary>
    public static ErrorCode ForStatus(int status) =>
        status switch
        {
            StatusCodes.Status404NotFound => ErrorCode.RouteNotFound,
            StatusCodes.Status405MethodNotAllowed => ErrorCode.MethodNotAllowed,
            StatusCodes.Status413PayloadTooLarge => ErrorCode.RequestTooLarge,
            StatusCodes.Status415UnsupportedMediaType => ErrorCode.UnsupportedMediaType,
            StatusCodes.Status403Forbidden => ErrorCode.Forbidden,
            >= 400 and < 500 => ErrorCode.InvalidRequest,
            _ => ErrorCode.Internal,
        };

    private static ErrorRow NotApplied(ErrorCode code, string name, int status, string title, string explanation) =>
        new(code, name, status, Outcome.NotApplied, title, explanation);

    private static ErrorRow[] Index()
    {
        var index = new ErrorRow[Enum.GetValues<ErrorCode>().Length];
        foreach (var row in Rows)
            index[(int)row.Code] = row;
        return index;
    }
}
