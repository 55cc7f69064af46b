using System.Diagnostics.Metrics;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Ring;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Moves;

/// <summary>
/// Places the ranges anew when nodes join, leave, are lost or get another weight, and after splits. Ends operations
/// whose ranges have arrived. One live node does it, the first by name. When it dies the next one goes on, since
/// everything it needs is in the catalog. Each change is one write that fails if the catalog has changed since it
/// was read, so two nodes that both believe that they are the balancer do no harm. The moves themselves are made by the
/// leaders of strong ranges, and by <see cref="PartitionMoves"/>.
/// </summary>
internal sealed class Balancer(
    INodes nodes,
    ICatalog catalog,
    RangeSizes sizes,
    PartitionMoves partitions,
    RuleMoves rules,
    Elections elections,
    BalancerOptions options,
    TimeProvider time,
    ILogger<Balancer> logger
) : IJob
{
    /// <summary>Rows of moves that are deleted at a time: a commit can have 10 000 writes.</summary>
    private const int MaxDeleted = 5000;

    /// <summary>Idle ranges that are led again at a time so that they move.</summary>
    private const int MaxWoken = 8;

    /// <summary>A step may plan while the next tick looks. Guards what both use.</summary>
    private readonly Lock _gate = new();
    private string _basis = "";
    private long _basisSince;
    private long _nextRange;
    private long _nextRangeSince;
    private long _lastWoken;
    private CatalogSnapshot? _counted;
    private bool _hasWrongNumber;
    private string? _told;

    public RunsOn RunsOn => RunsOn.FirstLiveNode;

    public TimeSpan Interval => TimeSpan.FromMilliseconds(500);

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot)
    {
        if (snapshot.Catalog.IsFresh)
            yield break;
        string[] lost = [.. snapshot.Members.Select(row => row.Name).Where(name => IsLost(snapshot, name))];
        if (!snapshot.Lost.SetEquals(lost))
        {
            yield return Step("lost nodes", stopping =>
                catalog.TryWriteAsync(snapshot, [BalancerRow.WithLost(snapshot, lost)], stopping)
            );
            yield break;
        }

        if (rules.IsDue(snapshot))
            yield return Step("rules", rules.GoOnAsync);
        if (PartitionMoves.IsDue(snapshot))
            yield return Step("partitions", partitions.GoOnAsync);
        // Those two may write, so these look at the catalog again.
        if (FindDone(snapshot).Any() || FindFinishedMoves(snapshot).Any())
            yield return Step("operations", stopping => EndAsync(catalog.Current!, stopping));
        else if (RemoveEmptyNodes(snapshot).Any())
            yield return Step("operations", stopping => catalog.UpdateAsync(RemoveEmptyNodes, stopping));
        else if (IsPlanDue(snapshot, out _))
            yield return Step("operations", BeginAsync);
        foreach (var range in FindIdle(snapshot))
            yield return JobStep.Demand(elections, new RangeId(_lastWoken = range), ElectionReason.Move);
    }

    private JobStep Step(string subject, Func<CancellationToken, Task> run) =>
        new(subject, run, why => BalancerLog.RoundFailed(logger, why));

    /// <summary>The row may be newer than what <see cref="NodeHealth"/> has heard of it.</summary>
    private bool IsLost(CatalogSnapshot snapshot, string node) =>
        snapshot.Lost.Contains(node) ? !nodes.IsUp(node) : nodes.Health[node].Liveness == Liveness.Lost;

    /// <summary>Without a reason, only the parts of split ranges are placed.</summary>
    private bool IsPlanDue(CatalogSnapshot snapshot, out OperationKind? reason)
    {
        lock (_gate)
            return (reason = FindReason(snapshot)) is not null || AreSplitsDue(snapshot);
    }

    /// <summary>
    /// Keyspaces that are being made are waited for: the plan could not name their ranges, and nobody would look at
    /// them again.
    /// </summary>
    private async Task BeginAsync(CancellationToken stopping)
    {
        var sizeOf = await sizes.AskAsync(stopping);
        var snapshot = await catalog.RefreshAsync(stopping);
        if (!IsPlanDue(snapshot, out var reason))
            return;
        var operation = OperationRows.FindUnfinished(snapshot)
            ?? new OperationRow(
                nodes.NewId().ToString("N"),
                reason ?? OperationKind.Rebalance,
                Node: null,
                time.GetUtcNow()
            );
        var plan = reason is null
            ? PlacementPlanner.PlanAfterSplits(snapshot, snapshot.Balancer!.SplitKeyspaces!, sizeOf)
            : PlacementPlanner.Plan(snapshot, snapshot.Nodes, OperationRows.Spreads(snapshot, operation), sizeOf);
        if (
            await catalog.TryWriteAsync(
                snapshot,
                OperationRows.Begin(snapshot, snapshot.Nodes, plan, operation),
                stopping
            ) && plan.Ranges.Any(planned => planned.Moves)
        )
            BalancerLog.Began(logger, operation.Kind, operation.Id, plan.Ranges.Count(planned => planned.Moves));
        TellWhoKeepsFewReplicas(snapshot);
    }

    /// <summary>Why ranges should be placed anew now; null when they should not.</summary>
    private OperationKind? FindReason(CatalogSnapshot snapshot)
    {
        var basis = PlacementPlanner.BasisOf(snapshot.Nodes, snapshot.Lost);
        if (basis != _basis)
            (_basis, _basisSince) = (basis, time.GetTimestamp());
        if (basis.Length == 0 || snapshot.KeyspaceRows.Any(row => row.State == KeyspaceState.Creating))
            return null;
        if (basis != snapshot.Balancer?.Basis)
            return time.GetElapsedTime(_basisSince) < options.BalanceAfter ? null
                : snapshot.Lost.Count > 0 ? OperationKind.Repair
                : OperationKind.Rebalance;
        if (snapshot.Balancer.IsPartial)
            return snapshot.Moves.Any(move => !move.IsReached) ? null : OperationKind.Rebalance;
        if (!ReferenceEquals(snapshot, _counted))
            (_counted, _hasWrongNumber) = (snapshot, PlacementPlanner.HasWrongNumber(snapshot));
        return _hasWrongNumber ? OperationKind.Replication : null;
    }

    /// <summary>
    /// Whether the parts of split ranges should go to their own nodes now. Nothing is urgent about it. So it waits
    /// until the splits pause, because a range that moves cannot be split; until no operation runs, which it would
    /// cancel; and until all nodes are up.
    /// </summary>
    private bool AreSplitsDue(CatalogSnapshot snapshot)
    {
        if (
            snapshot.Balancer is not { IsOff: false, IsPartial: false, SplitKeyspaces: [_, ..] }
            || snapshot.Balancer.Basis != _basis
        )
            return false;
        if (snapshot.Catalog.NextRangeId != _nextRange)
            (_nextRange, _nextRangeSince) = (snapshot.Catalog.NextRangeId, time.GetTimestamp());
        return time.GetElapsedTime(_nextRangeSince) >= options.BalanceAfter
            && !snapshot.Splits.Any()
            && snapshot.KeyspaceRows.All(row => row.State != KeyspaceState.Creating)
            && snapshot.Operations.All(operation => operation.State != OperationState.Running)
            && snapshot.Members.All(member => snapshot.Lost.Contains(member.Name) || nodes.IsUp(member.Name));
    }

    private void TellWhoKeepsFewReplicas(CatalogSnapshot snapshot)
    {
        if (
            string.Join(", ", PlacementPlanner.FindFewReplicas(snapshot)) is not { Length: > 0 } names
            || names == _told
        )
            return;
        _told = names;
        BalancerLog.FewReplicas(logger, names);
    }

    private static IEnumerable<OperationRow> FindDone(CatalogSnapshot snapshot) =>
        snapshot.Operations.Where(operation =>
            operation.State == OperationState.Running && OperationRows.IsDone(snapshot, operation)
        );

    /// <summary>They go one round after their operation, which ends with the sums of its moves.</summary>
    private static IEnumerable<RangeId> FindFinishedMoves(CatalogSnapshot snapshot) =>
        snapshot
            .Moves.Where(move =>
                move is { IsReached: true, Leaving: null or [] } && !OperationRows.IsShown(snapshot, move)
            )
            .Select(move => move.Range)
            .Concat(snapshot.DeletedMoves)
            .Take(MaxDeleted);

    private async Task EndAsync(CatalogSnapshot snapshot, CancellationToken stopping)
    {
        var done = FindDone(snapshot).ToList();
        List<MetaChange> changes =
        [
            .. done.Select(operation => OperationRows.End(snapshot, operation, OperationState.Done, time.GetUtcNow())),
            .. FindFinishedMoves(snapshot).Select(range => MetaChange.Delete(MetaRows.MoveKey(range))),
        ];
        if (changes.Count == 0 || !await catalog.TryWriteAsync(snapshot, changes, stopping))
            return;
        foreach (var view in done.Select(operation => OperationRows.View(snapshot, operation, waitingFor: null)))
        {
            BalancerLog.Ended(logger, view.Kind, view.Id, view.Ranges, view.MovedBytes, view.ForecastBytes);
            BalancerInstruments.Moved.Add(view.MovedBytes);
            BalancerInstruments.Forecast.Add(view.ForecastBytes);
        }
    }

    /// <summary>
    /// A live node says itself whether it has nothing left. One that is lost is removed as soon as no range counts on
    /// it.
    /// </summary>
    private static IEnumerable<MetaChange> RemoveEmptyNodes(CatalogSnapshot snapshot) =>
        snapshot
            .Nodes.Where(row =>
                row is { IsLeaving: true, State: NodeState.Draining }
                && (row.IsEmpty || snapshot.Lost.Contains(row.Name))
                && !OperationRows.Holds(snapshot, row.Name)
            )
            .Select(row => MetaChange.Put(MetaRows.NodeKey(row.Name), row with { State = NodeState.Removed }));

    /// <summary>
    /// Only a leader moves or splits a strong range, and deletes what it left; an idle range has none. Goes round, so
    /// that ranges that cannot be led do not keep the others waiting.
    /// </summary>
    private List<long> FindIdle(CatalogSnapshot snapshot) =>
        [
            .. snapshot
                .Moves.Where(move =>
                    (
                        !move.IsReached
                        || (move.Leaving ?? []).Any(replica =>
                            nodes.IsUp(replica.Node)
                            || snapshot.FindNode(replica.Node) is null or { State: NodeState.Removed }
                        )
                    )
                    && snapshot.FindRange(move.Range) is { } range
                    && snapshot.FindKeyspace(range.Keyspace) is { Keyspace.Family: KeyspaceFamily.Strong }
                )
                .Select(move => move.Range.Value)
                .Union(RuleProgress.FindUncut(snapshot).Select(range => range.Id.Value))
                .Union(snapshot.RangesWithSplitKeys.Select(range => range.Value))
                .OrderBy(range => range <= _lastWoken)
                .ThenBy(range => range)
                .Take(MaxWoken),
        ];
}

/// <param name="BalanceAfter">How long the nodes must stay as they are before ranges follow them.</param>
internal sealed record BalancerOptions(TimeSpan BalanceAfter);

/// <summary>What ranges that changed their nodes have moved.</summary>
internal static class BalancerInstruments
{
    public static readonly Counter<long> Moved = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.balancer.moved",
        "By",
        "Bytes that finished moves of ranges have sent to new replicas."
    );

    public static readonly Counter<long> Forecast = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.balancer.forecast",
        "By",
        "Bytes that the plans of finished moves of ranges had expected to send."
    );
}

/// <summary>Log messages of the balancer: event ids 2300–2399.</summary>
internal static partial class BalancerLog
{
    [LoggerMessage(2300, LogLevel.Information, "{Kind} {Operation} began: {Ranges} ranges change their nodes")]
    public static partial void Began(ILogger logger, OperationKind kind, string operation, int ranges);

    [LoggerMessage(
        2301,
        LogLevel.Information,
        "{Kind} {Operation} is done: {Ranges} ranges moved with {Moved} bytes; {Forecast} were expected"
    )]
    public static partial void Ended(
        ILogger logger,
        OperationKind kind,
        string operation,
        int ranges,
        long moved,
        long forecast
    );

    [LoggerMessage(
        2302,
        LogLevel.Warning,
        "the balancer could not go on; it tries again: {Reason} (if this repeats, start the nodes that are down)"
    )]
    public static partial void RoundFailed(ILogger logger, string reason);

    [LoggerMessage(
        2303,
        LogLevel.Warning,
        "keyspaces with fewer than 3 replicas: {Keyspaces}. "
            + "Raise replicationFactor with PATCH /v1/keyspaces/NAME if that was not wanted"
    )]
    public static partial void FewReplicas(ILogger logger, string keyspaces);
}
