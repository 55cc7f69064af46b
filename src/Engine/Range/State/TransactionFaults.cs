namespace GrainDb.Engine.State;

/// <summary>
/// Deliberate errors of a range's part in transactions, named as in the model of commits. See <c>DeliberateError</c>.
/// </summary>
internal static class TransactionFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // Reads do not wait for intents.
        ReadPastIntent = new(),
        // A read does not raise the clock to its timestamp.
        NoWatermark = new(),
        // A prepare or commit may get a timestamp that is not above its transaction's snapshot.
        BelowReadTimestamp = new(),
        // A range compares written keys only with the snapshot, although the commit names an earlier timestamp.
        IgnoreUnchangedSince = new(),
        // Applying a commit does not raise the clock above its timestamp.
        NoRaise = new(),
        // A range accepts a prepare although it knows the decision of the transaction.
        LatePrepare = new(),
        // A range does not check deadlines.
        NoDeadline = new(),
        // Versions above a snapshot are never uncertain.
        SkipUncertainty = new(),
        // The closed timestamp and followers' snapshots may pass undecided intents.
        ForgetIntentInClosed = new(),
        // A change feed reports changes as complete up to the clock, despite undecided intents.
        FeedPastIntent = new(),
        // An anchor forgets its decisions.
        ForgetDecision = new(),
        // An anchor may choose a commit timestamp that is not above the other prepare timestamps.
        AnchorBelowPrepares = new(),
        // A transaction with intents in other ranges waits for any transaction here, not only for younger ones.
        AnchorWaits = new(),
        // A history does not wait for intents.
        HistoryPastIntent = new(),
        // Every older transaction's intent refuses a transaction, also if it is decided.
        DieForDecided = new(),
        // A range reports an abort although it may have forgotten the commit before it.
        TrustLateAbort = new(),
        // An enqueued commit frees its keys, and later requests do not see its writes.
        FreeWithoutOverlay = new(),
        // Later requests do not see packed writes that are proposed.
        PackedWithoutOverlay = new(),
        // Packed writes wait only for the intents and locks of their first key.
        PackedPastIntent = new(),
        // Keys stay free although a full disk has taken their decision back.
        FreeAfterFullDisk = new(),
        // A snapshot's get does not wait for a pending prepare of its key.
        ReadPastPrepare = new(),
        // A get of the present reads below an intent that was there before it.
        ReadBelowEarlierIntent = new(),
        // A claim stays until its holder releases it.
        NeverLapse = new(),
        // Slow and quick claims get equal turns.
        EqualTurns = new(),
        // The oldest waiter is always next, also after a holder that has given up.
        OldestFirst = new();
}
