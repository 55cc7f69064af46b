using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Moves;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Topology;

/// <summary>
/// Operators' changes of the cluster. Each is one conditional write of the catalog: what the nodes should be, and
/// where the ranges should go for that. From then on the leaders and the <see cref="Balancer"/> carry it out, whatever
/// becomes of this node.
/// </summary>
internal sealed class ClusterTopology(
    INodeSettings node,
    MetaRequests meta,
    CatalogCache view,
    NodeStorage storage,
    INodes cluster,
    RangeSizes sizes,
    CopyRoom room,
    MajorityCheck majorities,
    TimeProvider time
) : IClusterTopology
{
    public bool IsRemoved =>
        view.Current?.FindNode(node.Name) is { State: NodeState.Removed } row
        && row.Incarnation == storage.Identity.Incarnation;

    public Task<OperationView> SetWeightAsync(string name, double weight, CancellationToken cancellationToken) =>
        ChangeAsync(OperationKind.Weight, name, row => row with { Weight = weight }, cancellationToken);

    public Task<OperationView> DrainAsync(string name, CancellationToken cancellationToken) =>
        ChangeAsync(
            OperationKind.Drain,
            name,
            row => row with { State = NodeState.Draining, IsLeaving = false },
            cancellationToken
        );

    public Task<OperationView> ActivateAsync(string name, CancellationToken cancellationToken) =>
        ChangeAsync(
            OperationKind.Activate,
            name,
            row => row with { State = NodeState.Active, IsLeaving = false },
            cancellationToken
        );

    public Task<OperationView> DecommissionAsync(string name, CancellationToken cancellationToken) =>
        ChangeAsync(
            OperationKind.Decommission,
            name,
            row => row with { State = NodeState.Draining, IsLeaving = true },
            cancellationToken
        );

    public async Task<OperationView> CommitPlanAsync(string plan, CancellationToken cancellationToken)
    {
        var sizeOf = await sizes.AskAsync(cancellationToken);
        return ViewNow(await meta.UpdateAsync(Decide, cancellationToken));

        MetaUpdate<OperationRow> Decide(CatalogSnapshot snapshot)
        {
            if (Find(snapshot, plan) is { } begun)
                return new(begun); // the same request again
            if (
                snapshot.Plans.FirstOrDefault(row => row.Id == plan) is not { } found
                || time.GetUtcNow() - found.MadeAt > RingPlans.KeptFor
            )
                throw Failed(
                    ErrorCode.PlanNotFound,
                    $"there is no plan '{plan}'; plans are kept for {RingPlans.KeptFor.TotalMinutes:0} minutes"
                );
            if (found.Request.Add.Count > 0)
                throw Failed(
                    ErrorCode.InvalidRequest,
                    $"the plan adds {found.Request.Add[0].Name}: start that node, and it takes its share by itself"
                );
            var nodes = RingPlans.Apply(snapshot, found.Request);
            var placement = PlacementPlanner.Plan(snapshot, nodes, spreads: true, sizeOf);
            if (placement.Fingerprint() != found.Fingerprint)
                throw Failed(
                    ErrorCode.PlanOutdated,
                    "the cluster changed since the plan was made: it would move other ranges now"
                );
            Check(snapshot, found.Request.Remove, placement);
            var operation = new OperationRow(plan, OperationKind.Plan, Node: null, time.GetUtcNow());
            var update = Begin(snapshot, nodes, placement, operation);
            return update with { Rows = update.Rows!.Append(MetaChange.Delete(MetaRows.PlanKey(plan))) };
        }
    }

    public async Task<KeyspacePlan> PlanKeyspaceAsync(
        string keyspace,
        KeyspacePatch patch,
        CancellationToken cancellationToken
    )
    {
        var sizeOf = await sizes.AskAsync(cancellationToken);
        return KeyspacePlans.Of(
            await meta.RefreshAsync(cancellationToken),
            keyspace,
            patch,
            sizeOf,
            sizes.ForecastSeconds,
            cluster.IsUp
        );
    }

    public async Task<IReadOnlyList<OperationView>> GetOperationsAsync(CancellationToken cancellationToken)
    {
        var snapshot = await meta.RefreshAsync(cancellationToken);
        var refused = await FindRefusedAsync(snapshot, cancellationToken);
        return await Task.WhenAll(
            snapshot
                .Operations.OrderByDescending(operation => operation.StartedAt)
                .Select(operation => ViewAsync(snapshot, operation, refused, cancellationToken))
        );
    }

    public async Task<OperationView?> GetOperationAsync(string id, CancellationToken cancellationToken)
    {
        var snapshot = await meta.RefreshAsync(cancellationToken);
        return Find(snapshot, id) is { } found
            ? await ViewAsync(snapshot, found, await FindRefusedAsync(snapshot, cancellationToken), cancellationToken)
            : null;
    }

    /// <summary>
    /// Ranges that have not arrived stay where they are, unless another node that leaves or is lost holds them. A node
    /// that the operation was to empty takes ranges again.
    /// </summary>
    public async Task<OperationView?> CancelAsync(string id, CancellationToken cancellationToken)
    {
        var sizeOf = await sizes.AskAsync(cancellationToken);
        return await meta.UpdateAsync(Decide, cancellationToken) is { } ended ? ViewNow(ended) : null;

        MetaUpdate<OperationRow?> Decide(CatalogSnapshot snapshot)
        {
            var found = Find(snapshot, id);
            if (found is not { State: OperationState.Running })
                return new(found);
            if (found.FollowsRules)
                throw Failed(
                    ErrorCode.InvalidRequest,
                    $"operation {id} carries out the regions of keyspaces and cannot be cancelled; "
                        + "change the regions back instead"
                );
            bool StaysNow(NodeRow row) => found.Empties && row.Name == found.Node && row.State == NodeState.Draining;
            var nodes = snapshot
                .Nodes.Select(row => StaysNow(row) ? row with { State = NodeState.Active, IsLeaving = false } : row)
                .ToList();
            var rest = new OperationRow(NewId(), OperationKind.Repair, Node: null, time.GetUtcNow());
            var update = Begin(snapshot, nodes, PlacementPlanner.Plan(snapshot, nodes, spreads: false, sizeOf), rest);
            var cancelled = found with { State = OperationState.Cancelled, EndedAt = rest.StartedAt };
            return new(cancelled, update.Rows) { Catalog = update.Catalog };
        }
    }

    public async Task<bool> IsBalancingAsync(CancellationToken cancellationToken) =>
        (await meta.RefreshAsync(cancellationToken)).Balancer is not { IsOff: true };

    public Task SetBalancingAsync(bool isOn, CancellationToken cancellationToken) =>
        meta.UpdateAsync(
            snapshot =>
            {
                var balancer = snapshot.Balancer ?? new BalancerRow("", IsOff: false);

                // Without a basis the ranges are placed anew: what was left undone meanwhile is caught up with.
                var changed = balancer with { IsOff = !isOn, Basis = isOn ? "" : balancer.Basis };
                return balancer.IsOff == isOn ? [MetaChange.Put(MetaRows.BalancerKey, changed)] : [];
            },
            cancellationToken
        );

    private async Task<OperationView> ChangeAsync(
        OperationKind kind,
        string name,
        Func<NodeRow, NodeRow> change,
        CancellationToken cancellationToken
    )
    {
        var operation = new OperationRow(NewId(), kind, name, time.GetUtcNow());
        var sizeOf = await sizes.AskAsync(cancellationToken);
        return ViewNow(await meta.UpdateAsync(Decide, cancellationToken));

        MetaUpdate<OperationRow> Decide(CatalogSnapshot snapshot)
        {
            if (Find(snapshot, operation.Id) is { } begun)
                return new(begun);
            if (snapshot.FindNode(name) is not { State: not NodeState.Removed } row)
                throw Failed(ErrorCode.NodeNotFound, $"there is no node '{name}'");
            var nodes = snapshot.Nodes.Select(each => each == row ? change(row) : each).ToList();
            var placement = PlacementPlanner.Plan(snapshot, nodes, OperationRows.Spreads(snapshot, operation), sizeOf);
            if (operation.Empties)
                Check(snapshot, [name], placement);
            return Begin(snapshot, nodes, placement, operation);
        }
    }

    private string NewId() => cluster.NewId().ToString("N");

    private static OperationRow? Find(CatalogSnapshot snapshot, string id) =>
        snapshot.Operations.FirstOrDefault(operation => operation.Id == id);

    private static MetaUpdate<OperationRow> Begin(
        CatalogSnapshot snapshot,
        IReadOnlyList<NodeRow> nodes,
        PlacementPlan placement,
        OperationRow operation
    )
    {
        var changed = nodes
            .Where(row => snapshot.FindNode(row.Name) != row)
            .Select(row => MetaChange.Put(MetaRows.NodeKey(row.Name), row));
        return new(operation, OperationRows.Begin(snapshot, nodes, placement, operation).Concat(changed))
        {
            Catalog = snapshot.Catalog with { RingVersion = snapshot.Catalog.RingVersion + 1 },
        };
    }

    /// <summary>
    /// Shows an operation that has just been written. The write has tried to refresh the view. If that has failed, the
    /// request has still succeeded, and the view is older than the operation.
    /// </summary>
    private OperationView ViewNow(OperationRow written)
    {
        var now = view.Current!;
        return View(now, Find(now, written.Id) is { } row && !IsOlder(row) ? row : written);

        bool IsOlder(OperationRow row) => row.EndedAt is null && written.EndedAt is not null;
    }

    /// <exception cref="GrainDbException">
    /// A node that is to be empty would have to keep a range, because there are too few others.
    /// </exception>
    private static void Check(CatalogSnapshot snapshot, IReadOnlyCollection<string> emptied, PlacementPlan placement)
    {
        if (RingPlans.WhyNotEmptied(snapshot, emptied, placement) is { } why)
            throw Failed(ErrorCode.WouldLoseReplicas, why);
    }

    private async Task<ILookup<RangeId, string>?> FindRefusedAsync(
        CatalogSnapshot snapshot,
        CancellationToken cancellationToken
    ) =>
        snapshot.Operations.Any(operation => operation.State == OperationState.Running)
            ? await room.FindRefusedAsync(cancellationToken)
            : null;

    /// <summary>The view with what only the nodes can tell: whether the operation waits for a majority.</summary>
    private async Task<OperationView> ViewAsync(
        CatalogSnapshot snapshot,
        OperationRow operation,
        ILookup<RangeId, string>? refused,
        CancellationToken cancellationToken
    )
    {
        var awaited = operation.State == OperationState.Running ? OperationRows.Awaited(snapshot, operation) : [];

        // A successor has no voter until it is filled. Its node knows better why it is not.
        awaited = awaited.Where(range =>
            refused?.Contains(range.Id) != true || snapshot.Successions.All(row => row.Successor != range.Id)
        );
        return await majorities.FindLossAsync(snapshot, awaited, cancellationToken) is var (_, loss)
            ? OperationRows.View(snapshot, operation, loss)
            : View(snapshot, operation, refused);
    }

    /// <param name="snapshot">What is.</param>
    /// <param name="refused">Why ranges wait for room; null if the nodes were not asked.</param>
    private OperationView View(
        CatalogSnapshot snapshot,
        OperationRow operation,
        ILookup<RangeId, string>? refused = null
    )
    {
        var noRoom = refused?.FirstOrDefault(range => OperationRows.WaitsFor(snapshot, operation, range.Key))?.First();
        var waitingFor = operation.EndedAt is null ? WhatFor(snapshot, operation) ?? noRoom : null;
        var shown = OperationRows.View(snapshot, operation, waitingFor);
        return shown is { State: OperationState.Running, WaitingFor: null }
            ? shown with
            {
                SecondsLeft = sizes.ForecastSeconds(
                    shown.Moves.Where(move => move.State == OperationState.Running).Select(move => move.Bytes)
                ),
            }
            : shown;
    }

    private string? WhatFor(CatalogSnapshot snapshot, OperationRow operation)
    {
        if (operation.FollowsRules && RuleProgress.FindDown(snapshot, operation, cluster.IsUp) is [_, ..] needed)
            return $"{string.Join(", ", needed)}: down; the rules need nodes there";
        if ((operation.GivenUp ?? []).FirstOrDefault(each => each.IsAwaited(snapshot)) is { } damaged)
            return $"{damaged.Replica.Node}: has yet to give up the damaged files of partition {damaged.Partition}";
        if (
            OperationRows
                .Awaited(snapshot, operation)
                .FirstOrDefault(range =>
                    snapshot.FindKeyspace(range.Keyspace) is { Keyspace.Family: KeyspaceFamily.Eventual }
                    && !PartitionCopies.HasEnoughLeft(snapshot, range)
                ) is
            { } partition
        )
            return $"{string.Join(", ", partition.Nodes.Where(snapshot.IsGone))}: lost, and may have the only "
                + $"copies of writes to partition {partition.Id} of keyspace '{partition.Keyspace}'. "
                + "Start those nodes; with empty data directories if theirs are gone";
        var moves = snapshot.Moves.Where(move => !move.IsReached).ToList();
        var down = moves
            .SelectMany(move => move.Target)
            .Distinct(StringComparer.Ordinal)
            .Where(name => !cluster.IsUp(name))
            .Order(StringComparer.Ordinal)
            .ToList();
        var minutes = node.DeadNodeTimeout.TotalMinutes;
        if (down.Count > 0)
            return $"{string.Join(", ", down)}: down; after {minutes:0} minutes the ranges go elsewhere";
        if (operation.Kind != OperationKind.Decommission || moves.Count > 0)
            return null;
        return !cluster.IsUp(operation.Node!)
            ? $"{operation.Node}: down; after {minutes:0} minutes it is removed all the same"
            : $"{operation.Node} deletes its replicas and delivers the hints that it keeps for others";
    }

    private static GrainDbException Failed(ErrorCode code, string detail) => new(Failure.NotApplied(code, detail));
}
