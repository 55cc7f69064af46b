using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Jobs;

/// <summary>
/// Demands leaders for ranges that have work although no request reaches them. A leader replaces a replica that this
/// node has lost, and catches up a voter that was away when its range went idle. After a split only the old range can
/// fill the replicas of the new one, and it keeps its log until that one is led.
/// </summary>
internal sealed class RangeDemands(
    INodes nodes,
    ILeaderHost host,
    IReplicaStore store,
    Elections elections,
    ControlOptions options,
    TimeProvider time
) : IJob
{
    /// <summary>At most so many ranges are woken in one round for each reason, except for splits.</summary>
    private const int MaxWakesAtOnce = 16;

    private readonly CatchUpPauses _catchUps = new(time);

    public RunsOn RunsOn => RunsOn.EachNode;

    public TimeSpan Interval => options.ActionPause;

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot)
    {
        var lost = snapshot.Ranges.Where(range =>
            snapshot.FindKeyspace(range.Keyspace) is not { Keyspace.Family: KeyspaceFamily.Eventual }
            && range.On(nodes.Self) is { } replica
            && store.Find(range.Id)?.Id != replica.Id
        );
        var split = snapshot
            .Splits.Where(split => split.New.On(nodes.Self) is not null)
            .SelectMany(split =>
                split.IsDivided && !ControlFaults.NoDemandAfterSplit
                    ? [split.Range, split.New.Id]
                    : new[] { split.Range }
            );
        var repairs = lost.Select(range => range.Id).Take(MaxWakesAtOnce).Union(TakeDueCatchUps(snapshot));
        return [.. Demand(repairs, ElectionReason.Repair), .. Demand(split.Distinct(), ElectionReason.Split)];
    }

    private IEnumerable<JobStep> Demand(IEnumerable<RangeId> ranges, ElectionReason reason) =>
        ranges.Where(range => host.FindLeader(range) is null).Select(range => JobStep.Demand(elections, range, reason));

    private List<RangeId> TakeDueCatchUps(CatalogSnapshot snapshot)
    {
        _catchUps.Review(
            isLed: range => host.FindContender(range) is not null || host.FindOpen(range) is { ExpectsLeader: true },
            lacksRecords: range => host.FindLeftBehind(range) is not null
        );
        return
        [
            .. snapshot
                .Ranges.Select(range => range.Id)
                .Where(range =>
                    host.FindContender(range) is null
                    && host.FindLeftBehind(range) is { } behind
                    && Array.Exists(behind, voter => nodes.IsUp(voter.Node))
                    && _catchUps.TryBegin(
                        range,
                        string.Join(
                            ' ',
                            behind.Select(voter => nodes.IsUp(voter.Node) ? nodes.Health[voter.Node].Instance : null)
                        )
                    )
                )
                .Take(MaxWakesAtOnce),
        ];
    }
}
