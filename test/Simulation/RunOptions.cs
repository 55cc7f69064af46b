using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation;

/// <summary>What is wanted of runs, beside their seeds.</summary>
internal sealed record RunOptions
{
    public static readonly RunOptions Any = new();

    /// <summary>The scenario that is wanted; null for any.</summary>
    public Scenario? Scenario { get; init; }

    /// <summary>Whether clients work in transactions; null for in some runs.</summary>
    public bool? Transactions { get; init; }

    /// <summary>Whether ranges are split; null for in some runs. Not in runs that follow a scenario.</summary>
    public bool? Splits { get; init; }

    /// <summary>
    /// Whether nodes join and are drained; null for in some runs. Not in runs that follow a scenario.
    /// </summary>
    public bool? Moves { get; init; }

    /// <summary>
    /// Whether the nodes are in three regions. Such runs follow no scenario, and no node joins or is drained.
    /// </summary>
    public bool Regions { get; init; }

    /// <summary>Whether nodes get tiny memory; null for in some runs. Not in runs that follow a scenario.</summary>
    public bool? TinyMemory { get; init; }

    /// <summary>Whether bounds are tiny; null for in some runs.</summary>
    public bool? TinyBounds { get; init; }

    /// <summary>Whether nodes move versions to tiny runs; null for in some runs that follow no scenario.</summary>
    public bool? OnDisk { get; init; }

    /// <summary>Whether disks refuse renames and deletes; null for in some runs that follow no scenario.</summary>
    public bool? Windows { get; init; }

    /// <summary>Whether volumes go away and come back; null for in some runs that follow no scenario.</summary>
    public bool? Volumes { get; init; }

    /// <summary>Whether nodes end roles at random; null for in some runs that follow no scenario.</summary>
    public bool? Deactivations { get; init; }

    /// <summary>Whether a director interferes; null for in half of the runs that follow no scenario.</summary>
    public bool? Interference { get; init; }

    /// <summary>Whether a client reads histories of keys; null for in some runs.</summary>
    public bool? Histories { get; init; }

    /// <summary>Whether a client writes keys that expire, and a feed follows them; null for in some runs.</summary>
    public bool? Expiries { get; init; }

    /// <summary>
    /// The same without tiny bounds, tiny memory, data on disk, Windows, absent volumes, histories and expiries, unless
    /// they were asked for. A director interferes. For a seed that is known to show something else.
    /// </summary>
    public RunOptions Plain() =>
        this with
        {
            Interference = Interference ?? true,
            TinyBounds = TinyBounds ?? false,
            Histories = Histories ?? false,
            OnDisk = OnDisk ?? false,
            Windows = Windows ?? false,
            Volumes = Volumes ?? false,
            Deactivations = Deactivations ?? false,
            Expiries = Expiries ?? false,
            TinyMemory = TinyMemory ?? false,
        };

    /// <summary>Whether nodes get tiny memory budgets in a run.</summary>
    public bool WantsTinyMemory(Random random) => TinyMemory ?? random.Next(5) == 0;

    /// <summary>Whether nodes join and are drained in a run.</summary>
    public bool WantsMoves(Random random) => Moves ?? random.Next(3) == 0;

    /// <summary>Whether ranges are split in a run.</summary>
    public bool WantsSplits(Random random) => Splits ?? random.Next(3) == 0;

    /// <summary>Whether a run has transactions.</summary>
    public bool WantsTransactions(Random random) => Transactions ?? random.Next(3) == 0;
}
