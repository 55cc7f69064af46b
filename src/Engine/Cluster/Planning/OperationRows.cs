using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Planning;

/// <summary>How operations are written into the catalog, and read from it. Pure.</summary>
internal static class OperationRows
{
    /// <summary>Moves that an ended operation still shows.</summary>
    private const int MaxMovesShown = 100;

    /// <summary>
    /// Ranges that begin to move at once, since all are written together. The operation goes on with the others when
    /// these have arrived.
    /// </summary>
    public const int MaxRanges = 2000;

    /// <summary>
    /// The rows with which an operation begins. It takes over the ranges of those that run. These end, but for the ones
    /// that empty a node or follow rules. Where only the order of a range's nodes changes, its leader follows it
    /// without a move.
    /// </summary>
    /// <param name="snapshot">What is.</param>
    /// <param name="nodes">The nodes as they will be.</param>
    /// <param name="plan">What should be.</param>
    /// <param name="operation">
    /// The operation, new or <see cref="FindUnfinished"/>; it is written when a range moves, or somebody asked for it.
    /// </param>
    public static IEnumerable<MetaChange> Begin(
        CatalogSnapshot snapshot,
        IReadOnlyList<NodeRow> nodes,
        PlacementPlan plan,
        OperationRow operation
    )
    {
        // The plan cannot name the ranges of a keyspace that is being made: the balancer looks again when it is there.
        var basis = snapshot.KeyspaceRows.Any(row => row.State == KeyspaceState.Creating)
            ? ""
            : PlacementPlanner.BasisOf(nodes, snapshot.Lost);
        var balancer = new BalancerRow(basis, snapshot.Balancer?.IsOff ?? false)
        {
            Lost = [.. snapshot.Lost],
            IsPartial = plan.Ranges.Count > MaxRanges,
        };
        yield return MetaChange.Put(MetaRows.BalancerKey, balancer);
        var others = snapshot.Operations.Where(running =>
            running is { State: OperationState.Running, FollowsRules: false } && running.Id != operation.Id
        );
        foreach (var running in others.Where(running => !(running.Empties && StillEmpties(nodes, running))))
            yield return End(snapshot, running, OperationState.Cancelled, operation.StartedAt);
        foreach (var old in OperationRow.ForgetOld(snapshot))
            yield return old;
        var ranges = plan.Ranges.Take(MaxRanges).ToList();
        if (
            operation.Kind is not (OperationKind.Rebalance or OperationKind.Repair or OperationKind.Replication)
            || ranges.Exists(planned => planned.Moves)
        )
            yield return MetaChange.Put(MetaRows.OperationKey(operation.Id), operation);
        foreach (var keyspace in plan.Raised)
            yield return MetaChange.Put(
                MetaRows.KeyspaceKey(keyspace.Name),
                new KeyspaceRow(keyspace, KeyspaceState.Active)
            );
        foreach (var planned in ranges)
        {
            var owner = snapshot.FindMove(planned.Range.Id) is { IsReached: false } move
                ? snapshot.Operations.FirstOrDefault(other =>
                    other.Id == move.Operation && other.Covers(planned.Range.Keyspace)
                )
                : null;
            foreach (var row in RowsOf(snapshot, planned, (owner ?? operation).Id))
                yield return row;
        }
    }

    /// <summary>The rows that send a range to its target: its move, and the new order of its replicas.</summary>
    public static IEnumerable<MetaChange> RowsOf(CatalogSnapshot snapshot, PlannedRange planned, string operation)
    {
        if (planned.Moves || snapshot.FindMove(planned.Range.Id) is { IsReached: false })
            yield return MetaChange.Put(MetaRows.MoveKey(planned.Range.Id), MoveOf(snapshot, planned, operation));
        if (
            snapshot.FindKeyspace(planned.Range.Keyspace) is { Keyspace.Family: KeyspaceFamily.Strong }
            && WithOrder(planned.Range, planned.Target) is var ordered
            && ordered != planned.Range
        )
            yield return MetaChange.Put(MetaRows.RangeKey(ordered.Id), ordered);
    }

    /// <summary>
    /// The operation that runs and has not begun to move all ranges that it wants elsewhere: they were too many, or
    /// those of a keyspace that was being made could not be named. Null when there is none, and when the nodes have
    /// changed since it began: then another operation takes over.
    /// </summary>
    public static OperationRow? FindUnfinished(CatalogSnapshot snapshot) =>
        snapshot.Balancer is { } balancer
        && (
            balancer.Basis.Length == 0
            || (balancer.IsPartial && balancer.Basis == PlacementPlanner.BasisOf(snapshot.Nodes, snapshot.Lost))
        )
            ? snapshot.Operations.FirstOrDefault(operation =>
                operation is { State: OperationState.Running, Empties: false, FollowsRules: false }
            )
            : null;

    /// <summary>
    /// Whether an operation spreads the ranges by weight. While balancing is off, only those do that somebody asked
    /// for.
    /// </summary>
    public static bool Spreads(CatalogSnapshot snapshot, OperationRow operation) =>
        operation.Kind is OperationKind.Plan or OperationKind.Weight or OperationKind.Activate
        || snapshot.Balancer is not { IsOff: true };

    /// <summary>The row of an operation that has ended, with what its moves came to.</summary>
    public static MetaChange End(
        CatalogSnapshot snapshot,
        OperationRow operation,
        OperationState state,
        DateTimeOffset now
    )
    {
        var moves = MovesOf(snapshot, operation);
        return MetaChange.Put(
            MetaRows.OperationKey(operation.Id),
            operation with
            {
                State = state,
                EndedAt = now,
                Ranges = moves.Length,
                Moved = moves.Sum(move => move.Moved ?? 0),
                Forecast = moves.Sum(move => move.Bytes ?? 0),
                Moves =
                [
                    .. moves
                        .Take(MaxMovesShown)
                        .Select(move => move.State == OperationState.Running ? move with { State = state } : move),
                ],
            }
        );
    }

    /// <summary>
    /// Whether everything is where the operation wants it. A node that leaves for good is waited for until it is
    /// removed: whoever stops it then loses nothing.
    /// </summary>
    public static bool IsDone(CatalogSnapshot snapshot, OperationRow operation) =>
        operation.Kind switch
        {
            OperationKind.Decommission => snapshot.FindNode(operation.Node!) is null or { State: NodeState.Removed },
            OperationKind.Drain => !Holds(snapshot, operation.Node!),
            OperationKind.Recovery when (operation.GivenUp ?? []).Any(each => each.IsAwaited(snapshot)) => false,
            OperationKind.Failover
            or OperationKind.Recovery when snapshot.Failovers.Any(forced => forced.Id == operation.Id) =>
                snapshot.Successions.All(succession =>
                    succession.Failover != operation.Id
                    || snapshot.FindMove(succession.Successor) is not { IsReached: false }
                ),
            OperationKind.Recovery when operation.GivenUp is not null => true,
            OperationKind.Regions or OperationKind.Failover => RuleProgress.IsDone(snapshot, operation),
            _ => snapshot.Balancer is not { IsPartial: true }
                && snapshot.Moves.All(move => move.Operation != operation.Id || move.IsReached),
        };

    /// <summary>The ranges that must change before an operation can end.</summary>
    public static IEnumerable<RangeDescriptor> Awaited(CatalogSnapshot snapshot, OperationRow operation) =>
        snapshot
            .Moves.Where(move => !move.IsReached && BelongsTo(operation, move))
            .Select(move => snapshot.FindRange(move.Range))
            .OfType<RangeDescriptor>()
            .Concat(snapshot.Ranges.Where(range => operation.Empties && range.On(operation.Node!) is not null))
            .Concat(RuleProgress.FindUncut(snapshot).Where(range => operation.Covers(range.Keyspace)))
            .DistinctBy(range => range.Id);

    /// <summary>Whether a range counts on a node.</summary>
    public static bool Holds(CatalogSnapshot snapshot, string node) =>
        snapshot.Ranges.Any(range => (range.On(node) ?? range.ReaderOn(node)) is not null)
        || snapshot.Moves.Any(move => (move.Incoming ?? []).Any(replica => replica.Node == node));

    /// <summary>Whether an operation may need a split or a new replica of a range.</summary>
    public static bool WaitsFor(CatalogSnapshot snapshot, OperationRow operation, RangeId id) =>
        snapshot.FindRange(id) is { } range
        && (
            operation.Covers(range.Keyspace)
            || (operation.Empties && range.ReaderOn(operation.Node!) is not null)
            || (snapshot.FindMove(id) is { IsReached: false } move && BelongsTo(operation, move))
        );

    /// <summary>Whether an operation that runs still shows the move.</summary>
    public static bool IsShown(CatalogSnapshot snapshot, MoveRow move) =>
        snapshot.Operations.Any(operation => operation.State == OperationState.Running && BelongsTo(operation, move));

    /// <summary>An operation for people.</summary>
    /// <param name="snapshot">What is.</param>
    /// <param name="waitingFor">What keeps it from going on.</param>
    public static OperationView View(CatalogSnapshot snapshot, OperationRow operation, string? waitingFor)
    {
        var moves = MovesOf(snapshot, operation);
        var isOver = operation.EndedAt is not null;
        return new OperationView(
            operation.Id,
            operation.Kind,
            operation.Node,
            operation.State,
            operation.StartedAt,
            operation.EndedAt,
            isOver ? operation.Ranges : moves.Length,
            moves,
            isOver ? operation.Forecast : moves.Sum(move => move.Bytes ?? 0),
            isOver ? operation.Moved : moves.Sum(move => move.Moved ?? 0),
            isOver ? null : waitingFor
        )
        {
            Warnings = operation.Warnings,
        };
    }

    /// <summary>
    /// The range with its replicas in the order of a target; those that the target does not name come last.
    /// </summary>
    public static RangeDescriptor WithOrder(RangeDescriptor range, IReadOnlyList<string> target)
    {
        var ordered = range.Replicas.OrderBy(replica => PlaceOf(target, replica.Node)).ToArray();
        if (ordered.AsSpan().SequenceEqual(range.Replicas))
            return range;

        // An operator's choice ends with its primary, and must not return if that node comes first again.
        return range with
        {
            Replicas = ordered,
            PinnedOn = ordered[0] == range.Replicas[0] ? range.PinnedOn : null,
        };
    }

    /// <summary>Behind all others where it is not among them.</summary>
    private static int PlaceOf(IReadOnlyList<string> names, string name)
    {
        for (var i = 0; i < names.Count; i++)
        {
            if (names[i] == name)
                return i;
        }

        return names.Count;
    }

    /// <summary>
    /// Whether an operation's node still is to be empty. One that is only drained now is never removed, so its removal
    /// has ended.
    /// </summary>
    private static bool StillEmpties(IReadOnlyList<NodeRow> nodes, OperationRow operation) =>
        nodes.Any(node =>
            node.Name == operation.Node
            && node.State == NodeState.Draining
            && (node.IsLeaving || operation.Kind != OperationKind.Decommission)
        );

    private static bool BelongsTo(OperationRow operation, MoveRow move) =>
        move.Operation == operation.Id
        || (
            operation.Empties
            && (move.Source ?? []).Contains(operation.Node, StringComparer.Ordinal)
            && !move.Target.Contains(operation.Node, StringComparer.Ordinal)
        );

    private static MoveView[] MovesOf(CatalogSnapshot snapshot, OperationRow operation) =>
        operation.Moves
        ?? [.. snapshot.Moves.Where(move => BelongsTo(operation, move)).OrderBy(move => move.Range.Value).Select(View)];

    private static MoveView View(MoveRow move)
    {
        var source = move.Source ?? [];
        string[] to = [.. move.Target.Except(source, StringComparer.Ordinal)];
        return new MoveView(
            move.Range.Value,
            [.. source.Except(move.Target, StringComparer.Ordinal)],
            to,
            move.Keys,
            move.Bytes * to.Length,
            move.Moved,
            move.IsReached ? OperationState.Done : OperationState.Running
        );
    }

    private static MoveRow MoveOf(CatalogSnapshot snapshot, PlannedRange planned, string operation)
    {
        var before = snapshot.FindMove(planned.Range.Id);
        return new MoveRow(planned.Range.Id, operation, [.. planned.Target])
        {
            Source = [.. planned.Range.Nodes],
            Keys = planned.Size.Keys,
            Bytes = planned.Size.Bytes,
            Incoming = before?.Incoming,
            Leaving = before?.Leaving,
        };
    }
}
