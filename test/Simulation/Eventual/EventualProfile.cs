using GrainDb.Engine.Eventual;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Eventual;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Eventual;

/// <summary>What one seed tries: chosen once, from the seed.</summary>
internal sealed record EventualProfile
{
    public ConflictPolicy Policy { get; init; }

    /// <summary>Whether keys are sets, maps or registers.</summary>
    public bool HasFields =>
        Policy is ConflictPolicy.ObservedRemoveSet or ConflictPolicy.LastWriterWinsMap or ConflictPolicy.Register;

    /// <summary>Whether hints count for writes: then no read is promised to see what was acknowledged.</summary>
    public bool Sloppy { get; init; }

    public LinkFaults Network { get; init; } = LinkFaults.Good;

    public bool Cuts { get; init; }

    public bool Crashes { get; init; }

    public bool LosesDisks { get; init; }

    /// <summary>Whether volumes go away and come back. A replica that is replaced meanwhile is like lost.</summary>
    public bool HasAbsences { get; init; }

    public bool Moves { get; init; }

    public bool Rounds { get; init; }

    /// <summary>Largest error of a wall clock, and how far one jumps.</summary>
    public TimeSpan WallOffset { get; init; }

    /// <summary>Instead of chance.</summary>
    public EventualScenario Scenario { get; init; }

    /// <summary>Whether chance makes the troubles.</summary>
    public bool IsByChance =>
        Scenario is EventualScenario.None or EventualScenario.Regions or EventualScenario.RemovedRegions;

    /// <summary>How many regions hold replicas.</summary>
    public int Regions { get; init; } = 1;

    public int NodesPerRegion => Regions == 1 ? 5 : 4;

    public int Partitions { get; init; } = 1;

    /// <summary>Keys that the clients use.</summary>
    public int Keys { get; init; } = 4;

    /// <summary>Longest pause of a client between two operations.</summary>
    public TimeSpan LongestPause { get; init; } = TimeSpan.FromMilliseconds(300);

    /// <summary>
    /// Part of the writes that say what their client has seen. What they have seen is not looked for any more.
    /// </summary>
    public double InformedShare { get; init; } = 2.0 / 3;

    /// <summary>Part of those that delete.</summary>
    public double DeleteShare { get; init; } = 1.0 / 3;

    /// <summary>
    /// The time between two comparisons of a node's replicas with the others, and between two rounds that forget.
    /// </summary>
    public TimeSpan CareInterval { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Whether increments carry idempotency keys and are repeated. Not where a move changes who coordinates a key, nor
    /// where a disk may be lost after its states, and not the results beside them, came to others.
    /// </summary>
    public bool Repeats => !Moves && !LosesDisks && Scenario != EventualScenario.RemovedRegions;

    public static TimeSpan Duration => TimeSpan.FromSeconds(12);

    public EventualOptions Options
    {
        get =>
            field with
            {
                CompareInterval = CareInterval,
                RoundInterval = CareInterval,
                TombstoneAge = Rounds ? TimeSpan.Zero : TimeSpan.FromDays(1),
            };
        init;
    } =
        new()
        {
            BytesPerSecond = 64 << 20,
            MaxBatchBytes = 400,
            MaxLeafBytes = 20,
            MaxTreeNodes = 8,
            MaxWaitingBytes = 4096,
        };

    public GroupCommitOptions GroupCommit { get; init; } = new(MaxPendingBytes: 1 << 20, MaxPendingRecords: 64);

    /// <summary>The room of a node for hints, and how long it keeps one; null for more than a run needs.</summary>
    public (int Bytes, TimeSpan Age)? HintBounds { get; init; }

    public HintStoreOptions Bound(HintStoreOptions options) =>
        HintBounds is var (bytes, age)
            ? options with
            {
                MaxBytes = bytes,
                MaxTargetBytes = bytes / 2,
                MaxAge = age,
            }
            : options;

    /// <summary>The cluster around the keyspace. Its control plane is as small and quiet as it can be.</summary>
    public Profile ToCluster()
    {
        Trouble[] cuts = Cuts ? [Trouble.OneWayCut, Trouble.Partition, Trouble.Isolate, Trouble.Pause] : [];
        Trouble[] crashes = Crashes ? [Trouble.Kill, Trouble.PowerLoss, Trouble.SyncFailure, Trouble.DiskFull] : [];
        var places = Enumerable.Range(0, Regions == 1 ? 0 : Regions * NodesPerRegion);
        return Profile.WithFixedRanges(Regions * NodesPerRegion) with
        {
            Eventual = this,
            CatalogVoters = 1,
            MaxDrift = Cuts || Crashes ? 0.01 : 0,
            DeadNodeTimeout = Scenario == EventualScenario.LeavingWriter ? TimeSpan.Zero : TimeSpan.MaxValue,
            Control = new() { PingInterval = TimeSpan.FromSeconds(2) },
            CallTimeout = TimeSpan.FromSeconds(1),
            Regions = [.. places.Select(place => RegionLayout.NameOf(place / NodesPerRegion))],
            Network = Network,
            GroupCommit = GroupCommit,
            HasAbsences = HasAbsences,
            CrashPerFileOperation = Crashes ? 0.002 : 0,
            TroubleInterval = TimeSpan.FromSeconds(1),
            Troubles = cuts.Concat(crashes).Append(Trouble.Checkpoint).ToDictionary(trouble => trouble, _ => 1.0),
        };
    }

    /// <summary>In a quarter of the runs that follow no scenario: the same with bounds that the run reaches.</summary>
    /// <param name="random">Its own, so that the rest of the mixture does not depend on these choices.</param>
    /// <param name="isTiny">Whether that is wanted; null for in some runs.</param>
    public EventualProfile WithAnyBounds(Random random, bool? isTiny)
    {
        var isDrawn = random.Next(4) == 0; // always, so that --tiny repeats such a run
        if (!IsByChance || !(isTiny ?? isDrawn))
            return this;
        var tiny = new TinyValues(random);
        return this with
        {
            Options = Options with
            {
                MaxRefreshes = tiny.Or(Options.MaxRefreshes, most: 1),
                MaxBatchBytes = tiny.Or(Options.MaxBatchBytes, most: 64),
                MaxLeafBytes = tiny.Or(Options.MaxLeafBytes, most: 4),
                MaxTreeNodes = tiny.Or(Options.MaxTreeNodes, most: 2),
                MaxWaitingBytes = tiny.Or(Options.MaxWaitingBytes, most: 1024),
            },
            GroupCommit = new(
                tiny.Or(GroupCommit.MaxPendingBytes, most: 512),
                tiny.Or(GroupCommit.MaxPendingRecords, most: 4)
            ),
            HintBounds = tiny.Chooses() ? (600 * tiny.UpTo(50), TimeSpan.FromMilliseconds(100 * tiny.UpTo(50))) : null,
        };
    }

    /// <summary>Draws a run's mixture.</summary>
    /// <param name="random">The seed's.</param>
    /// <param name="scenario">The scenario that is wanted; null for any.</param>
    /// <param name="policy">The policy that is wanted; null for any.</param>
    public static EventualProfile Draw(Random random, EventualScenario? scenario, ConflictPolicy? policy)
    {
        scenario ??=
            random.Next(4) == 0
                ? (EventualScenario)random.Next(1, (int)EventualScenario.Regions)
                : EventualScenario.None;

        // On the worst network, the change of the catalog would rarely succeed.
        if (scenario == EventualScenario.RemovedRegions)
        {
            var regions = Draw(random, EventualScenario.Regions, policy) with { Scenario = scenario.Value };
            return regions.Network.LossShare > 0.05 ? regions with { Network = LinkFaults.Good } : regions;
        }

        if (scenario == EventualScenario.Regions)
            return Draw(random, EventualScenario.None, policy) with
            {
                Scenario = EventualScenario.Regions,
                Regions = 2 + random.Next(2),
                WallOffset = Profile.MaxClockOffset / 4, // the catalog may get voters in all regions
                LongestPause = TimeSpan.FromMilliseconds(200),
            };
        if (scenario is { } chosen and not EventualScenario.None)
            return OfScenario(chosen, random) with { Policy = policy ?? ConflictPolicy.Siblings };
        var (sloppy, hasAbsences) = (random.Next(4) == 0, random.Next(5) == 0);
        return new()
        {
            Policy = policy
                ?? random.Next(8) switch
                {
                    0 or 1 => ConflictPolicy.Counter,
                    2 => ConflictPolicy.LastWriterWins,
                    3 => ConflictPolicy.ObservedRemoveSet,
                    4 => ConflictPolicy.LastWriterWinsMap,
                    5 => ConflictPolicy.Register,
                    _ => ConflictPolicy.Siblings,
                },
            Sloppy = sloppy,
            Network = random.Next(3) switch
            {
                0 => LinkFaults.Good,
                1 => new LinkFaults
                {
                    LossShare = 0.02,
                    RepeatShare = 0.05,
                    LateShare = 0.05,
                },
                _ => new LinkFaults
                {
                    LossShare = 0.1,
                    RepeatShare = 0.1,
                    LateShare = 0.2,
                    LongDelay = TimeSpan.FromSeconds(8),
                },
            },
            Cuts = random.Next(3) > 0,
            Crashes = random.Next(3) > 0,
            LosesDisks = hasAbsences || random.Next(3) == 0,
            HasAbsences = hasAbsences,
            Partitions = 1 + random.Next(3),
            Moves = random.Next(3) == 0,
            Rounds = random.Next(3) > 0,
            WallOffset = random.Next(3) switch
            {
                0 => TimeSpan.Zero,
                1 => TimeSpan.FromMilliseconds(200),
                _ => TimeSpan.FromHours(1),
            },
        };
    }

    private static EventualProfile OfScenario(EventualScenario scenario, Random random) =>
        new()
        {
            Scenario = scenario,
            Policy = ConflictPolicy.Siblings,
            Sloppy = scenario == EventualScenario.LostCoordinator,
            Network = new()
            {
                LateShare = scenario == EventualScenario.Crowd ? 0.3 : 0,
                LongDelay = TimeSpan.FromSeconds(2),
            },
            HintBounds = scenario
                is EventualScenario.LeavingWriter
                    or EventualScenario.ReturningDirectory
                    or EventualScenario.LostHints
                ? (2, TimeSpan.FromHours(1))
                : null,
            LosesDisks =
                scenario
                    is EventualScenario.LostWitness
                        or EventualScenario.LostCoordinator
                        or EventualScenario.ReturningDirectory,
            Moves = scenario is EventualScenario.CutOffMove or EventualScenario.LeavingWriter,
            Rounds = scenario == EventualScenario.Forgetting || random.Next(2) == 0,
            Keys = 1 + random.Next(2),
            LongestPause = TimeSpan.FromMilliseconds(
                scenario
                    is EventualScenario.Forgetting
                        or EventualScenario.Apart
                        or EventualScenario.LeavingWriter
                        or EventualScenario.ReturningDirectory
                    ? 600
                    : 100
            ),
            WallOffset = TimeSpan.FromHours(scenario == EventualScenario.Apart ? 1 : 0),
            InformedShare = scenario is EventualScenario.Forgetting or EventualScenario.Apart ? 0.8 : 0.15,
            DeleteShare =
                scenario == EventualScenario.Forgetting ? 0.7
                : scenario == EventualScenario.LeavingWriter ? 0
                : 1.0 / 3,
            CareInterval = TimeSpan.FromSeconds(
                scenario switch
                {
                    EventualScenario.Forgetting => 0.3,
                    EventualScenario.LostHints => 3600,
                    _ => 1.5,
                }
            ),
        };
}
