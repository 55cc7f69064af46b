using GrainDb.Engine.Eventual;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Eventual;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Networks;

namespace GrainDb.Simulation.Eventual;

/// <summary>What one seed tries: chosen once, from the seed.</summary>
internal sealed record EventualProfile
{
    public required ConflictPolicy Policy { get; init; }

    /// <summary>Whether keys are sets, maps or registers.</summary>
    public bool HasFields =>
        Policy is ConflictPolicy.ObservedRemoveSet or ConflictPolicy.LastWriterWinsMap or ConflictPolicy.Register;

    /// <summary>Whether hints count for writes: then no read is promised to see what was acknowledged.</summary>
    public required bool Sloppy { get; init; }

    public required LinkFaults Network { get; init; }

    public required bool Cuts { get; init; }

    public required bool Crashes { get; init; }

    public required bool LosesDisks { get; init; }

    public required bool Moves { get; init; }

    public required bool Rounds { get; init; }

    /// <summary>Largest error of a wall clock, and how far one jumps.</summary>
    public required TimeSpan WallOffset { get; init; }

    /// <summary>Instead of chance.</summary>
    public EventualScenario Scenario { get; init; }

    /// <summary>How many regions hold replicas.</summary>
    public int Regions { get; init; } = 1;

    /// <summary>Keys that the clients use.</summary>
    public int Keys { get; init; } = 4;

    /// <summary>Longest pause of a client between two operations.</summary>
    public TimeSpan LongestPause { get; init; } = TimeSpan.FromMilliseconds(300);

    /// <summary>How long a client waits for an answer.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>
    /// Part of the writes that say what their client has seen. What they have seen is not looked for any more.
    /// </summary>
    public double InformedShare { get; init; } = 2.0 / 3;

    /// <summary>Part of those that delete.</summary>
    public double DeleteShare { get; init; } = 1.0 / 3;

    /// <summary>
    /// Average time between two comparisons of a node's replicas with the others, and between two rounds that forget.
    /// </summary>
    public TimeSpan CareInterval { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>
    /// Whether increments carry idempotency keys and are repeated. Not where a move changes who coordinates a key, nor
    /// where a disk may be lost after its states, and not the results beside them, came to others.
    /// </summary>
    public bool Repeats => !Moves && !LosesDisks;

    public IdempotencyBounds Idempotency { get; init; } = IdempotencyBounds.Default;

    public TimeSpan Duration => TimeSpan.FromSeconds(20);

    public EventualOptions Options { get; init; } =
        new()
        {
            BytesPerSecond = 64 << 20,
            MaxBatchBytes = 400,
            MaxLeafBytes = 20,
            MaxTreeNodes = 8,
            MaxWaitingBytes = 4096,
        };

    public GroupCommitOptions GroupCommit { get; init; } = new(MaxPendingBytes: 1 << 20, MaxPendingRecords: 64);

    /// <summary>Whether nodes move their versions to runs.</summary>
    public bool HasRuns { get; init; }

    /// <summary>Whether disks refuse to delete files in use, and to replace open ones, as Windows does.</summary>
    public bool IsWindows { get; init; }

    /// <summary>The room of a node for hints, and how long it keeps one; null for more than a run needs.</summary>
    public (int Bytes, TimeSpan Age)? HintBounds { get; init; }

    /// <summary>In a quarter of the runs that follow no scenario: the same with bounds that the run reaches.</summary>
    /// <param name="random">Its own, so that the rest of the mixture does not depend on these choices.</param>
    /// <param name="isTiny">Whether that is wanted; null for in some runs.</param>
    public EventualProfile WithAnyBounds(Random random, bool? isTiny)
    {
        var isDrawn = random.Next(4) == 0; // always, so that --tiny repeats such a run
        if (Scenario is not (EventualScenario.None or EventualScenario.Regions) || !(isTiny ?? isDrawn))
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
            HintBounds = tiny.Chooses() ? (100 * tiny.UpTo(50), TimeSpan.FromMilliseconds(100 * tiny.UpTo(50))) : null,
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
        if (scenario == EventualScenario.Regions)
            return Draw(random, EventualScenario.None, policy) with
            {
                Scenario = EventualScenario.Regions,
                Regions = 2 + random.Next(2),
                LongestPause = TimeSpan.FromMilliseconds(200),
            };
        if (scenario is { } chosen and not EventualScenario.None)
            return OfScenario(chosen, random) with { Policy = policy ?? ConflictPolicy.Siblings };
        var sloppy = random.Next(4) == 0;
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
            LosesDisks = random.Next(2) == 0,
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
            Network = scenario switch
            {
                EventualScenario.Crowd => new LinkFaults { LateShare = 0.3, LongDelay = TimeSpan.FromSeconds(2) },
                EventualScenario.Forgetting => new LinkFaults
                {
                    LateShare = 0.2,
                    LossShare = 0.15,
                    LongDelay = TimeSpan.FromSeconds(4),
                },
                _ => LinkFaults.Good,
            },
            Cuts = false,
            Crashes = false,
            LosesDisks = scenario is EventualScenario.LostWitness or EventualScenario.LostCoordinator,
            Moves = scenario == EventualScenario.CutOffMove,
            Rounds = scenario == EventualScenario.Forgetting || random.Next(2) == 0,
            WallOffset = TimeSpan.Zero,
            Keys = 1 + random.Next(2),
            LongestPause = TimeSpan.FromMilliseconds(60),
            Patience = TimeSpan.FromSeconds(scenario == EventualScenario.Forgetting ? 1 : 4),
            InformedShare = scenario == EventualScenario.Forgetting ? 0.8 : 0.15,
            DeleteShare = scenario == EventualScenario.Forgetting ? 0.7 : 1.0 / 3,
            CareInterval = TimeSpan.FromSeconds(scenario == EventualScenario.Forgetting ? 0.5 : 4),
        };
}
