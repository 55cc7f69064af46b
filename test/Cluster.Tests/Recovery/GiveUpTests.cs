using System.Net;
using System.Text;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Leases;
using GrainDb.Cluster.Tests.Regions;
using GrainDb.Cluster.Tests.Replication;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Leases;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Hosting;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Recovery;

/// <summary>The key "a" has a value that is a block of its own, and the first one of its run.</summary>
public sealed class GiveUpTests
{
    private static readonly string Large = new('v', RunSizes.Default.BlockBytes);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task A_value_that_no_replica_can_read_is_given_up_on_all_of_them()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1, 1, 1], new StorageOptions());
        var range = await WatchedRange.CreateAsync(cluster, "damaged");
        await cluster.PutAsync(0, "damaged", "a", "older");
        await DamageAsync(cluster, range, range.Order);
        Assert.Equal(
            ErrorCode.PlanOutdated,
            (await Assert.ThrowsAsync<GrainDbException>(ConfirmWronglyAsync)).Failure.Code
        );

        await GiveUpAsync(cluster, cluster.Service<IRangeDamage>(0), range.Id);

        var at = (await cluster.PutAsync(0, "damaged", "later", "value")).Version;
        await range.AssertSameStateAsync(at, atLeast: 2);
        Assert.True(await cluster.GetAsync(0, "damaged", "a") is { Failure: null, Found: false });

        Task ConfirmWronglyAsync() => cluster.Service<IRangeDamage>(0).GiveUpAsync(range.Id, "0123456789abcdef", Token);
    }

    [LongFact]
    public async Task A_recovery_from_a_damaged_replica_keeps_all_that_it_can_read()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(directory, [1, 1, 1], new StorageOptions());
        await cluster.Keyspaces(0).CreateAsync(new KeyspaceDescriptor { Name = "pair", ReplicationFactor = 2 }, Token);
        var range = await WatchedRange.FindAsync(cluster, "pair");
        var (kept, lost) = (range.Order[0], range.Order[1]);
        await DamageAsync(cluster, range, kept, lost);
        await cluster.Service<IReplicaStore>(lost).StopAsync(range.Id);
        await range.Host(lost).UnloadAsync(range.Id, Token);
        Directory.Delete(cluster.Service<NodeStorage>(lost).DirectoryOf(range.Id), recursive: true);
        await range.Host(lost).FindAsync(range.Id);

        var (recovery, request) = (cluster.Service<IRecovery>(kept), new RecoveryRequest([], null));
        var preview = await recovery.PreviewAsync(request, Token);
        Assert.Contains(preview.Warnings, warning => warning.EndsWith($"give-up {range.Id}", StringComparison.Ordinal));
        Assert.Matches("left a trace.*second holder.*take effect again", string.Join(' ', preview.Warnings));
        await recovery.RecoverAsync(request, preview.Plan, Token);
        await GiveUpAsync(cluster, cluster.Service<IRangeDamage>(kept), range.Id);

        await cluster.UntilAsync(async () => (await cluster.GetAsync(kept, "pair", "first")).Found);
        Assert.True(await cluster.GetAsync(kept, "pair", "a") is { Failure: null, Found: false });
    }

    [LongTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_forced_failover_from_a_damaged_reader_keeps_all_that_it_can_read(bool isKnownBefore)
    {
        await using var cluster = await ForcedFailoverTests.StartAsync(nodes: 1, readers: "us");
        var (eu, us) = (cluster.Nodes[0], cluster.Nodes[1]);
        var range = ForcedFailoverTests.RangesOf(eu, "bank")[0].Id;
        using var large = await ForcedFailoverTests.SendAsync(eu, HttpMethod.Put, "/v1/kv/bank/a", $"\"{Large}\"");
        using var small = await ForcedFailoverTests.SendAsync(eu, HttpMethod.Put, "/v1/kv/bank/b", "2");
        Assert.True(Timestamp.TryParse(small.Headers.ETag!.Tag.Trim('"'), out var version));
        await ForcedFailoverTests.UntilReadersHaveAsync(cluster, us, version);
        await cluster.CutRegionAsync("eu");
        var reader = us.Services.GetRequiredService<ReplicaHost>().FindOpen(range)!.Replica;
        await FlushAsync(cluster, reader);
        Damage(reader, isKnownBefore);

        var preview = await ForcedFailoverTests.PreviewAsync(cluster, us);
        Assert.Equal(isKnownBefore, preview.GetRawText().Contains("graindb give-up", StringComparison.Ordinal));
        Assert.True(Timestamp.TryParse(preview.GetProperty("acceptLossAfter").GetString(), out var upTo));
        await ForcedFailoverTests.ForceAsync(cluster, us, upTo, () =>
            GiveUpAsync(cluster, us.Services.GetRequiredService<IRangeDamage>(), range)
        );

        using var lost = await ForcedFailoverTests.SendAsync(us, HttpMethod.Get, "/v1/kv/bank/a");
        using var kept = await ForcedFailoverTests.SendAsync(us, HttpMethod.Get, "/v1/kv/bank/b");
        Assert.Equal((HttpStatusCode.NotFound, HttpStatusCode.OK), (lost.StatusCode, kept.StatusCode));
    }

    [LongFact]
    public async Task Giving_up_the_rows_of_a_lease_frees_its_lock()
    {
        await using var cluster = await LeaseHttp.StartAsync(1);
        var (node, damage) = (cluster.Nodes[0], cluster.Service<IRangeDamage>(0));
        var lease = LeaseRows.Of("system.leases", await node.HoldAsync("default/lock", "1h"));
        var range = ForcedFailoverTests.RangesOf(node, lease.Keyspace)[0].Id;
        var replica = cluster.Service<ReplicaHost>(0).FindOpen(range)!.Replica;
        await FlushAsync(cluster, replica);
        Damage(replica, isKnown: true, Encoding.ASCII.GetString(lease.Head));

        GiveUpPlan? preview = null;
        await cluster.UntilAsync(async () => (preview = await damage.PreviewAsync(range, Token)).Gaps.Count > 0);
        await node.ExpectAsync(200, "GET /v1/kv/default/lock");
        await damage.GiveUpAsync(range, preview!.Plan, Token);

        await cluster.UntilGoneAsync(node, "default/lock");
    }

    private static async Task GiveUpAsync(GrainDbCluster cluster, IRangeDamage damage, RangeId range)
    {
        GiveUpPlan? preview = null;
        await cluster.UntilAsync(async () => (preview = await damage.PreviewAsync(range, Token)).Gaps.Count > 0);
        Assert.Equal("the key 'a'", Assert.Single(preview!.Gaps).Gap.Describe());
        Assert.Matches("keeps its other writes.*second holder", string.Join(' ', preview.Warnings));
        await damage.GiveUpAsync(range, preview.Plan, Token);
    }

    /// <summary>No node learns of its damage while another one is still sound.</summary>
    private static async Task DamageAsync(GrainDbCluster cluster, WatchedRange range, params int[] nodes)
    {
        var version = (await cluster.PutAsync(nodes[0], range.Keyspace, "a", Large)).Version;
        var replicas = Array.ConvertAll(nodes, node => range.Host(node).FindOpen(range.Id)!.Replica);
        foreach (var replica in replicas)
        {
            await cluster.UntilAsync(() => Task.FromResult(replica.AppliedTimestamp >= version));
            await FlushAsync(cluster, replica);
        }

        Array.ForEach(replicas, replica => Damage(replica, isKnown: false));
        Array.ForEach(replicas, replica => Damage(replica, isKnown: true));
    }

    private static Task FlushAsync(GrainDbCluster cluster, RangeReplica replica) =>
        cluster.UntilAsync(() =>
        {
            replica.Flush();
            return Task.FromResult(replica.Checkpoint(Token) is not null);
        });

    private static void Damage(RangeReplica replica, bool isKnown, string firstKey = "a")
    {
        var (files, directory) = (new NativeFileSystem(), replica.Options.Directory);
        var run = RunVerifier
            .FilesOf(files, directory)
            .Last(file => Encoding.ASCII.GetString(file.FirstKey) == firstKey);
        using (var file = files.Open(Path.Combine(directory, WalFileNames.Run(run.Id))))
            file.Write(0, "damage"u8);
        if (isKnown)
            replica.Options.Runs!.Scrub(files, directory, _ => true);
    }
}
