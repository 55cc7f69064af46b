using System.Collections.Concurrent;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Failover;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Successions;

/// <summary>
/// Gives the successor of a replaced range its first voter, on the node of its source. A crash leaves that voter
/// unfilled, and the node fills it again.
/// </summary>
internal sealed class SuccessorFilling(
    INodes nodes,
    IReplicaStore store,
    ICatalog meta,
    Elections elections,
    ILogger<ReplacedReplicas> logger
) : IJob
{
    private readonly ConcurrentDictionary<RangeId, bool> _filled = new();

    public RunsOn RunsOn => RunsOn.EachNode;

    public TimeSpan Interval => TimeSpan.FromMilliseconds(meta.Current is { Regions.Count: > 1 } ? 200 : 1000);

    public int MaxAtOnce => 4;

    public IEnumerable<JobStep> Next(MetaSnapshot snapshot) =>
        FindDue(snapshot)
            .Select(row => new JobStep(
                row.Successor,
                stopping => FillAsync(snapshot, row, stopping),
                why => FailoverLog.StepFailed(logger, row.Failover, why)
            ));

    /// <summary>
    /// The successors that may still need this node. One without its first voter was led, so it was filled.
    /// </summary>
    public IEnumerable<SuccessionRow> FindDue(MetaSnapshot snapshot) =>
        snapshot.Successions.Where(row =>
            row.Source.Node == nodes.Self
            && snapshot.FindRange(row.Successor)?.On(nodes.Self)?.Id == row.First
            && !_filled.ContainsKey(row.Successor)
            && (row.IsEmpty ? store.Incarnation : store.Find(row.Holder)?.Id) == row.Source.Id
        );

    private async Task FillAsync(MetaSnapshot snapshot, SuccessionRow row, CancellationToken stopping)
    {
        await store.StopAsync(row.Holder);
        var voters = new RangeConfiguration([new(nodes.Self, row.First)], []);
        if (
            store.Create(new(store.Incarnation, [new(row.Successor, row.First, voters) { IsUnfilled = true }])) is
            { } refused
        )
            throw new GrainDbException(refused);
        if (await store.RequireAsync(row.Successor, row.First) is { IsUnfilled: true } successor)
        {
            var failover = snapshot.FindFailover(row.Failover);
            var cut = new RangeCut(
                row.Range,
                row.Applied,
                row.KeptUpTo is null ? failover.UpTo : Timestamp.Max,
                failover.SwitchedAt
            );
            if (!await TryCopyAsync(row, cut, successor, stopping))
                return;
            FailoverLog.Filled(logger, row.Successor, row.Range.Id, row.KeptUpTo ?? cut.UpTo);
        }

        elections.AskToCampaign(row.Successor, nodes.Self, ElectionReason.Failover);
        _filled[row.Successor] = true;
    }

    private async Task<bool> TryCopyAsync(
        SuccessionRow row,
        RangeCut cut,
        ReplicaAcceptor successor,
        CancellationToken stopping
    )
    {
        if (row.IsEmpty)
            return cut.TryFillEmpty(successor);
        var source = await store.RequireAsync(row.Holder, row.Source.Id);
        cut.Load(source);
        var bytes = source.Replica.MeasureCopy(row.Range.Start, row.Range.End);
        if (store.ReserveRoom(new RoomRequest(row.Successor, bytes, row.Successor)) is { } noRoom)
            throw new GrainDbException(noRoom);
        if (!cut.TryFill(successor, source, stopping))
            return false;
        store.ReleaseRoom(row.Successor);
        return true;
    }
}
