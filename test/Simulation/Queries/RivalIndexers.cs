using GrainDb.Engine.Queries;
using GrainDb.Engine.Time;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Queries;

/// <summary>
/// Runs further indexers on any node, as former leaders would, and ends each between its transactions.
/// </summary>
internal sealed class RivalIndexers(SimulatedCluster cluster)
{
    public void Start()
    {
        if (!cluster.AreThingsBreaking)
            return;
        cluster.Begin(cluster[cluster.Any(cluster.Names)], RunAsync);
        cluster.World.Schedule(TimeSpan.FromSeconds(cluster.Random.NextDouble()), owner: null, Start);
    }

    private async Task RunAsync(NodeProcess node)
    {
        if (node.Catalog.Current is not { Indexes.Count: > 0 } view)
            return;
        var indexer = new Indexer(cluster.Any(view.Indexes.Values), node.Node.Queries.Context);
        using var life = new CancellationTokenSource(
            TimeSpan.FromSeconds(Math.Pow(cluster.Random.NextDouble(), 4)),
            node.Time
        );
        while (!life.IsCancellationRequested && !cluster.HasFailed)
        {
            var round = indexer.RoundAsync(life.Token);
            await round.Quietly();
            cluster.Expect(!round.IsFaulted, $"an indexer throws: {round.Exception}");
        }
    }
}
