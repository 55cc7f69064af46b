using System.Text;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Cluster.Tests.Topology;

/// <summary>A node is drained while its ranges have their versions in runs, and flush and merge all the time.</summary>
public sealed class DrainedRunsTests
{
    private const string Keyspace = "drained";
    private const int Keys = 24;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task The_runs_of_all_its_ranges_move_with_their_history_and_leave_its_disk()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1, 1],
            new StorageOptions { RunUse = RunUse.Always, MaintenanceInterval = TimeSpan.FromMilliseconds(100) }
        );
        await cluster
            .Keyspaces(0)
            .CreateAsync(
                new()
                {
                    Name = Keyspace,
                    Partitioning = KeyspacePartitioning.Hash,
                    Partitions = 4,
                },
                Token
            );
        var first = await PutAllAsync(0);
        var ranges = (await cluster.Service<CatalogCache>(0).RefreshAsync(Token)).FindActive(Keyspace)!.Ranges;
        var name = ranges[0].Nodes.First();
        var drained = cluster.Service<NodeStorage>(cluster.Nodes.ToList().FindIndex(node => node.Name == name));
        var replicas = ranges
            .Where(range => range.On(name) is not null)
            .Select(range => drained.DirectoryOf(range.Id))
            .ToList();
        await cluster.UntilAsync(() =>
            Task.FromResult(replicas.TrueForAll(path => Directory.GetFiles(path, "*.run") is not []))
        );
        var topology = cluster.Service<IClusterTopology>(0);

        var (id, round) = ((await topology.DrainAsync(name, Token)).Id, 0);
        do await PutAllAsync(++round);
        while ((await topology.GetOperationAsync(id, Token))!.State == OperationState.Running);

        Assert.Equal(OperationState.Done, (await topology.GetOperationAsync(id, Token))!.State);
        await cluster.UntilAsync(() => Task.FromResult(!replicas.Exists(Directory.Exists)));
        for (var key = 0; key < Keys; key++)
        {
            var (now, then) = (
                await cluster.GetAsync(1, Keyspace, $"k{key}"),
                await cluster.GetAsync(1, Keyspace, $"k{key}", first)
            );
            Assert.Equal(
                ($"{round}", "0"),
                (Encoding.UTF8.GetString(now.Value.Span), Encoding.UTF8.GetString(then.Value.Span))
            );
        }

        async Task<Timestamp> PutAllAsync(int value)
        {
            var results = await Task.WhenAll(
                Enumerable.Range(0, Keys).Select(key => cluster.PutAsync(0, Keyspace, $"k{key}", $"{value}"))
            );
            Assert.All(results, result => Assert.Null(result.Failure));
            return results.Max(result => result.Version);
        }
    }
}
