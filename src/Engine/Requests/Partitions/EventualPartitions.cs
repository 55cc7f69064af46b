using System.Collections.Concurrent;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Ring;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Partitions;

/// <summary>A partition in one view of the catalog.</summary>
/// <param name="Range">Its descriptor; the generation is the version of the configuration.</param>
/// <param name="Configuration">Its replicas, and the nodes that may keep hints for it.</param>
internal sealed record EventualPartition(
    KeyspaceDescriptor Keyspace,
    RangeDescriptor Range,
    PartitionConfiguration Configuration
)
{
    /// <summary>The replica that a node has, or is to get; null when it has none.</summary>
    public ReplicaDescriptor? On(string node) => Configuration.All.FirstOrDefault(replica => replica.Node == node);

    /// <summary>
    /// The replicas with which one that joins, or leaves, must be compared. Nodes that are lost take no part, if every
    /// quorum has one of the others.
    /// </summary>
    public required PartitionConfiguration Compared { get; init; }

    /// <summary>
    /// Whether a move waits for a comparison of this node's replica, although that replica stays
    /// (<see cref="PartitionCopies.StayersToCompare"/>).
    /// </summary>
    public bool MustCompareStayer { get; init; }
}

/// <summary>Partitions of active eventual keyspaces by this node's view of the catalog.</summary>
internal sealed class EventualPartitions(INodes nodes, ICatalog catalog)
{
    /// <summary>
    /// Nodes of each region that have no replica and may keep hints for a partition: more than can be down while it
    /// serves.
    /// </summary>
    private const int MaxFallbacks = 4;

    private volatile View? _view;

    /// <inheritdoc cref="ICatalog.Current"/>
    public CatalogSnapshot? Snapshot => catalog.Current;

    /// <summary>The partition of a key; null if the view has no such keyspace.</summary>
    public EventualPartition? Find(string keyspace, ReadOnlyMemory<byte> key) =>
        Current() is { } view && view.Snapshot.FindActive(keyspace) is { } map
            ? view.Find(map.Find(map.RoutingKeyOf(key).Span).Id)
            : null;

    /// <summary>
    /// The partition with this id; null when there is none in the view. That of a deleted keyspace stays until its last
    /// backup has read it.
    /// </summary>
    public EventualPartition? Find(RangeId partition) => Current()?.Find(partition);

    /// <summary>All partitions of which this node holds a replica.</summary>
    public IReadOnlyList<EventualPartition> Own => Current()?.Own ?? [];

    /// <summary>
    /// Whether a replica that left still awaits its last comparison. No deletion is forgotten before that, because the
    /// others would then refuse its states. The wait for a lost node ends, unless the partition has no replica in its
    /// region now: that region may be cut off, and hold the only copies of what it writes meanwhile.
    /// </summary>
    public static bool AwaitsHandOver(CatalogSnapshot snapshot, RangeDescriptor range, Func<string, bool> isLive) =>
        (snapshot.FindMove(range.Id)?.Leaving ?? []).Any(left =>
            snapshot.Members.Any(member => member.Name == left.Node)
            && (
                !snapshot.Lost.Contains(left.Node)
                || isLive(left.Node)
                || range.Nodes.All(name => snapshot.RegionOf(name) != snapshot.RegionOf(left.Node))
            )
        );

    private View? Current()
    {
        if (catalog.Current is not { } snapshot)
            return null;
        if (_view is { } view && ReferenceEquals(view.Snapshot, snapshot))
            return view;
        return _view = new View(snapshot, nodes.Self);
    }

    private sealed class View(CatalogSnapshot snapshot, string node)
    {
        private readonly ConcurrentDictionary<RangeId, EventualPartition?> _known = new();
        private IReadOnlyList<EventualPartition>? _own;

        public CatalogSnapshot Snapshot => snapshot;

        public EventualPartition? Find(RangeId partition) =>
            _known.TryGetValue(partition, out var known) ? known : _known[partition] = Make(partition);

        public IReadOnlyList<EventualPartition> Own =>
            _own ??= [
                .. snapshot
                    .KeyspaceRows.Where(row => row.Keyspace.Family == KeyspaceFamily.Eventual)
                    .SelectMany(row => snapshot.FindKeyspace(row.Keyspace.Name)?.Ranges ?? [])
                    .Where(range => range.On(node) is not null || snapshot.FindMove(range.Id) is { Incoming: not null })
                    .Select(range => Find(range.Id))
                    .OfType<EventualPartition>()
                    .Where(partition => partition.On(node) is not null),
            ];

        private EventualPartition? Make(RangeId partition)
        {
            if (
                snapshot.FindRange(partition) is not { } range
                || snapshot.FindKeyspace(range.Keyspace)
                    is not (
                        ({ State: KeyspaceState.Active } or { AwaitsBackup: true })
                        and { Keyspace: { Family: KeyspaceFamily.Eventual } keyspace }
                    )
            )
                return null;
            var move = snapshot.FindMove(partition);
            var incoming = move?.Incoming ?? [];
            string[] fallbacks =
            [
                .. range
                    .Nodes.Select(snapshot.RegionOf)
                    .OfType<string>()
                    .Distinct(StringComparer.Ordinal)
                    .SelectMany(FallbacksIn),
            ];
            var configuration = new PartitionConfiguration(range.Generation, range.Replicas, incoming, fallbacks)
            {
                Coordinators = range.Coordinators,
                Regions = PartitionCopies.RegionsOf(
                    snapshot,
                    [
                        .. range.Nodes,
                        .. incoming.Concat(move?.Leaving ?? []).Select(replica => replica.Node),
                        .. fallbacks,
                    ]
                ),
            };
            var compared =
                move is not null && PartitionCopies.HasEnoughLeft(snapshot, range)
                    ? configuration with
                    {
                        Members = PartitionCopies.There(snapshot, range.Replicas),
                        Incoming = PartitionCopies.There(snapshot, incoming),
                    }
                    : configuration;
            return new(keyspace, range, configuration)
            {
                Compared = compared,
                MustCompareStayer = PartitionCopies
                    .StayersToCompare(snapshot, range)
                    .Any(stayer => stayer.Node == node),
            };

            IEnumerable<string> FallbacksIn(string region)
            {
                var walk = snapshot
                    .Rings.GetValueOrDefault(region)
                    ?.GetNodes(
                        RingRange.TokenOf(range.Keyspace, keyspace.Partitioning, range.Start),
                        range.Replicas.Length + MaxFallbacks
                    );
                return (walk ?? [])
                    .Where(name => range.On(name) is null && !Array.Exists(incoming, replica => replica.Node == name))
                    .Take(MaxFallbacks);
            }
        }
    }
}
