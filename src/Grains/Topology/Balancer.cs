using System.Diagnostics.Metrics;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Planning;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Ring;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Topology;

/// <summary>
/// Places the ranges anew when nodes join, leave, are lost or get another weight, and after splits. Ends operations
/// whose ranges have arrived. One live node does it, the first by name. When it dies the next one goes on, since
/// everything it needs is in the catalog. Each change is one write that fails if the catalog has changed since it
/// was read, so two nodes that both believe that they are the balancer do no harm. The moves themselves are made by the
/// leaders of strong ranges, and by <see cref="PartitionMoves"/>.
/// </summary>
internal sealed class Balancer(
    NodeOptions node,
    MetaCache meta,
    LiveNodes live,
    HealthMonitor health,
    RangeSizes sizes,
    PartitionMoves partitions,
    RuleMoves rules,
    StrayReplicas strays,
    IGrainFactory grains,
    TimeProvider time,
    ILogger<Balancer> logger
) : BackgroundLoop(time, logger)
{
    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(500);

    /// <summary>Rows of moves that are deleted at a time: a commit can have 10 000 writes.</summary>
    private const int MaxDeleted = 5000;

    /// <summary>Idle ranges that are led again at a time so that they move.</summary>
    private const int MaxWoken = 8;

    private string _basis = "";
    private long _basisSince;
    private long _nextRange;
    private long _nextRangeSince;
    private long _lastWoken;
    private MetaSnapshot? _counted;
    private bool _hasWrongNumber;
    private string? _told;

    protected override TimeSpan Period => Round;

    protected override void LogFailure(Exception exception) => BalancerLog.RoundFailed(Logger, exception.Message);

    protected override async Task RoundAsync(CancellationToken stopping)
    {
        if (meta.Current is not { Catalog.IsFresh: false } snapshot)
            return;
        string[] members = [.. snapshot.Members.Select(row => row.Name)];
        health.Observe(new HealthInput.Members(members, snapshot.Lost));
        var gone = Array.FindAll(members, name => health.View[name].Liveness == Liveness.Lost);
        if (snapshot.MayMove)
            await strays.ReportAsync(snapshot, stopping);
        if (snapshot.FirstLive(live.IsUp, live.HasRemoteNodes) != node.Name)
            return;
        if (!snapshot.Lost.SetEquals(gone))
        {
            await meta.TryChangeAsync(
                snapshot,
                snapshot.Catalog,
                [
                    MetaChange.Put(
                        MetaRows.BalancerKey,
                        (snapshot.Balancer ?? new BalancerRow("", IsOff: false)) with
                        {
                            Lost = gone,
                        }
                    ),
                ],
                stopping
            );
            return;
        }

        if (!snapshot.MayMove)
            return;
        await rules.GoOnAsync(stopping);
        await partitions.GoOnAsync(stopping);
        if (!await TryEndAsync(meta.Current!, stopping) && !await TryRemoveNodeAsync(meta.Current!, stopping))
            await BeginAsync(stopping);
        WakeIdle(meta.Current!);
    }

    /// <summary>
    /// Keyspaces that are being made are waited for: the plan could not name their ranges, and nobody would look at
    /// them again.
    /// </summary>
    private async Task BeginAsync(CancellationToken stopping)
    {
        if (FindReason(meta.Current!) is null && !AreSplitsDue(meta.Current!))
            return;
        var sizeOf = await sizes.AskAsync(stopping);
        var snapshot = await meta.RefreshAsync(stopping);
        var reason = FindReason(snapshot);
        if (reason is null && !AreSplitsDue(snapshot))
            return;
        var operation = OperationRows.FindUnfinished(snapshot)
            ?? new OperationRow(
                Guid.NewGuid().ToString("N"),
                reason ?? OperationKind.Rebalance,
                Node: null,
                Time.GetUtcNow()
            );
        var plan = reason is null
            ? PlacementPlanner.PlanAfterSplits(snapshot, snapshot.Balancer!.SplitKeyspaces!, sizeOf)
            : PlacementPlanner.Plan(snapshot, snapshot.Nodes, OperationRows.Spreads(snapshot, operation), sizeOf);
        if (
            await meta.TryChangeAsync(
                snapshot,
                snapshot.Catalog,
                OperationRows.Begin(snapshot, snapshot.Nodes, plan, operation),
                stopping
            ) && plan.Ranges.Any(planned => planned.Moves)
        )
            BalancerLog.Began(Logger, operation.Kind, operation.Id, plan.Ranges.Count(planned => planned.Moves));
        TellWhoKeepsFewReplicas(snapshot);
    }

    /// <summary>Why ranges should be placed anew now; null when they should not.</summary>
    private OperationKind? FindReason(MetaSnapshot snapshot)
    {
        var basis = PlacementPlanner.BasisOf(snapshot.Nodes, snapshot.Lost);
        if (basis != _basis)
            (_basis, _basisSince) = (basis, Time.GetTimestamp());
        if (basis.Length == 0 || snapshot.KeyspaceRows.Any(row => row.State == KeyspaceState.Creating))
            return null;
        if (basis != snapshot.Balancer?.Basis)
            return Time.GetElapsedTime(_basisSince) < node.BalanceAfter ? null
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
    private bool AreSplitsDue(MetaSnapshot snapshot)
    {
        if (
            snapshot.Balancer is not { IsOff: false, IsPartial: false, SplitKeyspaces: [_, ..] }
            || snapshot.Balancer.Basis != _basis
        )
            return false;
        if (snapshot.Catalog.NextRangeId != _nextRange)
            (_nextRange, _nextRangeSince) = (snapshot.Catalog.NextRangeId, Time.GetTimestamp());
        return Time.GetElapsedTime(_nextRangeSince) >= node.BalanceAfter
            && !snapshot.Splits.Any()
            && snapshot.KeyspaceRows.All(row => row.State != KeyspaceState.Creating)
            && snapshot.Operations.All(operation => operation.State != OperationState.Running)
            && snapshot.Members.All(member =>
                snapshot.Lost.Contains(member.Name) || live.Find(member.Name) is not null
            );
    }

    private void TellWhoKeepsFewReplicas(MetaSnapshot snapshot)
    {
        if (
            string.Join(", ", PlacementPlanner.FindFewReplicas(snapshot)) is not { Length: > 0 } names
            || names == _told
        )
            return;
        _told = names;
        BalancerLog.FewReplicas(Logger, names);
    }

    private async Task<bool> TryEndAsync(MetaSnapshot snapshot, CancellationToken stopping)
    {
        var changes = new List<MetaChange>();
        var done = snapshot
            .Operations.Where(operation =>
                operation.State == OperationState.Running && OperationRows.IsDone(snapshot, operation)
            )
            .ToList();
        changes.AddRange(
            done.Select(operation => OperationRows.End(snapshot, operation, OperationState.Done, Time.GetUtcNow()))
        );

        // What ended operations left behind goes one round later, because an operation ends with the sums of its moves.
        changes.AddRange(
            snapshot
                .Moves.Where(move =>
                    move is { IsReached: true, Leaving: null or [] } && !OperationRows.IsShown(snapshot, move)
                )
                .Select(move => move.Range)
                .Concat(snapshot.DeletedMoves)
                .Take(MaxDeleted)
                .Select(range => MetaChange.Delete(MetaRows.MoveKey(range)))
        );
        if (changes.Count == 0 || !await meta.TryChangeAsync(snapshot, snapshot.Catalog, changes, stopping))
            return false;
        foreach (var view in done.Select(operation => OperationRows.View(snapshot, operation, waitingFor: null)))
        {
            BalancerLog.Ended(Logger, view.Kind, view.Id, view.Ranges, view.MovedBytes, view.ForecastBytes);
            BalancerInstruments.Moved.Add(view.MovedBytes);
            BalancerInstruments.Forecast.Add(view.ForecastBytes);
        }

        return true;
    }

    /// <summary>
    /// A live node says itself whether it has nothing left. One that is lost is removed as soon as no range counts on
    /// it.
    /// </summary>
    private async Task<bool> TryRemoveNodeAsync(MetaSnapshot snapshot, CancellationToken stopping)
    {
        var empty = snapshot
            .Nodes.Where(row =>
                row is { IsLeaving: true, State: NodeState.Draining }
                && (row.IsEmpty || snapshot.Lost.Contains(row.Name))
                && !OperationRows.Holds(snapshot, row.Name)
            )
            .ToList();
        return empty.Count > 0
            && await meta.TryChangeAsync(
                snapshot,
                snapshot.Catalog,
                empty.Select(row => MetaChange.Put(MetaRows.NodeKey(row.Name), row with { State = NodeState.Removed })),
                stopping
            );
    }

    /// <summary>
    /// Only a leader moves or splits a strong range, and deletes what it left; an idle range has none. Goes round, so
    /// that ranges that cannot be led do not keep the others waiting.
    /// </summary>
    private void WakeIdle(MetaSnapshot snapshot)
    {
        var waiting = snapshot
            .Moves.Where(move =>
                (
                    !move.IsReached
                    || (move.Leaving ?? []).Any(replica =>
                        live.Find(replica.Node) is not null
                        || snapshot.FindNode(replica.Node) is null or { State: NodeState.Removed }
                    )
                )
                && snapshot.FindRange(move.Range) is { } range
                && snapshot.FindKeyspace(range.Keyspace) is { Keyspace.Family: KeyspaceFamily.Strong }
            )
            .Select(move => move.Range.Value)
            .Union(RuleProgress.FindUncut(snapshot).Select(range => range.Id.Value))
            .OrderBy(range => range <= _lastWoken)
            .ThenBy(range => range)
            .Take(MaxWoken)
            .ToList();
        foreach (var range in waiting)
            grains.DemandLeaderAsync(new RangeId(_lastWoken = range), ElectionReason.Move).Ignore();
    }
}

/// <summary>What ranges that changed their nodes have moved.</summary>
internal static class BalancerInstruments
{
    public static readonly Counter<long> Moved = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.balancer.moved",
        "By",
        "Bytes that completed operations have sent to new replicas."
    );

    public static readonly Counter<long> Forecast = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.balancer.forecast",
        "By",
        "Bytes that completed operations were expected to send."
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

    [LoggerMessage(2302, LogLevel.Warning, "the balancer could not go on; it tries again: {Reason}")]
    public static partial void RoundFailed(ILogger logger, string reason);

    [LoggerMessage(
        2303,
        LogLevel.Warning,
        "keyspaces with fewer than 3 replicas: {Keyspaces}. "
            + "Raise replicationFactor with PATCH /v1/keyspaces/NAME if that was not wanted"
    )]
    public static partial void FewReplicas(ILogger logger, string keyspaces);
}
