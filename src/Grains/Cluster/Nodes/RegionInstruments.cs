using System.Diagnostics.Metrics;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Nodes;

/// <summary>
/// Metrics of regions and readers. Each node tells what it knows without a call: a reader the age of its state, a
/// leader the records that its readers lack.
/// </summary>
internal sealed class RegionInstruments(
    NodeOptions node,
    CatalogCache catalog,
    LiveNodes live,
    ReplicaHost host,
    LocalRanges local,
    HybridLogicalClock clock
) : NodeMeter(node)
{
    /// <summary>
    /// Repeats the label <c>region</c>. Prometheus renames that one if the scraped target has such a label too.
    /// </summary>
    private const string PeerRegion = "peer_region";

    private readonly string _node = node.Name;

    protected override void Observe(LivingGauges meter)
    {
        meter.CreateObservableGauge(
            "graindb.region.reachable",
            Reachable,
            "{region}",
            "1 if a node of the region in `peer_region` is up, as this node sees it."
        );
        meter.CreateObservableGauge(
            "graindb.reader.lag",
            Ages,
            "s",
            "How far the slowest reader on this node is behind, by `home`. About half a second is normal. It "
                + "is infinite while a reader has not received its first copy."
        );
        meter.CreateObservableGauge(
            "graindb.reader.lag_records",
            Records,
            "{record}",
            "Committed log records that readers still lack, by `home` and `peer_region`. Each node counts "
                + "the ranges that it leads."
        );
        meter.CreateObservableGauge(
            "graindb.reader.missing",
            Missing,
            "{range}",
            "Ranges that should have a reader in a region, and have no complete one, by `home` and "
                + "`peer_region`. Each node counts the ranges that it leads."
        );
    }

    private static KeyValuePair<string, object?> Tag(string name, string? value) => new(name, value);

    private IEnumerable<Measurement<int>> Reachable() =>
        (catalog.Current?.Members ?? [])
            .GroupBy(row => row.Region, StringComparer.Ordinal)
            .Select(region => new Measurement<int>(
                region.Any(row => live.Find(row.Name) is not null) ? 1 : 0,
                Tag("region", region.Key),
                Tag(PeerRegion, region.Key)
            ));

    private IEnumerable<Measurement<double>> Ages() =>
        catalog.Current is not { } snapshot || !clock.IsSettled
            ? []
            : snapshot
                .Ranges.Where(range => range.ReaderOn(_node) is not null)
                .GroupBy(
                    range => snapshot.RuleOf(range)?.Home,
                    range => host.FindOpen(range.Id)?.Applier.NewestSnapshot ?? Timestamp.Zero,
                    StringComparer.Ordinal
                )
                .Select(readers => new Measurement<double>(AgeOf(readers.Min()), Tag("home", readers.Key)));

    private double AgeOf(Timestamp state) =>
        state.IsZero ? double.PositiveInfinity : Math.Max(0, clock.Now().Milliseconds - state.Milliseconds) / 1000.0;

    private IEnumerable<Measurement<long>> Records() =>
        catalog.Current is not { Regions.Count: > 1 } snapshot
            ? []
            : local
                .All.SelectMany(
                    leader => leader.Readers,
                    (leader, reader) =>
                        (
                            Home: HomeOf(snapshot, leader),
                            Region: snapshot.RegionOf(reader.Node),
                            Records: LackedBy(leader, reader.Id)
                        )
                )
                .GroupBy(reader => (reader.Home, reader.Region), reader => reader.Records)
                .Select(readers => new Measurement<long>(
                    readers.Sum(),
                    Tag("home", readers.Key.Home),
                    Tag("region", readers.Key.Region),
                    Tag(PeerRegion, readers.Key.Region)
                ));

    private IEnumerable<Measurement<int>> Missing() =>
        catalog.Current is not { Regions.Count: > 1 } snapshot
            ? []
            : local
                .All.SelectMany(leader => CopiesOf(snapshot, leader))
                .GroupBy(copy => (copy.Home, copy.Region))
                .Select(copies => new Measurement<int>(
                    copies.Count(copy => !copy.IsComplete),
                    Tag("home", copies.Key.Home),
                    Tag("region", copies.Key.Region),
                    Tag(PeerRegion, copies.Key.Region)
                ));

    private IEnumerable<(string Home, string Region, bool IsComplete)> CopiesOf(
        CatalogSnapshot snapshot,
        RangeLeader leader
    )
    {
        if (
            leader.Range == RangeId.Meta
            || snapshot.FindRange(leader.Range) is not { } range
            || snapshot.RuleOf(range) is not { } rule
        )
            return [];
        var placement = new ReaderPlacement(snapshot, range, name => live.Find(name) is not null, leader.StateOf);
        return rule.Readers.Select(region => (rule.Home, region, placement.HasCopyIn(region)));
    }

    private static string? HomeOf(CatalogSnapshot snapshot, RangeLeader leader) =>
        snapshot.RuleOf(snapshot.FindRange(leader.Range) ?? leader.Descriptor)?.Home;

    private static long LackedBy(RangeLeader leader, Guid reader) =>
        Math.Max(
            0,
            (long)leader.Replica.AppliedLsn.Value
                - (long)leader.Peers.FirstOrDefault(peer => peer.Replica.Id == reader).Match.Value
        );
}
