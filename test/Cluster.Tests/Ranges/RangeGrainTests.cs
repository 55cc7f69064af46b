using GrainDb.Cluster.Tests.Eventual;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Replication;
using GrainDb.Engine.Control;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Ranges;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;
using Orleans.Core.Internal;

namespace GrainDb.Cluster.Tests.Ranges;

/// <summary>A leadership or an open replica lasts as long as its grain, as Orleans sees that.</summary>
public sealed class RangeGrainTests(ThreeNodes nodes) : IClassFixture<ThreeNodes>
{
    private static readonly int[] Nodes = [0, 1, 2];

    private readonly GrainDbCluster _cluster = nodes.Cluster;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private IGrainFactory Grains => _cluster.Service<IGrainFactory>(0);

    [Fact]
    public async Task No_write_fails_while_all_grains_of_a_range_are_deactivated_and_versions_come_from_its_files()
    {
        var range = await WatchedRange.CreateAsync(_cluster, "deactivated");
        var old = await _cluster.PutAsync(0, range.Keyspace, "k", "old");
        Assert.Null((await _cluster.PutAsync(0, range.Keyspace, "k", "new")).Failure);
        var load = new WriteLoad(_cluster, range.Keyspace, 0, 1, 2, 0, 1, 2);

        for (var round = 0; round < 3; round++)
        {
            await load.ProgressAsync(20);
            var before = Array.ConvertAll(Nodes, node => range.Host(node).FindOpen(range.Id));
            await DeactivateAsync([
                .. Ids(GrainTypes.Leader, range.Id, Nodes),
                .. Ids(GrainTypes.Replica, range.Id, Nodes),
            ]);
            await UntilOnAllAsync(node => range.Host(node).FindOpen(range.Id) is { } open && open != before[node]);
        }

        await load.ProgressAsync(20);
        await load.StopAsync();
        Assert.Empty(load.Failed.Select(write => write.Result.Failure));
        await load.AssertTrueAsync(0);
        Assert.Equal("old"u8.ToArray(), (await _cluster.GetAsync(1, range.Keyspace, "k", old.Version)).Value.ToArray());
        Assert.All(Nodes, node => Assert.NotEqual(0, _cluster.Service<NodeStorage>(node).CheckpointBytes(range.Id)));
    }

    [Fact]
    public async Task No_write_fails_while_all_grains_of_an_eventual_partition_are_deactivated()
    {
        var (client, range) = await CreateEventualAsync("carts");
        var hosts = Array.ConvertAll(Nodes, _cluster.Service<EventualHost>);
        var rounds = DeactivateInRoundsAsync();

        await Task.WhenAll(Enumerable.Range(0, 6).Select(WriteAndCheckAsync).Append(rounds));

        async Task DeactivateInRoundsAsync()
        {
            for (var round = 0; round < 5; round++)
            {
                var before = Array.ConvertAll(hosts, host => host.FindOpen(range));
                await DeactivateAsync(Ids(GrainTypes.EventualReplica, range, Nodes));
                await UntilOnAllAsync(node => hosts[node].FindOpen(range) is { } open && open != before[node]);
            }
        }

        async Task WriteAndCheckAsync(int writer)
        {
            var written = 0;
            while (!rounds.IsCompleted)
            {
                var key = $"{writer}-{written++}";
                Assert.Null((await client.PutAsync(writer % 3, key, "v")).Failure);
                Assert.Equal(["v"], await client.ValuesAsync(writer % 3, key));
            }

            for (var i = 0; i < written; i++)
                Assert.Equal(["v"], await client.ValuesAsync(0, $"{writer}-{i}"));
        }
    }

    [Fact]
    public async Task A_leader_s_deactivation_does_not_wait_for_a_change_feed()
    {
        var range = await WatchedRange.CreateAsync(_cluster, "followed");
        var leader = Ids(GrainTypes.Leader, range.Id, range.Order[0]);
        var request = new RangeChanges
        {
            After = (await _cluster.PutAsync(0, range.Keyspace, "k", "v")).Version,
            Generation = range.Descriptor.Generation,
            Wait = ChangeLimits.MaxRangeWait,
        };
        var waiting = Grains.GetGrain<IRangeLeaderGrain>(leader[0]).ChangesAsync(request, Token);

        await DeactivateAsync(leader);

        Assert.Equal(ErrorCode.RangeMoved, (await waiting).Failure?.Code);
    }

    [Fact]
    public async Task A_leader_s_deactivation_does_not_wait_for_a_long_command()
    {
        var range = await WatchedRange.CreateAsync(_cluster, "commanded");
        var leader = Ids(GrainTypes.Leader, range.Id, range.Order[0]);
        await UntilActiveAsync(leader, [.. leader]);
        var (begun, ended) = (new TaskCompletionSource(), new TaskCompletionSource<int>());
        var activation = _cluster.Service<RoleActivations>(range.Order[0]).Find(RangeRole.Leader, range.Id)!;
        var command = activation.RunLongAsync(() =>
        {
            begun.SetResult();
            return ended.Task;
        });
        await begun.Task;

        await DeactivateAsync(leader);

        Assert.Equal(
            ErrorCode.OutcomeUnknown,
            (await Assert.ThrowsAsync<GrainDbException>(() => command)).Failure.Code
        );
        ended.SetResult(0);
    }

    [Fact, OnlyInCi]
    public async Task Grains_follow_their_roles_and_end_with_their_keyspaces()
    {
        var range = await WatchedRange.CreateAsync(_cluster, "strong");
        var (client, partition) = await CreateEventualAsync("eventual");
        var address = Grains.GetGrain<IKeyRangeGrain>(range.Id.Value).GetGrainId();
        GrainId[] replicas =
        [
            .. Ids(GrainTypes.Replica, range.Id, Nodes),
            .. Ids(GrainTypes.EventualReplica, partition, Nodes),
        ];
        GrainId[] all = [address, .. replicas, .. Ids(GrainTypes.Leader, range.Id, Nodes)];

        await _cluster.View(0).TransferLeaderAsync(range.Id, $"Silo_{range.Order[1]}", Token);
        await UntilActiveAsync(all, [address, .. replicas, .. Ids(GrainTypes.Leader, range.Id, range.Order[1])]);

        // Orleans takes a grain for idle whose requests are local.
        var open = _cluster.Service<EventualHost>(0).FindOpen(partition);
        var acceptor = range.Host(range.Order[1]).FindOpen(range.Id);
        await Grains.GetGrain<IManagementGrain>(0).ForceActivationCollection(TimeSpan.Zero, Token);
        Assert.Null((await client.PutAsync(0, "k", "v")).Failure);
        Assert.Same(open, _cluster.Service<EventualHost>(0).FindOpen(partition));
        Assert.Same(acceptor, range.Host(range.Order[1]).FindOpen(range.Id));

        await Grains.GetGrain<IKeyRangeGrain>(address).CheckpointAsync();
        await _cluster.Keyspaces(0).DeleteAsync("strong", Token);
        await _cluster.Keyspaces(0).DeleteAsync("eventual", Token);
        await UntilActiveAsync(all, []);
    }

    private static GrainId[] Ids(string type, RangeId range, params int[] on) =>
        Array.ConvertAll(on, node => GrainId.Create(type, $"{range}@Silo_{node}"));

    private async Task<(EventualClient Client, RangeId Partition)> CreateEventualAsync(string name)
    {
        var client = await _cluster.CreateEventualAsync(name, ConflictPolicy.Siblings, partitions: 1);
        Assert.Null((await client.PutAsync(0, "first", "v", EventualLevel.All)).Failure);
        return (client, _cluster.Service<CatalogCache>(0).Current!.FindKeyspace(name)!.Ranges[0].Id);
    }

    private Task DeactivateAsync(GrainId[] grains) =>
        Task.WhenAll(grains.Select(id => Grains.GetGrain<IGrainManagementExtension>(id).DeactivateOnIdle().AsTask()));

    private Task UntilOnAllAsync(Predicate<int> holds) =>
        _cluster.UntilAsync(() => Task.FromResult(Array.TrueForAll(Nodes, holds)));

    private Task UntilActiveAsync(GrainId[] among, HashSet<GrainId> expected) =>
        _cluster.UntilAsync(async () =>
        {
            var active = await Grains.GetGrain<IManagementGrain>(0).GetDetailedGrainStatistics();
            return expected.SetEquals(active.Select(grain => grain.GrainId).Intersect(among));
        });
}
