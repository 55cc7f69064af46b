using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Transactions;

namespace GrainDb.Engine.Wiring;

/// <summary>
/// Lets tests watch or hold up the calls between a node's parts. Each tap gets a part, and may wrap it.
/// </summary>
internal sealed record NodeTaps
{
    public static readonly NodeTaps None = new();

    /// <summary>The leaderships, as the control plane begins and ends them.</summary>
    public Func<ILeaderHost, ILeaderHost> Leaders { get; init; } = static part => part;

    /// <summary>The catalog, as jobs change it.</summary>
    public Func<ICatalog, ICatalog> Catalog { get; init; } = static part => part;

    /// <summary>The ranges and decisions, as coordinators and recovery use them.</summary>
    public Func<CoordinatorContext, CoordinatorContext> Coordination { get; init; } = static part => part;

    /// <summary>The reports of leaders about unfinished transactions.</summary>
    public Func<ITransactionRecovery, ITransactionRecovery> Recovery { get; init; } = static part => part;

    /// <summary>The bounds of the log of hints.</summary>
    public Func<HintStoreOptions, HintStoreOptions> Hints { get; init; } = static part => part;

    /// <summary>The clock by which strong replicas and their leaders measure leases.</summary>
    public Func<TimeProvider, TimeProvider> ReplicaTime { get; init; } = static part => part;
}
