namespace GrainDb.Interfaces.Errors;

/// <summary>Why an operation failed. A code exists only where a caller would act differently.</summary>
public enum ErrorCode
{
    /// <summary>The request itself is wrong.</summary>
    InvalidRequest,

    /// <summary>The key is empty or cannot be decoded.</summary>
    InvalidKey,

    /// <summary>The keyspace's family, or this version, does not support the operation.</summary>
    UnsupportedForFamily,

    /// <summary>Clients cannot do this, for example write to a system keyspace.</summary>
    Forbidden,

    /// <summary>The key has no live version at the timestamp.</summary>
    KeyNotFound,

    /// <summary>No such keyspace.</summary>
    KeyspaceNotFound,

    /// <summary>No such node.</summary>
    NodeNotFound,

    /// <summary>No such range.</summary>
    RangeNotFound,

    /// <summary>No route has this path.</summary>
    RouteNotFound,

    /// <summary>The path exists, but not with this method.</summary>
    MethodNotAllowed,

    /// <summary>The keyspace exists with another configuration.</summary>
    KeyspaceExists,

    /// <summary>The timestamp is below the GC threshold.</summary>
    SnapshotTooOld,

    /// <summary>A condition on the version did not hold.</summary>
    VersionMismatch,

    /// <summary>The key is longer than the limit.</summary>
    KeyTooLarge,

    /// <summary>The value is longer than the limit.</summary>
    ValueTooLarge,

    /// <summary>The request body is larger than the limit.</summary>
    RequestTooLarge,

    /// <summary>A bounded queue is full; retry after a pause.</summary>
    Overloaded,

    /// <summary>No replica can serve the request now. Nothing was proposed.</summary>
    Unavailable,

    /// <summary>The effect may or may not have happened.</summary>
    OutcomeUnknown,

    /// <summary>A file is damaged; the range is broken.</summary>
    Corruption,

    /// <summary>A bug.</summary>
    Internal,

    /// <summary>
    /// The caller used an old range descriptor. Clients never see this: the store retries with a newer one.
    /// </summary>
    RangeMoved,

    /// <summary>The route does not accept the body's media type.</summary>
    UnsupportedMediaType,

    /// <summary>
    /// Another transaction changed or holds the listed keys. Nothing was applied; run the transaction again.
    /// </summary>
    TransactionConflict,

    /// <summary>No such transaction.</summary>
    TransactionNotFound,

    /// <summary>
    /// The transaction has ended: it expired, was rolled back, or lost its coordinator. Begin another.
    /// </summary>
    TransactionExpired,

    /// <summary>The transaction reads or writes more than the limit.</summary>
    TransactionTooLarge,

    /// <summary>The same request is still running; send it again later.</summary>
    IdempotencyInProgress,

    /// <summary>The idempotency key was used for another request.</summary>
    IdempotencyMismatch,

    /// <summary>An increment met a value that is no integer.</summary>
    NotAnInteger,

    /// <summary>Changes after the cursor are no longer stored.</summary>
    CursorCompacted,

    /// <summary>The saga has passed its pivot, so it can only go forward.</summary>
    SagaPastPivot,

    /// <summary>The state of the saga, or of the step, does not allow this.</summary>
    SagaStateConflict,

    /// <summary>The key has the most concurrent values that it can have. Resolve them before you add another.</summary>
    TooManySiblings,

    /// <summary>No such conflict is stored, or it was dismissed.</summary>
    ConflictNotFound,

    /// <summary>No such saga.</summary>
    SagaNotFound,

    /// <summary>No such definition of a saga.</summary>
    SagaDefinitionNotFound,

    /// <summary>Another definition has this name and version. Definitions never change.</summary>
    SagaDefinitionExists,

    /// <summary>No such order.</summary>
    OrderNotFound,

    /// <summary>No such article in the inventory.</summary>
    ArticleNotFound,

    /// <summary>No such account.</summary>
    AccountNotFound,

    /// <summary>No shipment was created for the order.</summary>
    ShipmentNotFound,

    /// <summary>Too few other nodes could hold what the node holds.</summary>
    WouldLoseReplicas,

    /// <summary>No such plan, or it was made too long ago.</summary>
    PlanNotFound,

    /// <summary>The cluster changed since the plan was made.</summary>
    PlanOutdated,

    /// <summary>No such operation, or it ended long ago.</summary>
    OperationNotFound,

    /// <summary>The API key is missing, wrong, expired or revoked.</summary>
    Unauthenticated,

    /// <summary>The API key has sent more requests than its limit; retry after a pause.</summary>
    RateLimited,

    /// <summary>No such API key.</summary>
    ApiKeyNotFound,

    /// <summary>No such backup on this node, or no such job.</summary>
    BackupNotFound,

    /// <summary>The state of the cluster or of the backup directory does not allow this backup or restore.</summary>
    BackupConflict,

    /// <summary>The backup is cut short or damaged, or lacks a backup that it continues.</summary>
    BackupDamaged,

    /// <summary>No such join token.</summary>
    JoinTokenNotFound,

    /// <summary>The request needs a region of which no node answers.</summary>
    RegionUnreachable,

    /// <summary>No such region.</summary>
    RegionNotFound,

    /// <summary>A repeated request has taken effect before, and its answer is no longer stored.</summary>
    IdempotencyAnswerDropped,

    /// <summary>The node, or too many replicas, have no memory for more data. Reads continue.</summary>
    MemoryFull,

    /// <summary>The lease has ended, or never existed. It never lives again.</summary>
    LeaseEnded,

    /// <summary>The index exists with another definition.</summary>
    IndexExists,

    /// <summary>No such index.</summary>
    IndexNotFound,

    /// <summary>The order of a query needs an index, and none fits.</summary>
    IndexNeeded,

    /// <summary>The order of a query needs an index that is being built, or is behind.</summary>
    IndexNotReady,

    /// <summary>
    /// The attempt came after the latest time that its sender allowed, or that time is too far ahead. Nodes before
    /// 0.6.0 never get this code, because they pass no such time on.
    /// </summary>
    UntimelyAttempt,

    /// <summary>
    /// A write is committed, but fewer replicas have confirmed it than its level names. Never sent to another node.
    /// </summary>
    LevelNotReached,

    /// <summary>The put does not name a unique rule that binds its key. Nodes of 0.7.0 never get this code.</summary>
    UniqueRuleRequired,

    /// <summary>A unique rule that is not verified takes no new values. Nodes of 0.7.0 never get this code.</summary>
    UniqueRuleUnverified,
}
