using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Maintenance;

/// <summary>
/// Demands leaders for ranges that have work although no request reaches them. A leader replaces a replica that this
/// node has lost, and catches up a voter that was away when its range went idle. After a split only the old range can
/// fill the replicas of the new one, and it keeps its log until that one is led.
/// </summary>
internal sealed class RangeDemands(
    NodeOptions node,
    NodeStorage storage,
    ReplicaHost host,
    MetaCache meta,
    LiveNodes live,
    LocalRanges local,
    LeaderRoutes routes,
    ControlOptions options,
    IGrainFactory grains,
    TimeProvider time,
    ILogger<RangeDemands> logger
) : BackgroundLoop(time, logger)
{
    /// <summary>At most so many ranges are woken in one round for each reason, except for splits.</summary>
    private const int MaxWakesAtOnce = 16;

    private readonly CatchUpPauses _catchUps = new(time);

    protected override TimeSpan Period => options.ActionPause;

    protected override Task RoundAsync(CancellationToken stopping)
    {
        if (meta.Current is not { } snapshot)
            return Task.CompletedTask;
        routes.ForgetAll(range => snapshot.FindRange(range) is null && host.FindOpen(range) is null);
        var lost = snapshot.Ranges.Where(range =>
            snapshot.FindKeyspace(range.Keyspace) is not { Keyspace.Family: KeyspaceFamily.Eventual }
            && range.On(node.Name) is { } replica
            && storage.FindReplica(range.Id)?.Id != replica.Id
        );
        var split = snapshot
            .Splits.Where(split => split.New.On(node.Name) is not null)
            .SelectMany(split => split.IsDivided ? [split.Range, split.New.Id] : new[] { split.Range });
        Demand(
            lost.Select(range => range.Id).Take(MaxWakesAtOnce).Union(TakeDueCatchUps(snapshot)),
            ElectionReason.Repair
        );
        Demand(split, ElectionReason.Split);
        return Task.CompletedTask;
    }

    private void Demand(IEnumerable<RangeId> ranges, ElectionReason reason)
    {
        foreach (var range in ranges.Where(range => local.Find(range) is null))
            grains.DemandLeaderAsync(range, reason).Ignore();
    }

    private List<RangeId> TakeDueCatchUps(MetaSnapshot snapshot)
    {
        _catchUps.Review(
            isLed: range => host.FindSlot(range)?.Leader is not null,
            lacksRecords: range => host.FindSlot(range)?.LeftBehind is not null
        );
        return
        [
            .. snapshot
                .Ranges.Select(range => range.Id)
                .Where(range =>
                    host.FindSlot(range) is { Leader: null, LeftBehind: { } behind }
                    && Array.Exists(behind, voter => live.Find(voter.Node) is not null)
                    && _catchUps.TakeTurn(range, string.Join(' ', behind.Select(voter => live.Find(voter.Node))))
                )
                .Take(MaxWakesAtOnce),
        ];
    }
}
