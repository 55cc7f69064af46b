using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ring;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Planning;

/// <summary>
/// The nodes of each region that take ranges. Witnesses take only the catalog, and only in a region that has no
/// other nodes. Not thread-safe.
/// </summary>
internal sealed class RegionRings
{
    private readonly Dictionary<string, string> _regionOf;
    private readonly ILookup<string, NodeRow> _active;
    private readonly IReadOnlySet<string> _lost;
    private readonly long _version;
    private readonly Dictionary<(string Region, bool IsWitness), HashRing> _rings = [];

    /// <param name="snapshot">What is.</param>
    /// <param name="nodes">The nodes as they should be.</param>
    /// <param name="lost">Nodes that are active and still take nothing.</param>
    public RegionRings(CatalogSnapshot snapshot, IReadOnlyList<NodeRow> nodes, IReadOnlySet<string> lost)
    {
        (_lost, _version) = (lost, snapshot.Catalog.RingVersion);
        _regionOf = nodes
            .DistinctBy(node => node.Name, StringComparer.Ordinal)
            .ToDictionary(node => node.Name, node => node.Region, StringComparer.Ordinal);
        _active = nodes
            .Where(node => node.State == NodeState.Active)
            .ToLookup(node => node.Region, StringComparer.Ordinal);
        var regions = snapshot
            .Regions.Union(_active.Select(region => region.Key), StringComparer.Ordinal)
            .Where(_active.Contains)
            .ToList();
        DataRegions = [.. regions.Where(region => _active[region].Any(node => !node.IsWitness))];
        WitnessRegions = [.. regions.Except(DataRegions, StringComparer.Ordinal)];
    }

    /// <summary>
    /// The regions with active nodes that hold data, in the order of joining. Lost nodes count: they may come back.
    /// </summary>
    public IReadOnlyList<string> DataRegions { get; }

    /// <summary>The regions whose active nodes are all witnesses.</summary>
    public IReadOnlyList<string> WitnessRegions { get; }

    /// <summary>The rings of the nodes as they are.</summary>
    public static RegionRings Of(CatalogSnapshot snapshot) => new(snapshot, snapshot.Nodes, snapshot.Lost);

    public string? RegionOf(string node) => _regionOf.GetValueOrDefault(node);

    /// <summary>The active nodes of a region, the lost ones included.</summary>
    public int CountActive(string region, bool isMeta = false) => Active(region, isMeta).Count();

    /// <summary>The ring of a region; it may be empty.</summary>
    public HashRing RingOf(string region, bool isMeta = false)
    {
        var key = (region, IsWitness(region, isMeta));
        if (!_rings.TryGetValue(key, out var ring))
            _rings[key] = ring = new HashRing(
                _version,
                Active(region, isMeta)
                    .Where(node => !_lost.Contains(node.Name))
                    .Select(node => new RingNode(node.Name, node.Weight))
            );
        return ring;
    }

    private bool IsWitness(string region, bool isMeta) =>
        isMeta && WitnessRegions.Contains(region, StringComparer.Ordinal);

    private IEnumerable<NodeRow> Active(string region, bool isMeta) =>
        _active[region].Where(node => node.IsWitness == IsWitness(region, isMeta));
}
