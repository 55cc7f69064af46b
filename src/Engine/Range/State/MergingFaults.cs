namespace GrainDb.Engine.State;

/// <summary>Deliberate errors of merging an empty range. See <c>DeliberateError</c>.</summary>
internal static class MergingFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif

        // The range is sealed while a record is being committed.
        SealWithProposal = new(),
        // The range is sealed while a transaction is prepared.
        SealPrepared = new(),
        // The range is sealed although other ranges have not confirmed a commit that it has decided.
        SealUnsettled = new(),
        // The range is sealed as soon as it has no living key.
        SealWithTombstones = new(),
        // The range is sealed although it remembers commits, ids of writes or idempotency keys.
        SealWithResults = new(),
        // Leaders serve a sealed range.
        ServeAfterSeal = new(),
        // Followers serve a sealed range.
        FollowAfterSeal = new(),
        // The next range answers for the past of the keys that it has taken.
        ForgetThreshold = new(),
        // The next range's leader does not begin above the seal.
        GrowBelowSeal = new(),
        // The next range commits transactions that the sealed range may have aborted.
        AdmitOldTransactions = new(),
        // The next range repeats writes that the sealed range may have carried out and forgotten.
        AdmitOldWrites = new(),
        // The next range takes the interval while it is being split.
        GrowWhileSplitting = new(),
        // A leader splits its range although that has grown since its descriptor.
        SplitOutdated = new(),
        // A range is sealed or split although the catalog's disks are full.
        IgnoreFullCatalog = new(),
        // A range is sealed as soon as the nodes of the next range are up.
        TrustNextRange = new(),
        // Records that give space back may not use the reserve of a full disk.
        KeepReserve = new(),
        // Nobody splits a keyspace at those of its split keys that are no bounds.
        LeaveSplitKeys = new();
}
