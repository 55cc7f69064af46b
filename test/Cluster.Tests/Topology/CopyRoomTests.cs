using System.Text;
using GrainDb.Cluster.Tests.Backups;
using GrainDb.Cluster.Tests.Eventual;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Regions;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Microsoft.Extensions.DependencyInjection;
using static GrainDb.Cluster.Tests.Regions.ForcedFailoverTests;

namespace GrainDb.Cluster.Tests.Topology;

/// <summary>Whatever copies a range asks for room first. The disks take writes, but no copy of a megabyte.</summary>
public sealed class CopyRoomTests : IDisposable
{
    private const int CopyRefused = 1113;
    private const int Keys = 8;

    private readonly TestDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [LongFact]
    public async Task A_range_stays_whole_until_there_is_room_for_its_upper_part()
    {
        await using var cluster = await GrainDbCluster.StartAsync(_directory, [1], new StorageOptions());
        await cluster.Keyspaces(0).CreateAsync(new KeyspaceDescriptor { Name = "shop" }, Token);
        await FillAsync(cluster, "shop");
        var range = RangesOf(cluster.Nodes[0], "shop")[0].Id;
        MakeTight(cluster, 0);

        var refused = await Assert.ThrowsAsync<GrainDbException>(() => SplitAsync(cluster, range, "n1"));

        Assert.Equal((ErrorCode.Unavailable, Outcome.NotApplied), (refused.Failure.Code, refused.Failure.Outcome));
        Assert.Single(RangesOf(cluster.Nodes[0], "shop"));
        await UntilWaitingAsync(cluster, range, "Silo_0");
        Assert.True(cluster.HasLogged(0, CopyRefused));
        Assert.True((await cluster.GetAsync(0, "shop", "n7")).Found);

        await SplitAsync(cluster, range, "n7"); // only the upper part counts
        Assert.True((await cluster.GetAsync(0, "shop", "n7")).Found);
        Assert.Null((await cluster.View(0).GetRangeAsync(range, Token)).WaitingFor);
    }

    [LongTheory]
    [InlineData(KeyspaceFamily.Strong)]
    [InlineData(KeyspaceFamily.Eventual)]
    public async Task A_move_waits_for_room_and_its_operation_says_so(KeyspaceFamily family)
    {
        await using var cluster = await GrainDbCluster.StartAsync(_directory, [1, 1, 1, 1], new StorageOptions());
        var keyspace = new KeyspaceDescriptor
        {
            Name = "shop",
            Family = family,
            ReplicationFactor = 3,
            Partitioning = KeyspacePartitioning.Hash,
            Partitions = 1,
        };
        await cluster.Keyspaces(0).CreateAsync(keyspace, Token);
        await FillAsync(cluster, "shop", family);
        var range = RangesOf(cluster.Nodes[0], "shop")[0];
        var spare = Enumerable.Range(0, 4).Single(node => range.On(cluster.Nodes[node].Name) is null);
        MakeTight(cluster, spare);
        var topology = cluster.Service<IClusterTopology>(0);

        var id = (await topology.DrainAsync(range.Replicas[2].Node, Token)).Id;

        OperationView? seen = null;
        await cluster.UntilAsync(async () =>
            (seen = await topology.GetOperationAsync(id, Token))
                is { State: OperationState.Done }
                    or { WaitingFor: not null }
        );
        Assert.StartsWith($"node Silo_{spare} has no free space", seen!.WaitingFor, StringComparison.Ordinal);
        Assert.Null(cluster.Service<NodeStorage>(spare).FindReplica(range.Id));
        cluster.SetFreeBytes(spare, bytes: null);
        await cluster.UntilAsync(async () =>
            (await topology.GetOperationAsync(id, Token))!.State == OperationState.Done
        );
    }

    [LongFact]
    public async Task A_new_reader_a_readers_split_and_a_successor_wait_for_room()
    {
        var patient = ReplicationOptions.Default with { ReaderTimeout = Hanging.Limit };
        await using var cluster = await StartAsync(nodes: 1, readers: "us", silo =>
            silo.Services.AddSingleton(patient)
        );
        var (eu, us) = (cluster.Nodes[0], cluster.Nodes[1]);
        await FillAsync(cluster, "bank");
        await UntilReadersHaveAsync(cluster, us, (await cluster.PutAsync(0, "bank", "z", "")).Version);
        var range = RangesOf(eu, "bank")[1].Id;
        MakeTight(cluster, 1);
        MakeTight(cluster, 2);

        await JsonAsync(
            eu,
            HttpMethod.Patch,
            "/v1/keyspaces/bank",
            """{"regions":{"home":"eu","readers":["us","ap"]}}"""
        );
        await UntilWaitingAsync(cluster, range, "ap1");
        Assert.Null(cluster.Service<NodeStorage>(2).FindReplica(range));

        var refused = await Assert.ThrowsAsync<GrainDbException>(() => SplitAsync(cluster, range, "n1"));
        Assert.StartsWith("node us1 has no free space", refused.Failure.Detail, StringComparison.Ordinal);

        await cluster.KillAsync(eu);
        var preview = await PreviewAsync(cluster, us);
        Assert.Contains(preview.GetProperty("warnings").EnumerateArray(), warning =>
            warning.GetString()!.StartsWith("Successors on node us1", StringComparison.Ordinal)
        );
        await ForceAsync(cluster, us, TimestampOf(preview.GetProperty("acceptLossAfter").GetString()!), async () =>
        {
            await UntilWaitingAsync(cluster, ViewOf(us).FindSuccession(range)!.Successor, "us1");
            cluster.SetFreeBytes(1, bytes: null);
        });
        Assert.True((await cluster.GetAsync(1, "bank", "n7")).Found);
    }

    [LongFact]
    public async Task A_reader_without_room_for_a_split_that_it_has_missed_keeps_the_upper_part_and_takes_no_snapshot()
    {
        await using var cluster = await StartAsync(nodes: 1, readers: "us");
        var (eu, us) = (cluster.Nodes[0], cluster.Nodes[1]);
        await FillAsync(cluster, "bank");
        await UntilReadersHaveAsync(cluster, us, (await cluster.PutAsync(0, "bank", "z", "")).Version);
        var range = RangesOf(eu, "bank")[1];
        MakeTight(cluster, 1);
        await cluster.CutRegionAsync("us");
        await cluster.UntilAsync(() => cluster.Service<CatalogCache>(0).TryRefreshAsync(Hanging.Limit, Token));
        var upper = await SplitAsync(cluster, range.Id, "n1");

        await cluster.HealAsync();
        await cluster.UntilAsync(() => Task.FromResult(RangesOf(us, "bank").Count == 3));
        await UntilWaitingAsync(cluster, upper.Id, "us1");

        await new CopyWatch(cluster.Nodes, "bank", ["n1", "n7"]).AssertTwoRegionsAsync();
        var reader = cluster
            .Service<IGrainFactory>(1)
            .GetGrain<IReplicaGrain>(new ReplicaKey(range.Id, us.Name).ToString());
        var chunk = new SnapshotChunk
        {
            Replica = range.Readers![0].Id,
            Epoch = Epoch.Zero,
            Sender = new(eu.Name, Guid.Empty),
            Lsn = default,
            LsnEpoch = default,
            Timestamp = default,
            Index = 0,
            Count = 1,
            Crc = 0,
            Block = default,
        };
        Assert.Equal(AppendOutcome.Unable, (await reader.ReceiveSnapshotAsync(chunk)).Outcome);
    }

    [LongFact]
    public async Task A_restore_that_does_not_fit_fails_before_it_writes()
    {
        await using var nodes = await BackupCluster.StartAsync(nodes: 1, _directory);
        await nodes.Cluster.Keyspaces(0).CreateAsync(new KeyspaceDescriptor { Name = "shop" }, Token);
        await FillAsync(nodes.Cluster, "shop");
        await nodes.BackUpAsync(new("all"));
        MakeTight(nodes.Cluster, 0);

        var error = await nodes.ErrorOfAsync(
            await nodes.BeginAsync(new RestoreRequest("all", Keyspace: "shop", As: "again"))
        );

        Assert.Matches("^keyspace 'again' is not restored: node .* has no free space", error);
    }

    private static void MakeTight(GrainDbCluster cluster, int node) =>
        cluster.SetFreeBytes(
            node,
            cluster.Service<StorageOptions>(node).Wal.ReservedFreeBytes
                + cluster.Service<NodeOptions>(node).MaxValueBytes
                + (1 << 20)
        );

    private static async Task FillAsync(
        GrainDbCluster cluster,
        string keyspace,
        KeyspaceFamily family = KeyspaceFamily.Strong
    )
    {
        var value = new string('v', 150_000);
        foreach (var key in Enumerable.Range(0, Keys).Select(number => $"n{number}"))
        {
            Assert.Null(
                family == KeyspaceFamily.Strong
                    ? (await cluster.PutAsync(0, keyspace, key, value)).Failure
                    : (await new EventualClient(cluster, keyspace).PutAsync(0, key, value)).Failure
            );
        }
    }

    private static Task<RangeDescriptor> SplitAsync(GrainDbCluster cluster, RangeId range, string key) =>
        cluster.View(0).SplitAsync(range, Encoding.UTF8.GetBytes(key), Token);

    private static Task UntilWaitingAsync(GrainDbCluster cluster, RangeId range, string node) =>
        cluster.UntilAsync(async () =>
            (
                await cluster.View(Math.Min(1, cluster.Nodes.Count - 1)).GetRangeAsync(range, Token)
            ).WaitingFor?.StartsWith($"node {node} has no free space", StringComparison.Ordinal) == true
        );
}
