using System.Text.Json.Serialization;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// Where a range should be, while it is not there, or while replicas that it left are still to be deleted. The leader
/// of a strong range reads it and changes the voters; for an eventual partition the balancer does both steps. So
/// whoever dies, another node goes on from this row.
/// </summary>
/// <param name="Operation">The operation that the move belongs to.</param>
/// <param name="Target">The nodes that should hold it, preferred leader first.</param>
internal sealed record MoveRow(RangeId Range, string Operation, string[] Target)
{
    /// <summary>The nodes that held it when the operation began.</summary>
    public string[]? Source { get; init; }

    /// <summary>Keys when the operation began; null when they were not known.</summary>
    public long? Keys { get; init; }

    /// <summary>Bytes of one replica when the operation began; null when they were not known.</summary>
    public long? Bytes { get; init; }

    /// <summary>
    /// Of an eventual partition while it moves: the replicas that it will have. Every level is then met both in them
    /// and in those before (<see cref="Interfaces.Eventual.PartitionConfiguration"/>).
    /// </summary>
    public ReplicaDescriptor[]? Incoming { get; init; }

    /// <summary>Replicas that take no part any more and are still to be deleted.</summary>
    public ReplicaDescriptor[]? Leaving { get; init; }

    /// <summary>Bytes that were sent to the new replicas, once the range is where it should be.</summary>
    public long? Moved { get; init; }

    /// <summary>Whether the range is where it should be.</summary>
    public bool IsReached { get; init; }
}

/// <summary>An operation: why ranges move, and, once it has ended, what they did.</summary>
/// <param name="Kind">Why.</param>
/// <param name="Node">The node that it is about; null when it is about none.</param>
/// <param name="StartedAt">When it began.</param>
internal sealed record OperationRow(string Id, OperationKind Kind, string? Node, DateTimeOffset StartedAt)
{
    /// <summary>
    /// Operations that have ended and are still shown. As many splits are shown besides, so that they do not push the
    /// others out.
    /// </summary>
    private const int MaxEnded = 20;

    public OperationState State { get; init; }

    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>Ranges that it moved, once it has ended.</summary>
    public int Ranges { get; init; }

    /// <summary>Bytes that were sent, once it has ended.</summary>
    public long Moved { get; init; }

    /// <summary>Bytes that were expected, once it has ended.</summary>
    public long Forecast { get; init; }

    /// <summary>
    /// The first of its moves as they ended; null while it runs, when <see cref="MoveRow"/> has them.
    /// </summary>
    public MoveView[]? Moves { get; init; }

    /// <summary>What a forced failover or a recovery leaves undone; null for other operations.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string[]? Warnings { get; init; }

    /// <summary>
    /// The damaged eventual replicas that a recovery lets go on without what they cannot read; null if it has none. The
    /// node of each takes it off this list when it has done so.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public GivenUpReplica[]? GivenUp { get; init; }

    /// <summary>Whether it is done when its node is empty, whichever operation moves the ranges.</summary>
    public bool Empties => Kind is OperationKind.Drain or OperationKind.Decommission;

    /// <summary>The keyspace whose rules it carries out; null for all.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Keyspace { get; init; }

    /// <summary>
    /// Whether it is done when the ranges are where their rules say, whichever operation moves them. No other operation
    /// ends it.
    /// </summary>
    public bool FollowsRules => Kind is OperationKind.Regions or OperationKind.Failover or OperationKind.Recovery;

    /// <summary>
    /// The id of the operation that carries out the regions which a keyspace got with its present generation.
    /// </summary>
    public static string IdOfRegions(KeyspaceDescriptor keyspace) =>
        FormattableString.Invariant($"regions-{keyspace.Name}-{keyspace.Generation}");

    /// <summary>Whether it runs and carries out the rules of a keyspace.</summary>
    public bool Covers(string keyspace) =>
        FollowsRules && State == OperationState.Running && (Keyspace is null || Keyspace == keyspace);

    /// <summary>Deletes the rows of the oldest operations that have ended.</summary>
    public static IEnumerable<MetaChange> ForgetOld(CatalogSnapshot snapshot) =>
        snapshot
            .Operations.Where(old => old.EndedAt is not null)
            .GroupBy(old => old.Kind == OperationKind.Split)
            .SelectMany(ended => ended.OrderByDescending(old => old.EndedAt).Skip(MaxEnded))
            .Select(old => MetaChange.Delete(MetaRows.OperationKey(old.Id)));
}

/// <summary>What the balancer remembers.</summary>
/// <param name="Basis">
/// The nodes for which the ranges were placed last, see <c>PlacementPlanner.BasisOf</c>.
/// </param>
/// <param name="IsOff">Whether ranges stay where they are unless a node leaves or is lost.</param>
internal sealed record BalancerRow(string Basis, bool IsOff)
{
    /// <summary>
    /// Nodes that are down for so long that their replicas are made anew elsewhere. They count as lost until they are
    /// up again, whichever node is the balancer.
    /// </summary>
    public string[]? Lost { get; init; }

    /// <summary>Whether more ranges should move than one operation takes: another one follows.</summary>
    public bool IsPartial { get; init; }

    /// <summary>
    /// Keyspaces whose ranges were split since they were placed. Both parts of a range begin on the same nodes.
    /// </summary>
    public string[]? SplitKeyspaces { get; init; }

    /// <summary>The change after which exactly these nodes count as lost.</summary>
    public static MetaChange WithLost(CatalogSnapshot snapshot, string[] lost) =>
        MetaChange.Put(
            MetaRows.BalancerKey,
            (snapshot.Balancer ?? new BalancerRow("", IsOff: false)) with
            {
                Lost = lost,
            }
        );
}

/// <summary>A plan that can be carried out.</summary>
/// <param name="MadeAt">When it was made.</param>
/// <param name="Request">What it changes.</param>
/// <param name="Fingerprint">Of everything that it moves: a plan is carried out exactly, or not at all.</param>
internal sealed record PlanRow(string Id, DateTimeOffset MadeAt, RingPlanRequest Request, string Fingerprint);
