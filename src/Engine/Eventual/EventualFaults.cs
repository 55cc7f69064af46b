namespace GrainDb.Engine.Eventual;

/// <summary>Deliberate errors of eventual keyspaces. See <c>DeliberateError</c>.</summary>
internal static class EventualFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // A write is acknowledged before it is durable.
        AckBeforeSync = new(),
        // A dot's counter is the number of the key's writes here rather than the log's position: a key that was
        // forgotten begins again.
        CounterPerKey = new(),
        // A replica that lost its disk begins again as if nothing had been there.
        ForgetLostDisk = new(),
        // A replica that has lost records with the journal gives their dots again.
        KeepActor = new(),
        // Such a replica counts for reads without a repair.
        TrustShortLog = new(),
        // A hint is acknowledged and not kept.
        DropHint = new(),
        // No comparison follows a state that a replica has missed, and for which nobody keeps a hint.
        ForgetMissed = new(),
        // A put that got no answer is sent to another replica, which mints a dot of its own.
        MintTwice = new(),
        // Tombstones go with the first round that reached anybody.
        CollectEarly = new(),
        // States are taken whatever their epoch.
        IgnoreEpoch = new(),
        // An exchange only fetches.
        RepairOneWay = new(),
        // A replica that left takes the others' epoch before it gives them what it has.
        LeaveInNewEpoch = new(),
        // A replica that left is deleted without a last comparison.
        DeleteWithoutDeparture = new(),
        // Tombstones are forgotten while a replica that left still awaits that comparison.
        ForgetBeforeHandOver = new(),
        // The replica of a directory that has come back is replaced as if it were lost.
        ReplaceOutdated = new(),
        // While a partition moves the levels are met among the members before only.
        SingleSet = new(),
        // Regions leave a partition before the replicas that stay were compared with theirs.
        ShrinkAtOnce = new(),
        // A write at level local counts the replicas of other regions too.
        CountRemoteReplicas = new(),
        // Level each is met by a majority of all replicas.
        EachAsQuorum = new(),
        // A read does not wait until what it returns is at its level.
        NoReadRepair = new(),
        // A replica that may lack what it acknowledged counts for reads.
        CountUnrepaired = new(),
        // A read asks one replica fewer than its level.
        ReadOneLess = new(),
        // A write that is repeated is carried out again.
        ForgetRequests = new(),
        // A removal takes away whatever its coordinator has, and not only what its writer has seen.
        RemoveUnseen = new(),
        // A removal is evaluated by what its coordinator has, although its writer has seen more.
        RemoveUnknown = new(),
        // A set or a map does not remember what was removed from it.
        ForgetRemoved = new(),
        // Of concurrent states of a data type the later one stays, where they have to be joined.
        KeepLaterState = new(),
        // A write's timestamp is that of the clock, although its coordinator has seen later ones.
        TimestampByClock = new(),
        // Writes of fields that lost are not listed.
        HideLosers = new();
}
