using System.Collections.Concurrent;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Failover;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Wal;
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
    ICatalog catalog,
    Elections elections,
    ILogger<ReplacedReplicas> logger
) : IJob
{
    private readonly ConcurrentDictionary<RangeId, bool> _filled = new();
    private readonly ConcurrentDictionary<RangeId, string> _stalled = new();

    public RunsOn RunsOn => RunsOn.EachNode;

    public TimeSpan Interval => TimeSpan.FromMilliseconds(catalog.Current is { Regions.Count: > 1 } ? 200 : 1000);

    public int MaxAtOnce => 4;

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot) =>
        FindDue(snapshot)
            .Select(row => new JobStep(
                row.Successor,
                stopping => FillAsync(snapshot, row, stopping),
                why => FailoverLog.StepFailed(logger, row.Failover, why)
            ));

    /// <summary>
    /// The successors that may still need this node. One without its first voter was led, so it was filled.
    /// </summary>
    public IEnumerable<SuccessionRow> FindDue(CatalogSnapshot snapshot) =>
        snapshot.Successions.Where(row =>
            row.Source.Node == nodes.Self
            && snapshot.FindRange(row.Successor)?.On(nodes.Self)?.Id == row.First
            && !_filled.ContainsKey(row.Successor)
            && (row.IsEmpty ? store.Incarnation : store.Find(row.Holder)?.Id) == row.Source.Id
        );

    /// <summary>The successors whose last copy has met damage, each with the file and the way out.</summary>
    public IEnumerable<RefusedCopy> FindStalled() =>
        (catalog.Current is { } snapshot ? FindDue(snapshot) : [])
            .Where(row => _stalled.ContainsKey(row.Successor))
            .Select(row => new RefusedCopy(row.Successor, _stalled[row.Successor]));

    private async Task FillAsync(CatalogSnapshot snapshot, SuccessionRow row, CancellationToken stopping)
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
        try
        {
            return await TryCopySourceAsync(row, cut, successor, stopping);
        }
        catch (WalCorruptionException damage) when (damage is not UnknownFormatException)
        {
            Stall(
                row,
                damage.Message,
                damage.Gap is null
                    ? "restart the node, which then keeps what is sound, and run `graindb recover`. "
                        + "If this stays, move this replica's folder away while the node is stopped"
                    : $"run `graindb give-up {row.Holder}`, which keeps all other keys"
            );
            throw;
        }
        catch (IOException) when (store.Find(row.Holder) is { BrokenBy: { } reason })
        {
            Stall(row, reason, "keep a copy of this replica's folder, and run `graindb recover`");
            throw;
        }
    }

    private void Stall(SuccessionRow row, string damage, string wayOut) =>
        _stalled[row.Successor] =
            $"node {nodes.Self} cannot read range {row.Holder} for its successor: {damage}. "
            + $"To go on without that, {wayOut}";

    private async Task<bool> TryCopySourceAsync(
        SuccessionRow row,
        RangeCut cut,
        ReplicaAcceptor successor,
        CancellationToken stopping
    )
    {
        var source = await store.RequireAsync(row.Holder, row.Source.Id);
        if (row.KeptUpTo is not null && source.Replica.Log.LastLsn < row.Applied)
        {
            // The operator has confirmed more than it has now, and another replica may be the better source.
            Stall(row, "its log has lost records since the preview", "run `graindb recover` again");
            return false;
        }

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
