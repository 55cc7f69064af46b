namespace GrainDb.Engine.Transactions;

/// <summary>
/// Deliberate errors of coordinators and recovery, named as in the model of the protocol if it has them. See
/// <c>DeliberateError</c>.
/// </summary>
internal static class CoordinatorFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // The commit of a saga's step validates the record that it has only read just with serializable isolation.
        UncheckedStepRecords = new(),
        // The coordinator tells participants of the commit before it is decided.
        ResolveBeforeDecision = new(),
        // The coordinator tells the anchor that a commit is settled before the other participants have confirmed it.
        SettleEarly = new(),
        // The coordinator tells the client of the commit before it is decided.
        AckBeforeDecision = new(),
        // The snapshot moves up without a check for changes.
        SkipRefresh = new(),
        // The coordinator does not tell the anchor the other prepare timestamps.
        ForgetPrepareTimestamps = new(),
        // Recovery aborts old transactions without asking the anchor.
        RecoverWithoutAnchor = new(),
        // The commit does not validate the reads of a serializable transaction.
        NoReadValidation = new(),
        // An interactive transaction that names no level runs with snapshot isolation.
        SnapshotByDefault = new(),
        // A prepare without an answer counts as prepared.
        AssumePrepared = new(),
        // A range evaluates checks and reads without locking their keys.
        EvaluateWithoutLock = new(),
        // A read-only transaction, or a scan of several pages, uses its own node's clock for its snapshot.
        TrustOwnClock = new(),
        // A node whose clocks may freeze draws snapshots without asking other nodes for the time.
        BeginByFrozenClock = new(),
        // The commit of a claim's holder ignores the changes since its snapshot.
        TrustClaim = new(),
        // A claim waits for all its keys in the queue of the smallest.
        OneQueue = new(),
        // A commit goes on after one of the writes that it brought was refused.
        CommitAfterRefusal = new(),
        // A repeated commit gets the refusal of its writes instead of the first outcome.
        RefuseRepeatedWrites = new(),
        // An anchor that was chosen for its busy keys is the only range that stores the idempotency key.
        StampOnlyAtAnchor = new();
}
