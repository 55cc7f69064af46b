using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using GrainDb.Engine.Control;

namespace GrainDb.Grains.Placement;

/// <summary>
/// The nodes that are up, by their stable names: those that the membership table holds active, and those of other
/// regions that answer on their links. Asked for every call between nodes, so each snapshot is looked through once.
/// </summary>
internal sealed class LiveNodes(IClusterMembershipService membership, RemoteNodes? remote = null)
{
    private readonly ConcurrentDictionary<string, TimeSpan> _roundTrips = new(StringComparer.Ordinal);
    private volatile View? _view;
    private ImmutableHashSet<SiloAddress> _excluded = [];

    /// <summary>
    /// The silo of a node; null when it is not active. Of two active ones (a fast restart) the younger.
    /// </summary>
    public SiloAddress? Find(string node) => Current().Silos.GetValueOrDefault(node);

    public bool IsUp(string node) => Find(node) is not null;

    /// <summary>The shortest time in which a node has answered so far; null if it never has.</summary>
    public TimeSpan? LeastRoundTripTo(string node) => _roundTrips.TryGetValue(node, out var least) ? least : null;

    public void NoteRoundTrip(string node, TimeSpan took) =>
        _roundTrips.AddOrUpdate(node, took, (_, least) => took < least ? took : least);

    /// <summary>The same as an input of <see cref="NodeHealth"/>. Each change replaces the instance.</summary>
    public HealthInput.Membership Membership => Current().Membership;

    /// <summary>The silos of all active nodes, by name.</summary>
    public IReadOnlyDictionary<string, SiloAddress> Silos => Current().Silos;

    /// <summary>From now on a silo counts as down, although it runs.</summary>
    /// <returns>False if it did before.</returns>
    public bool TryExclude(SiloAddress silo) => ImmutableInterlocked.Update(ref _excluded, silos => silos.Add(silo));

    /// <summary>All active nodes.</summary>
    public IReadOnlyList<string> Names() => Current().Silos.Keys;

    /// <summary>
    /// The silo of a node of this Orleans cluster; null when it is not active, or in another region. Only such a silo
    /// can be named to Orleans.
    /// </summary>
    public SiloAddress? FindInRegion(string node) => IsRemote(node) ? null : Find(node);

    /// <summary>Whether a node is in the Orleans cluster of another region, up or not.</summary>
    public bool IsRemote(string node) => Current().Remote.ContainsKey(node);

    /// <summary>Whether the database has regions with Orleans clusters of their own.</summary>
    public bool HasRemoteNodes => Current().Remote.Count > 0;

    /// <summary>Whether this Orleans cluster is that of one region, so that others can join with theirs.</summary>
    public bool HasLinks => remote is { IsSettled: true };

    /// <summary>Regions of which no node answers.</summary>
    public IReadOnlySet<string> UnreachableRegions => Current().Unreachable;

    /// <summary>The region of a node if no node of that region answers; otherwise null.</summary>
    public string? UnreachableRegionOf(string node) =>
        Current() is { Unreachable.Count: > 0 } view
        && view.Remote.TryGetValue(node, out var found)
        && view.Unreachable.Contains(found.Region)
            ? found.Region
            : null;

    /// <summary>Whether this node has just started, and still makes its first connections to other regions.</summary>
    public bool IsConnecting => HasRemoteNodes && !remote!.IsSettled;

    /// <summary>
    /// Returns a live node through which a grain of a region can be called; null if the region is in this Orleans
    /// cluster.
    /// </summary>
    /// <exception cref="PlacementUnavailableException">No node of the region answers.</exception>
    public string? EntranceTo(string region, GrainId grain, HealthView health)
    {
        var view = Current();
        if (view.Unreachable.Contains(region))
            throw PlacementUnavailableException.OfRegion(region);
        var nodes = view
            .Remote.Where(node => node.Value.Region == region && node.Value.Silo is not null)
            .Select(node => node.Key)
            .OrderByDescending(health.CanLead)
            .ToList();
        return nodes.Count == 0
            ? null
            : nodes[(int)(grain.GetUniformHashCode() % (uint)Math.Max(1, nodes.Count(health.CanLead)))];
    }

    /// <summary>
    /// Reads the membership table now: a node that became active a moment ago may not be known here yet.
    /// </summary>
    public async Task RefreshAsync(CancellationToken cancellationToken) =>
        await membership.Refresh(default, cancellationToken);

    /// <summary>Whether this process's own silo is active.</summary>
    public bool IsActive(SiloAddress silo) =>
        membership.CurrentSnapshot.Members.TryGetValue(silo, out var member) && member.Status == SiloStatus.Active;

    private View Current()
    {
        var (snapshot, others, excluded) = (membership.CurrentSnapshot, remote?.All, Volatile.Read(ref _excluded));
        if (
            _view is { } view
            && ReferenceEquals(view.Snapshot, snapshot)
            && ReferenceEquals(view.Others, others)
            && ReferenceEquals(view.Excluded, excluded)
        )
            return view;
        return Rebuild();
    }

    /// <summary>Apart from <see cref="Current"/>, which must not allocate its closures.</summary>
    private View Rebuild()
    {
        var (snapshot, others, excluded) = (membership.CurrentSnapshot, remote?.All, Volatile.Read(ref _excluded));
        var silos = snapshot
            .Members.Values.Where(member =>
                member.Status == SiloStatus.Active && !excluded.Contains(member.SiloAddress)
            )
            .GroupBy(member => member.Name, StringComparer.Ordinal)
            .ToDictionary(
                named => named.Key,
                named => named.MaxBy(silo => silo.SiloAddress.Generation)!.SiloAddress,
                StringComparer.Ordinal
            );
        var elsewhere = (others?.Where(node => !silos.ContainsKey(node.Key)) ?? []).ToFrozenDictionary(
            node => node.Key,
            node =>
                node.Value.Silo is { } silo && excluded.Contains(silo) ? node.Value with { Silo = null } : node.Value,
            StringComparer.Ordinal
        );
        foreach (var (name, node) in elsewhere.Where(node => node.Value.Silo is not null))
            silos[name] = node.Silo!;
        var unreachable = elsewhere
            .Values.GroupBy(node => node.Region, StringComparer.Ordinal)
            .Where(region => region.All(node => node.Silo is null))
            .Select(region => region.Key);
        return _view = new View(
            snapshot,
            others,
            excluded,
            silos.ToFrozenDictionary(StringComparer.Ordinal),
            elsewhere,
            unreachable.ToFrozenSet(StringComparer.Ordinal)
        );
    }

    private sealed record View(
        ClusterMembershipSnapshot Snapshot,
        object? Others,
        object Excluded,
        FrozenDictionary<string, SiloAddress> Silos,
        FrozenDictionary<string, RemoteNode> Remote,
        FrozenSet<string> Unreachable
    )
    {
        public HealthInput.Membership Membership { get; } =
            new(
                Silos.ToDictionary(node => node.Key, node => node.Value.ToParsableString(), StringComparer.Ordinal),
                Remote.Keys.ToHashSet(StringComparer.Ordinal),
                Remote
                    .Where(node => Unreachable.Contains(node.Value.Region))
                    .ToDictionary(node => node.Key, node => node.Value.Region, StringComparer.Ordinal)
            );
    }
}
