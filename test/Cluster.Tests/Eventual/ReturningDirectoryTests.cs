using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Nodes;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Eventual;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Eventual;

/// <summary>A node ran with an empty directory, and its real one comes back.</summary>
public sealed class ReturningDirectoryTests
{
    private const int Forgotten = 2111;
    private const int SetAside = 2115;
    private const int Reinstated = 2116;

    [LongFact]
    public async Task An_only_replica_serves_again_and_one_that_is_too_old_keeps_its_files()
    {
        using var directory = new TestDirectory();
        var soon = EventualOptions.Default with
        {
            TombstoneAge = TimeSpan.Zero,
            CompareInterval = TimeSpan.FromSeconds(1),
            RoundInterval = TimeSpan.FromSeconds(1),
        };
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1, 1, 1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            (_, services) => services.AddSingleton(soon)
        );
        var (single, triple) = (await CreateAsync("single", 1), await CreateAsync("triple", 3));
        var node = (await cluster.UntilAgreedAsync("single"))[0].Descriptor.Replicas[0].Node[^1] - '0';
        var (data, aside) = (Path.Combine(directory.Path, $"Silo_{node}"), Path.Combine(directory.Path, "aside"));
        await cluster.StopAsync(node);
        Directory.Move(data, aside);
        await cluster.RestartAsync(node);
        await cluster.UntilAgreedAsync("single");
        await cluster.UntilAgreedAsync("triple");
        await cluster.RefreshViewsAsync();
        Assert.Null((await triple.DeleteAsync(node, "k", EventualLevel.All)).Failure);
        await cluster.UntilAsync(() =>
            Task.FromResult(Enumerable.Range(0, 3).Any(each => cluster.HasLogged(each, Forgotten)))
        );

        await cluster.StopAsync(node);
        Directory.Delete(data, recursive: true);
        Directory.Move(aside, data);
        await cluster.RestartAsync(node);

        await cluster.UntilAgreedAsync("single");
        await cluster.UntilAgreedAsync("triple");
        await cluster.RefreshViewsAsync();
        Assert.Equal(["v"], await single.ValuesAsync(node, "k", EventualLevel.All));
        Assert.Empty(await triple.ValuesAsync(node, "k", EventualLevel.All));
        var kept = Assert.Single(Directory.GetDirectories(Path.Combine(data, "ranges"), "*.aside-*"));
        Assert.NotEmpty(Directory.GetFiles(kept));
        Assert.True(cluster.HasLogged(node, SetAside, "'triple'", "1 keys", kept));
        await cluster.UntilAsync(() => Task.FromResult(cluster.HasLogged(node, Reinstated, "'single'")));

        async Task<EventualClient> CreateAsync(string name, int factor)
        {
            var keyspace = new KeyspaceDescriptor
            {
                Name = name,
                Family = KeyspaceFamily.Eventual,
                Partitioning = KeyspacePartitioning.Hash,
                Partitions = 1,
                ReplicationFactor = factor,
            };
            await cluster.Keyspaces(0).CreateAsync(keyspace, TestContext.Current.CancellationToken);
            await cluster.RefreshViewsAsync();
            var client = new EventualClient(cluster, name);
            Assert.Null((await client.PutAsync(0, "k", "v", EventualLevel.All)).Failure);
            return client;
        }
    }

    /// <summary>As when the partition has moved away while the earlier replica waited.</summary>
    [LongFact]
    public Task Two_replicas_of_one_node_leave_one_partition() => LeaveAsync(waiting: 0, gone: 2);

    [LongFact]
    public Task Replicas_that_must_wait_block_no_others() => LeaveAsync(waiting: 24, gone: 1);

    /// <summary>Lists replicas as leaving, and waits until only those are listed that must wait.</summary>
    /// <param name="waiting">Partitions whose replicas cannot leave, because their rows name them.</param>
    /// <param name="gone">Replicas of each other partition, which the node does not have.</param>
    private static async Task LeaveAsync(int waiting, int gone)
    {
        var token = TestContext.Current.CancellationToken;
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1],
            new StorageOptions(),
            new Network(),
            buriesFast: false
        );
        var meta = cluster.Service<MetaRequests>(0);
        var ranges = (await meta.RefreshAsync(token)).FindKeyspace(SystemKeyspaces.Cache)!.Ranges;
        var others = ranges.Skip(waiting).ToList();
        Assert.NotEmpty(others);

        await cluster.UntilAsync(async () =>
            await meta.RefreshAsync(token) is var now
            && await meta.TryChangeAsync(
                now,
                now.Catalog,
                [
                    .. ranges.Take(waiting).Select(range => Leave(range, range.Replicas)),
                    .. others.Select(range => Leave(range, NewOn(range.Replicas[0].Node))),
                ],
                token
            )
        );

        await cluster.UntilAsync(async () =>
            await meta.RefreshAsync(token) is var now
            && others.TrueForAll(range => now.FindMove(range.Id)?.Leaving is null or [])
        );

        IEnumerable<ReplicaDescriptor> NewOn(string node) =>
            Enumerable.Range(0, gone).Select(_ => new ReplicaDescriptor(node, Guid.NewGuid()));

        static MetaChange Leave(RangeDescriptor range, IEnumerable<ReplicaDescriptor> replicas) =>
            MetaChange.Put(
                MetaRows.MoveKey(range.Id),
                new MoveRow(range.Id, Operation: "", [.. range.Nodes]) { IsReached = true, Leaving = [.. replicas] }
            );
    }
}
