namespace GrainDb.Engine.Replication;

/// <summary>
/// Deliberate errors of replication, named as in the models of the protocol. See <c>DeliberateError</c>.
/// </summary>
internal static class ReplicationFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // No second look at the quorum under the adopted log's configuration.
        NoRecheck = new(),
        // A joint configuration needs the majority of its incoming voters only.
        SingleMajority = new(),
        // A leader changes the voters without a new answer from a quorum.
        TrustOldAnswers = new(),
        // Records of older epochs count as committed by their copies.
        OldEpochCommit = new(),
        // A restarted replica promises at once.
        NoRestartWait = new(),
        // A release of any epoch ends the wait.
        AnyRelease = new(),
        // A candidate asks others before its own promise is durable.
        NoSelfPromise = new(),
        // A fetch is served whatever was promised since, and its records are taken whatever their epoch.
        UnfencedFetch = new(),
        // An append truncates what lies behind its end, also when everything matches.
        TruncateAlways = new(),
        // An append is acknowledged up to the end of the log rather than of what it verified.
        AckLastLsn = new(),
        // A follower's commit position runs ahead of what it verified.
        CommitUnverified = new(),
        // An append is acknowledged before it is durable.
        AckBeforeSync = new(),
        // Half of the voters are taken for a majority.
        MajorityOffByOne = new(),
        // An append of a lower epoch is taken.
        SkipEpochCheck = new(),
        // A promise is given while another leader's lease runs.
        ForgetLease = new(),
        // A replica that may have forgotten something promises and acknowledges.
        RecoveringVotes = new(),
        // Reads are served without a look at the lease.
        ReadWithoutLease = new(),
        // A leader whose clocks may freeze serves reads by its lease.
        TrustFrozenLease = new(),
        // Closed timestamps do not look at what is on its way.
        CloseTooEarly = new(),
        // A successor begins at its own clock, whatever was read before.
        NoLowWater = new(),
        // The copy of a reader counts for the quorum.
        ReaderCounts = new(),
        // A replica tells half of the age that its state may have.
        HalfStaleness = new(),
        // A snapshot goes without heartbeats, its sender gives the range up meanwhile, and each epoch sends it anew.
        BreakOffTransfers = new();
}
