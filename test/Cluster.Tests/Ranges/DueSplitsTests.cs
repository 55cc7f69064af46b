using System.Text;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Replication;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Cluster.Tests.Ranges;

/// <summary>Ranges that are split without an operator.</summary>
public sealed class DueSplitsTests
{
    private const int Clients = 64;

    private static CancellationToken CancellationToken => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task A_large_range_is_split_and_its_parts_go_to_nodes_that_had_none()
    {
        using var directory = new TestDirectory();
        await using var cluster = await StartAsync(directory, node =>
            (node.MaxRangeBytes, node.BalanceAfter) = (30_000, TimeSpan.Zero)
        );
        await cluster.UntilBalancedAsync();
        await cluster
            .Keyspaces(0)
            .CreateAsync(new KeyspaceDescriptor { Name = "shop", ReplicationFactor = 1 }, CancellationToken);
        var value = new string('v', 1000);

        for (var i = 0; i < 40; i++)
            Assert.Null((await cluster.PutAsync(i % 3, "shop", $"k{i:00}", value)).Failure);

        await cluster.UntilAsync(async () =>
            await RangesAsync(cluster, "shop") is [var lower, var upper]
            && !lower.Descriptor.Nodes.Intersect(upper.Descriptor.Nodes).Any()
        );
        for (var i = 0; i < 40; i++)
            Assert.Equal(
                value,
                Encoding.UTF8.GetString((await cluster.GetAsync(i % 3, "shop", $"k{i:00}")).Value.Span)
            );
        var shown = await cluster
            .Service<IClusterTopology>(1)
            .GetOperationAsync(
                OperationView.IdOfSplit((await RangesAsync(cluster, "shop"))[1].Descriptor.Id),
                CancellationToken
            );
        Assert.Equal((OperationKind.Split, OperationState.Done), (shown!.Kind, shown.State));
    }

    /// <summary>The range with the hot key is as busy as the other one, and for longer.</summary>
    [LongFact]
    public async Task A_busy_range_is_split_and_one_with_a_hot_key_names_it()
    {
        using var directory = new TestDirectory();
        await using var cluster = await StartAsync(directory, node =>
            (node.SplitAboveCores, node.SplitAfter) = (0.0001, TimeSpan.Zero)
        );
        await cluster.Keyspaces(0).CreateAsync(new KeyspaceDescriptor { Name = "busy" }, CancellationToken);
        await cluster.Keyspaces(0).CreateAsync(new KeyspaceDescriptor { Name = "hot" }, CancellationToken);
        using var rounds = new PeriodicTimer(TimeSpan.FromMilliseconds(500)); // the rate of the load

        await cluster.UntilAsync(async () =>
        {
            await rounds.WaitForNextTickAsync(CancellationToken);
            await PutAsync(cluster, "hot", client => client == 0 ? "cold" : "star");
            await PutAsync(cluster, "busy", client => $"k{client:00}");
            return (await RangesAsync(cluster, "busy"))
                    .Select(range => range.Leader)
                    .OfType<string>()
                    .Distinct()
                    .Count() > 1
                && (await RangesAsync(cluster, "hot")).Any(range => range.HotKey.AsSpan().SequenceEqual("star"u8));
        });

        Assert.Single(await RangesAsync(cluster, "hot"));
    }

    private static Task<GrainDbCluster> StartAsync(TestDirectory directory, Action<NodeOptions> configure) =>
        GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            (_, services) =>
            {
                services.AddPatientLeaders();
                configure(services.Node);
            }
        );

    private static Task<IReadOnlyList<RangeStatus>> RangesAsync(GrainDbCluster cluster, string keyspace) =>
        cluster.View(0).GetRangesAsync(keyspace, unhealthyOnly: false, CancellationToken);

    private static async Task PutAsync(GrainDbCluster cluster, string keyspace, Func<int, string> keyOf) =>
        Assert.All(
            await Task.WhenAll(
                Enumerable
                    .Range(0, Clients)
                    .Select(client => cluster.PutAsync(client % 3, keyspace, keyOf(client), "v"))
            ),
            result => Assert.Null(result.Failure)
        );
}
