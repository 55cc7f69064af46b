using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Simulation.Cluster;

/// <summary>A keyspace whose ranges lie where a run wants them, and not where the ring would put them.</summary>
/// <param name="Keyspace">Its row.</param>
/// <param name="Starts">The first routing key of each range.</param>
/// <param name="VotersOf">Gets the place of a range, and returns the places of its machines.</param>
internal sealed record PlacedKeyspace(
    KeyspaceDescriptor Keyspace,
    byte[][] Starts,
    Func<int, IEnumerable<int>> VotersOf
)
{
    public void CreateIn(SimulatedCluster cluster) => cluster.Insist("the keyspace", async node =>
        {
            var view = await node.Catalog.RefreshAsync(CancellationToken.None);
            var keyspace = Keyspace with { CreatedAt = node.Timestamps.Now() };
            var ranges = Enumerable.Range(0, Starts.Length).Select(number => Plan(cluster, view, number));
            if (view.FindKeyspace(keyspace.Name) is null)
                await node.Catalog.TryChangeAsync(
                    view,
                    view.Catalog with
                    {
                        NextRangeId = view.Catalog.NextRangeId + Starts.Length,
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

    private RangeDescriptor Plan(SimulatedCluster cluster, CatalogSnapshot view, int number) =>
        new(
            new(view.Catalog.NextRangeId + number),
            Keyspace.Name,
            Starts[number],
            Starts.ElementAtOrDefault(number + 1),
            Generation: 1,
            [
                .. VotersOf(number)
                    .Select(place => new ReplicaDescriptor(
                        cluster.Names[place % cluster.Names.Length],
                        cluster.NewId()
                    )),
            ]
        );
}
