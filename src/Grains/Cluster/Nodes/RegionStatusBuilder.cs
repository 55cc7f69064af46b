using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Regions;

namespace GrainDb.Grains.Nodes;

/// <summary>Joins the catalog with the reports of the nodes that answered. Pure.</summary>
/// <param name="snapshot">The last known catalog.</param>
/// <param name="reports">The reports of replicas, by their ids.</param>
/// <param name="now">The present.</param>
internal sealed class RegionStatusBuilder(
    CatalogSnapshot snapshot,
    IReadOnlyDictionary<Guid, ReplicaReport> reports,
    Timestamp now
)
{
    public List<RegionStatus> Build(string ownNode, Func<string, bool> isLive)
    {
        var regions = snapshot
            .Members.OrderBy(row => row.Name, StringComparer.Ordinal)
            .ToLookup(row => row.Region, StringComparer.Ordinal);
        return
        [
            .. snapshot
                .Regions.Union(regions.Select(region => region.Key), StringComparer.Ordinal)
                .Where(regions.Contains)
                .Select(region => new RegionStatus(
                    region,
                    [.. regions[region].Select(row => new RegionNode(row.Name, isLive(row.Name)))],
                    IsWitness: regions[region].All(row => row.IsWitness),
                    IsOwn: regions[region].Any(row => row.Name == ownNode),
                    CheckFailover(region),
                    ReadersIn(region)
                )),
        ];
    }

    private string? CheckFailover(string region)
    {
        if (!snapshot.Members.Any(row => row.Region != region && !row.IsWitness))
            return "no other region can hold data";
        var voters = snapshot.FindRange(RangeId.Meta)?.Nodes.ToList() ?? [];
        var here = voters.Count(name => snapshot.RegionOf(name) == region);
        return here > 0 && here * 2 >= voters.Count
            ? $"the catalog has {here} of its {voters.Count} voters in this region, and would be lost with it; "
                + "a third region or a witness prevents that"
            : null;
    }

    private List<ReaderLag> ReadersIn(string region) =>
        [
            .. snapshot
                .Ranges.Where(range => range.Readers?.Any(reader => snapshot.RegionOf(reader.Node) == region) == true)
                .GroupBy(range => snapshot.RuleOf(range)?.Home ?? "", StringComparer.Ordinal)
                .OrderBy(ranges => ranges.Key, StringComparer.Ordinal)
                .Select(ranges => LagOf(ranges.Key, [.. ranges.Select(range => Measure(range, region))])),
        ];

    /// <summary>While a reader is replaced, the region has two. The one that is ahead counts.</summary>
    private (Timestamp UpTo, long? Records) Measure(RangeDescriptor range, string region)
    {
        var reader = range
            .Readers!.Where(replica => snapshot.RegionOf(replica.Node) == region)
            .Select(replica => reports.GetValueOrDefault(replica.Id))
            .MaxBy(report => report?.Snapshot);
        var leader = range
            .Replicas.Select(replica => reports.GetValueOrDefault(replica.Id))
            .Where(report => report?.Role == ReplicaRole.Leader)
            .MaxBy(report => report!.Epoch);
        return (
            reader?.Snapshot ?? Timestamp.Zero,
            reader is null || leader is null
                ? null
                : Math.Max(0, (long)leader.Applied.Value - (long)reader.Applied.Value)
        );
    }

    private ReaderLag LagOf(string home, List<(Timestamp UpTo, long? Records)> readers)
    {
        var upTo = readers.Min(reader => reader.UpTo);
        return new ReaderLag(
            home,
            readers.Count,
            upTo,
            upTo.IsZero ? null : TimeSpan.FromMilliseconds(Math.Max(0, now.Milliseconds - upTo.Milliseconds)),
            readers.Exists(reader => reader.Records is null) ? null : readers.Sum(reader => reader.Records)
        );
    }
}
