namespace GrainDb.Interfaces.Nodes;

/// <summary>Why ranges change their nodes.</summary>
public enum OperationKind : byte
{
    /// <summary>Nodes joined or came back, or ranges were split: each node gets its share by weight.</summary>
    Rebalance,

    /// <summary>A node got another weight.</summary>
    Weight,

    /// <summary>A node gives its ranges away and stays up.</summary>
    Drain,

    /// <summary>A node that gave its ranges away takes its share again.</summary>
    Activate,

    /// <summary>A node leaves the cluster for good.</summary>
    Decommission,

    /// <summary>A node is dead for longer than its ranges may lack a replica.</summary>
    Repair,

    /// <summary>A plan of the ring is carried out.</summary>
    Plan,

    /// <summary>A keyspace gets another number of replicas.</summary>
    Replication,

    /// <summary>A range was split. The operation is shown when that is done.</summary>
    Split,

    /// <summary>Ranges go to the regions that the rules of their keyspaces name.</summary>
    Regions,

    /// <summary>Another region becomes the home of what was at home in a region.</summary>
    Failover,

    /// <summary>Ranges that have lost their majority get successors.</summary>
    Recovery,
}

/// <summary>How far an operation, or one of its moves, has come.</summary>
public enum OperationState : byte
{
    /// <summary>It is being carried out.</summary>
    Running,

    /// <summary>Everything is where it should be.</summary>
    Done,

    /// <summary>Somebody cancelled it, or a later operation took its place: what was moved stays where it is.</summary>
    Cancelled,
}

/// <summary>One range that changes its nodes.</summary>
/// <param name="Range">The range.</param>
/// <param name="From">Nodes that give it up.</param>
/// <param name="To">Nodes that get it.</param>
/// <param name="Keys">Keys when the operation began; null when they were not known.</param>
/// <param name="Bytes">
/// Bytes that were expected to move, for all of <paramref name="To"/> together; null when they were not known.
/// </param>
/// <param name="Moved">Bytes that were sent; null while it runs.</param>
/// <param name="State">How far it has come.</param>
public sealed record MoveView(
    long Range,
    IReadOnlyList<string> From,
    IReadOnlyList<string> To,
    long? Keys,
    long? Bytes,
    long? Moved,
    OperationState State
);

/// <summary>Ranges that change their nodes, as one piece of work. It goes on whichever node dies.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Kind">Why.</param>
/// <param name="Node">The node that it is about; null when it is about none.</param>
/// <param name="State">How far it has come.</param>
/// <param name="StartedAt">When it began.</param>
/// <param name="EndedAt">When it ended; null while it runs.</param>
/// <param name="Ranges">How many ranges change their nodes.</param>
/// <param name="Moves">The ranges, by id; of an operation that has ended the first 100.</param>
/// <param name="ForecastBytes">Bytes that were expected to move, as far as they were known.</param>
/// <param name="MovedBytes">Bytes that were sent, of the moves that are done.</param>
/// <param name="WaitingFor">What keeps it from going on; null when nothing does.</param>
public sealed record OperationView(
    string Id,
    OperationKind Kind,
    string? Node,
    OperationState State,
    DateTimeOffset StartedAt,
    DateTimeOffset? EndedAt,
    int Ranges,
    IReadOnlyList<MoveView> Moves,
    long ForecastBytes,
    long MovedBytes,
    string? WaitingFor
)
{
    /// <summary>
    /// About how long the moves that are not done still take, if clients do not slow them down; null when it has ended,
    /// or waits for something.
    /// </summary>
    public double? SecondsLeft { get; init; }

    /// <summary>What a forced failover leaves undone; null for other operations.</summary>
    [System.Text.Json.Serialization.JsonIgnore(
        Condition = System.Text.Json.Serialization.JsonIgnoreCondition.WhenWritingNull
    )]
    public IReadOnlyList<string>? Warnings { get; init; }

    /// <summary>The id of the operation that shows the split from which a range came.</summary>
    public static string IdOfSplit(Ranges.RangeId newRange) => $"split-{newRange}";
}

/// <summary>Changes which nodes hold the ranges. Failures are <see cref="Errors.GrainDbException"/>.</summary>
public interface IClusterTopology
{
    /// <summary>Whether this node was removed from the cluster: its process can be stopped.</summary>
    bool IsRemoved { get; }

    /// <summary>Gives a node another weight: its share of ranges and leaders follows.</summary>
    Task<OperationView> SetWeightAsync(string node, double weight, CancellationToken cancellationToken);

    /// <summary>Moves everything away from a node, which stays up.</summary>
    /// <exception cref="Errors.GrainDbException">
    /// <c>WouldLoseReplicas</c>: too few other nodes could hold its ranges.
    /// </exception>
    Task<OperationView> DrainAsync(string node, CancellationToken cancellationToken);

    /// <summary>Lets a node that was drained, or is being drained, take its share again.</summary>
    Task<OperationView> ActivateAsync(string node, CancellationToken cancellationToken);

    /// <summary>
    /// Drains a node and removes it from the cluster: its process can then be stopped for good, and its name is free.
    /// </summary>
    /// <exception cref="Errors.GrainDbException">
    /// <c>WouldLoseReplicas</c>: too few other nodes could hold its ranges.
    /// </exception>
    Task<OperationView> DecommissionAsync(string node, CancellationToken cancellationToken);

    /// <summary>Carries out a plan that was made in the last hour.</summary>
    /// <exception cref="Errors.GrainDbException">
    /// <c>PlanNotFound</c>; <c>PlanOutdated</c>: the cluster changed since it was made.
    /// </exception>
    Task<OperationView> CommitPlanAsync(string plan, CancellationToken cancellationToken);

    /// <summary>
    /// Tells what a change of a keyspace's regions would move and cost. Changes nothing, and fails where the change
    /// would.
    /// </summary>
    Task<Keyspaces.KeyspacePlan> PlanKeyspaceAsync(
        string keyspace,
        Keyspaces.KeyspacePatch patch,
        CancellationToken cancellationToken
    );

    /// <summary>Operations, the newest first: those that run, and the last that ended.</summary>
    Task<IReadOnlyList<OperationView>> GetOperationsAsync(CancellationToken cancellationToken);

    /// <summary>One operation; null when there is none, or it ended long ago.</summary>
    Task<OperationView?> GetOperationAsync(string id, CancellationToken cancellationToken);

    /// <summary>
    /// Stops an operation. Ranges that have moved stay where they are, and so do the others, but for those on nodes
    /// that leave or are lost.
    /// </summary>
    /// <returns>The operation as it is then; null when there is none.</returns>
    Task<OperationView?> CancelAsync(string id, CancellationToken cancellationToken);

    /// <summary>Whether ranges are spread by weight by themselves.</summary>
    Task<bool> IsBalancingAsync(CancellationToken cancellationToken);

    /// <summary>Turns that on or off, for good. Drains and repairs go on.</summary>
    Task SetBalancingAsync(bool isOn, CancellationToken cancellationToken);
}
