using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Histories;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Checks;
using GrainDb.Simulation.Transactions;

namespace GrainDb.Simulation.Cluster;

/// <summary>The keyspace whose replicas are checked after every event, and what clients have done to it.</summary>
internal sealed class DataKeyspace(SimulatedCluster cluster)
{
    public const string Name = "simulated";

    /// <summary>The judges need all versions, also after clocks have jumped.</summary>
    public static KeyspaceDescriptor Descriptor { get; } = new() { Name = Name, Retention = TimeSpan.FromDays(1) };

    /// <summary>Its ranges, in the order in which they appeared.</summary>
    public List<SimulatedRange> Ranges { get; } = [];

    /// <summary>The ranges as the newest catalog has them.</summary>
    public KeyspaceMap Map => cluster.Catalog.FindKeyspace(Name)!;

    /// <summary>Where clients take their keys from, whatever ranges hold them.</summary>
    public IReadOnlyList<KeyArea> Areas { get; private set; } = [];

    /// <summary>Keys that somebody wrote or meant to write, one character a byte.</summary>
    public HashSet<string> Keys { get; } = [];

    /// <summary>Keys that can expire, which the checks of <see cref="Keys"/> do not allow for.</summary>
    public HashSet<string> ExpiringKeys { get; } = [];

    public History History { get; } = new();

    public TransactionRecorder Recorder { get; } = new();

    public SettledChecks Settled { get; } = new();

    public SimulatedRange RangeOf(RangeId id) => Ranges.First(range => range.Id == id);

    public SimulatedRange RangeOf(string key) => RangeOf(Map.Find(Encoding.UTF8.GetBytes(key)).Id);

    /// <summary>Creates a range for each area, on the nodes that the profile names.</summary>
    public void Create()
    {
        var profile = cluster.Profile;
        Areas =
        [
            .. Enumerable.Range(0, profile.Ranges).Select(number => new KeyArea(Keys, SimulatedRange.LetterOf(number))),
        ];
        cluster.Insist("the keyspace", async node =>
        {
            var view = await node.Catalog.RefreshAsync(CancellationToken.None);
            var keyspace = Descriptor with
            {
                ReplicationFactor = profile.Voters,
                CreatedAt = node.Timestamps.Now(),
                Regions = profile.HasRegions ? RegionLayout.RulesOf(profile, home: 0) : null,
            };
            var ranges = Enumerable.Range(0, profile.Ranges).Select(number => Plan(view, number));
            if (view.FindKeyspace(Name) is null)
                await node.Catalog.TryChangeAsync(
                    view,
                    view.Catalog with
                    {
                        NextRangeId = view.Catalog.NextRangeId + profile.Ranges,
                    },
                    [
                        MetaChange.Put(keyspace, KeyspaceState.Creating),
                        .. ranges.Select(range => MetaChange.Put(MetaRows.RangeKey(range.Id), range)),
                    ],
                    idempotency: null,
                    CancellationToken.None
                );
            await node.Node.Control.Keyspaces.EnsureAsync(keyspace, CancellationToken.None);
        });
        if (profile.HasRegions)
            cluster.Expect(
                cluster.Until(() => Ranges.TrueForAll(range => range.IsInAllRegions), SimulatedCluster.EndsWithin),
                "a region gets no reader"
            );
        cluster.Insist("new views", node => Task.WhenAll(cluster.Names.Select(node.Calls.RefreshViewAsync)));
    }

    /// <summary>Takes a new view of the catalog, which may have new ranges.</summary>
    public void Follow(CatalogSnapshot view)
    {
        foreach (var row in view.FindActive(Name)?.Ranges ?? [])
        {
            if (!Ranges.Exists(range => range.Id == row.Id))
                Ranges.Add(new(cluster, Ranges.Count, row));
        }
    }

    private RangeDescriptor Plan(CatalogSnapshot view, int number) =>
        new(
            new(view.Catalog.NextRangeId + number),
            Name,
            number == 0 ? [] : [(byte)SimulatedRange.LetterOf(number)],
            number == cluster.Profile.Ranges - 1 ? null : [(byte)SimulatedRange.LetterOf(number + 1)],
            Generation: 1,
            [
                .. cluster
                    .Profile.VotersOf(number)
                    .Select(place => new ReplicaDescriptor(
                        cluster.Names[place % cluster.Names.Length],
                        cluster.NewId()
                    )),
            ]
        );
}
