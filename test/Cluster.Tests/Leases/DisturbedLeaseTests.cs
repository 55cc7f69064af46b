using System.Diagnostics;
using GrainDb.Cluster.Tests.Backups;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;

namespace GrainDb.Cluster.Tests.Leases;

/// <summary>Leases while nodes are down or cut off, and after a restore.</summary>
public sealed class DisturbedLeaseTests
{
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(10);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task The_first_grant_does_not_wait_for_a_node_that_is_down()
    {
        await using var cluster = await LeaseHttp.StartAsync(3);
        var node = cluster.Nodes[0];
        await cluster.StopAsync(2);

        await node.HoldAsync("default/k", "2s");
        await cluster.UntilGoneAsync(node, "default/k");
    }

    [LongFact]
    public async Task After_an_outage_a_lease_has_its_whole_ttl_and_then_ends_without_any_request()
    {
        await using var cluster = await LeaseHttp.StartAsync(1);
        var node = cluster.Nodes[0];
        await node.HoldAsync("default/k", "10s");
        await cluster.KillAsync(node);
        await Task.Delay(TimeToLive, Token); // the outage

        var since = Stopwatch.StartNew();
        await cluster.RestartAsync(node);
        await cluster.UntilGoneAsync(node, "default/k");

        Assert.True(since.Elapsed >= TimeToLive, $"after {since.Elapsed}");
    }

    [LongFact]
    public async Task A_leader_whose_quorum_returns_waits_a_whole_ttl_and_its_successor_ends_the_lease()
    {
        await using var cluster = await LeaseHttp.StartAsync(3);
        var id = await cluster.Nodes[0].HoldAsync("default/k", "10s");
        var leader = await cluster.LeaderOfLeasesAsync();
        var others = cluster.Nodes.Where(node => node != leader).ToList();
        await leader.ExpectAsync(200, $"POST /v1/leases/{id}/renew");
        await Task.Delay(TimeToLive * 0.75, Token);
        await Task.WhenAll(
            others.Select(other => cluster.CutAsync(leader, other)).Append(cluster.CutAsync(others[0], others[1]))
        );
        await Task.Delay(TimeToLive * 0.28, Token); // the outage, in which the lease becomes overdue
        await cluster.HealAsync();
        await Task.Delay(TimeToLive * 0.15, Token); // the reaper gets its turn before the holder

        await leader.ExpectAsync(200, $"POST /v1/leases/{id}/renew");

        leader = await cluster.LeaderOfLeasesAsync();
        await cluster.KillAsync(leader);
        await cluster.UntilGoneAsync(cluster.Nodes.First(node => node != leader), "default/k");
    }

    [LongFact]
    public async Task A_region_that_is_cut_off_renews_and_ends_its_own_leases()
    {
        await using var cluster = await LeaseHttp.StartAsync(1, "eu", "us");
        var (eu, us) = (cluster.Nodes[0], cluster.Nodes[1]);
        await us.ExpectAsync(201, "PUT /v1/keyspaces/west", "{'regions':{'home':'us'}}");
        var (first, further) = (await eu.GrantAsync(), await us.GrantAsync());
        Assert.Equal((null, "us"), (LeaseId.RegionOf(first), LeaseId.RegionOf(further)));
        await eu.ExpectAsync(200, $"POST /v1/leases/{further}/renew");
        await us.ExpectAsync(201, $"PUT /v1/kv/west/far?lease={first}", "1");
        await us.ExpectAsync(204, $"DELETE /v1/leases/{first}");
        await us.ExpectAsync(404, "GET /v1/kv/west/far");

        await cluster.CutRegionAsync("us");

        await us.ExpectAsync(200, $"POST /v1/leases/{further}/renew");
        await us.HoldAsync("west/k", "2s");
        await cluster.UntilGoneAsync(us, "west/k");
    }

    [LongFact]
    public async Task A_restore_of_everything_brings_keys_back_with_their_lease()
    {
        using var backups = new TestDirectory();
        var timeout = GrainDbCluster.Timeout;
        string id;
        await using (var saved = await BackupCluster.StartAsync(1, backups))
        {
            var leases = saved.Cluster.Service<ILeaseStore>(0);
            id = (await leases.GrantAsync(LeaseLimits.MaxTimeToLive, null, timeout, Token)).Id;
            var put = new KeyWrite("k"u8.ToArray(), WriteKind.Put, default, "", default, TimeToLive: null);
            Assert.Null((await leases.PutAsync(id, "default", put, null, timeout, Token)).Failure);
            await saved.BackUpAsync(new BackupRequest("full"));
        }

        await using var restored = await BackupCluster.StartAsync(1, backups);
        await restored.RestoreAsync(new RestoreRequest("full"));

        Assert.True((await restored.Cluster.GetAsync(0, "default", "k")).Found);
        Assert.Null(await restored.Cluster.Service<ILeaseStore>(0).EndAsync(id, timeout, Token));
        Assert.True(await restored.Cluster.GetAsync(0, "default", "k") is { Failure: null, Found: false });
    }
}
