using System.Text;
using GrainDb.Engine.Catalog;
using GrainDb.Histories;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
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
        var keyspace = Descriptor with
        {
            ReplicationFactor = profile.Voters,
            Regions = profile.HasRegions ? RegionLayout.RulesOf(profile, home: 0) : null,
        };
        var cuts = Enumerable
            .Range(1, profile.Ranges - 1)
            .Select(number => new[] { (byte)SimulatedRange.LetterOf(number) });
        new PlacedKeyspace(
            keyspace,
            [
                [],
                .. cuts,
            ],
            profile.VotersOf
        ).CreateIn(cluster);
        if (profile.HasRegions)
            cluster.Expect(
                cluster.Until(() => Ranges.TrueForAll(range => range.IsInAllRegions), SimulatedCluster.EndsWithin),
                "a region gets no reader"
            );
        cluster.RefreshViews();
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
}
