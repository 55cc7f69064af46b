using System.Text;
using GrainDb.Cluster.Tests.Backups;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Regions;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Recovery;

namespace GrainDb.Cluster.Tests.Leases;

/// <summary>No restore, forced failover or recovery makes a key permanent that was put with a lease.</summary>
public sealed class LostLeaseTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task A_restore_deletes_the_keys_of_ended_leases_and_gives_the_others_back_to_theirs()
    {
        using var backups = new TestDirectory();
        string[] released = [.. Enumerable.Range(0, 12).Select(number => $"released/{number}")];
        string living;
        Timestamp held,
            moment;
        await using (var saved = await BackupCluster.StartAsync(1, backups))
        {
            var cluster = saved.Cluster;
            await cluster
                .Keyspaces(0)
                .CreateAsync(
                    new()
                    {
                        Name = "locks",
                        Partitioning = KeyspacePartitioning.Hash,
                        Partitions = 4,
                    },
                    Token
                );
            (living, var ended) = (await GrantAsync(cluster), await GrantAsync(cluster));
            foreach (var key in released)
                await PutAsync(cluster, ended, "locks", key);
            held = await PutAsync(cluster, living, "locks", "held");
            await PutAsync(cluster, ended, "locks", "left");
            moment = (await cluster.PutAsync(0, "locks", "left", "without the lease")).Version;
            await PutAsync(cluster, living, "locks", "held");
            await EndAsync(cluster, ended);
            await saved.BackUpAsync(new BackupRequest("full"));
        }

        await using var restored = await BackupCluster.StartAsync(1, backups);
        await restored.RestoreAsync(new RestoreRequest("full", moment));
        await restored.RestoreAsync(new RestoreRequest("full", moment, "locks", As: "copy"));
        await UntilSweptAsync(restored.Cluster, 0);

        string[] keyspaces = ["locks", "copy"];
        foreach (var keyspace in keyspaces)
        {
            foreach (var key in released)
                Assert.False(await ExistsAsync(restored.Cluster, 0, keyspace, key));
            Assert.Equal(held, (await restored.Cluster.GetAsync(0, keyspace, "held")).Version);
        }

        await EndAsync(restored.Cluster, living);
        foreach (var keyspace in keyspaces)
        {
            Assert.False(await ExistsAsync(restored.Cluster, 0, keyspace, "held"));
            Assert.True(await ExistsAsync(restored.Cluster, 0, keyspace, "left"));
        }
    }

    [LongFact]
    public async Task A_forced_failover_frees_the_locks_whose_grant_or_release_it_loses()
    {
        await using var cluster = await ForcedFailoverTests.StartAsync(nodes: 1, readers: "us");
        var (eu, us) = (cluster.Nodes[0], cluster.Nodes[1]);
        await us.ExpectAsync(201, "PUT /v1/keyspaces/west", "{'partitions':1,'regions':{'home':'us'}}");
        var (kept, ofUs) = (await eu.GrantAsync(), await us.HoldAsync("bank/released", "1h"));
        var before = await PutAsync(cluster, kept, "west", "before");
        await cluster.UntilAsync(() =>
            Task.FromResult(
                cluster.Service<CatalogCache>(1).Current!.FindActive(SystemKeyspaces.Leases)?.Ranges[0].Readers
                    is [_, ..]
            )
        );
        await ForcedFailoverTests.UntilReadersHaveAsync(cluster, us, before);
        var preview = await ForcedFailoverTests.PreviewAsync(cluster, us);
        Assert.True(Timestamp.TryParse(preview.GetProperty("acceptLossAfter").GetString(), out var upTo));
        Assert.Matches("left a trace.*second holder.*take effect again", preview.GetProperty("warnings").GetRawText());

        // The failover takes all this back in eu, and nothing of it in us.
        await eu.HoldAsync("west/granted", "1h");
        var after = await PutAsync(cluster, kept, "west", "after");
        await us.ExpectAsync(204, $"DELETE /v1/leases/{ofUs}");
        await us.ExpectAsync(200, "GET /v1/kv/west/granted");
        await cluster.KillAsync(eu);
        await ForcedFailoverTests.PreviewAsync(cluster, us);
        await ForcedFailoverTests.ForceAsync(cluster, us, upTo);

        await cluster.UntilGoneAsync(us, "west/granted");
        await cluster.UntilGoneAsync(us, "bank/released");
        await cluster.UntilAsync(async () => await us.KeysOfAsync(kept) is ["west/after", "west/before"]);
        Assert.Equal(after.ToString(), (await us.ExpectAsync(200, "GET /v1/kv/west/after")).Version);
        await us.ExpectAsync(204, $"DELETE /v1/leases/{kept}");
        await us.ExpectAsync(404, "GET /v1/kv/west/after");
    }

    [LongFact]
    public async Task The_recovery_of_leases_whose_files_are_lost_frees_their_locks_although_the_sweeping_node_dies()
    {
        await using var cluster = await LeaseHttp.StartAsync(3);
        var digest = (await PutResultAsync(cluster, await GrantAsync(cluster), "default", "lock")).LeaseDigest;
        var range = cluster.Service<CatalogCache>(0).Current!.FindActive(SystemKeyspaces.Leases)!.Ranges[0].Id;
        for (var node = 0; node < 3; node++)
        {
            var host = cluster.Service<ReplicaHost>(node);
            await cluster.Service<IReplicaStore>(node).StopAsync(range);
            await host.RetireAsync(range);
            await host.UnloadAsync(range, Token);
            Directory.Delete(cluster.Service<NodeStorage>(node).DirectoryOf(range), recursive: true);
            await host.FindAsync(range);
        }

        var (recovery, request) = (cluster.Service<IRecovery>(1), new RecoveryRequest([], null));
        await recovery.RecoverAsync(request, (await recovery.PreviewAsync(request, Token)).Plan, Token);
        await cluster.UntilGoneAsync(cluster.Nodes[1], "default/lock");

        // Stands for a key that the first node has not reached, or that an old leader has let survive.
        var missed = PutOf("missed") with { LeaseDigest = digest };
        var keys = cluster.Service<IKeyValueStore>(1);
        Assert.Null(
            (await keys.WriteAsync("default", missed, new(WriteLevel.Quorum, null), Hanging.Limit, Token)).Failure
        );
        await cluster.UntilAsync(() => Task.FromResult(cluster.Service<CatalogCache>(1).Current!.Moves.Count == 0));
        await cluster.KillAsync(cluster.Nodes[0]);

        await UntilSweptAsync(cluster, 1);
        Assert.False(await ExistsAsync(cluster, 1, "default", "missed"));
    }

    private static KeyWrite PutOf(string key) =>
        new(Encoding.UTF8.GetBytes(key), WriteKind.Put, default, "", default, TimeToLive: null);

    private static async Task<string> GrantAsync(GrainDbCluster cluster) =>
        (await cluster.Service<ILeaseStore>(0).GrantAsync(LeaseLimits.MaxTimeToLive, null, Hanging.Limit, Token)).Id;

    private static async Task<Timestamp> PutAsync(GrainDbCluster cluster, string id, string keyspace, string key) =>
        (await PutResultAsync(cluster, id, keyspace, key)).Version;

    private static async Task<WriteResult> PutResultAsync(
        GrainDbCluster cluster,
        string id,
        string keyspace,
        string key
    )
    {
        var result = await cluster
            .Service<ILeaseStore>(0)
            .PutAsync(id, keyspace, PutOf(key), null, Hanging.Limit, Token);
        Assert.Null(result.Failure);
        return result;
    }

    private static async Task EndAsync(GrainDbCluster cluster, string id) =>
        Assert.Null(await cluster.Service<ILeaseStore>(0).EndAsync(id, Hanging.Limit, Token));

    private static async Task<bool> ExistsAsync(GrainDbCluster cluster, int node, string keyspace, string key)
    {
        var read = await cluster.GetAsync(node, keyspace, key);
        Assert.Null(read.Failure);
        return read.Found;
    }

    private static Task UntilSweptAsync(GrainDbCluster cluster, int node) =>
        cluster.UntilAsync(() => Task.FromResult(cluster.Service<CatalogCache>(node).Current!.Sweeps.Count == 0));
}
