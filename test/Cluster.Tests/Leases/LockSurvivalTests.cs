using System.Diagnostics;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Cluster.Tests.Leases;

/// <summary>Locks are kept and freed while regions or ranges are lost, nodes are drained, and room is short.</summary>
public sealed class LockSurvivalTests
{
    [LongFact]
    public async Task A_lock_that_survives_a_region_is_renewed_and_freed_without_the_region_that_took_it()
    {
        await using var cluster = await LeaseHttp.StartAsync(1, "eu", "us", "ap");
        var (eu, us, ap) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        await cluster.UntilAsync(() => Task.FromResult(ViewOf(cluster).FindRange(RangeId.Meta)!.Replicas.Length == 3));
        await us.ExpectAsync(201, "PUT /v1/keyspaces/jobs", "{'regions':{'home':'us','survive':'region'}}");
        var (kept, abandoned) = (await LockAsync(eu, "jobs", "kept", "1h"), await LockAsync(eu, "jobs", "dead", "10s"));

        await cluster.KillAsync(eu);

        // The catalog has lost its leader too, and this node may not know the new keyspaces yet.
        await cluster.UntilAsync(async () => (await ap.SendAsync($"GET /v1/leases/{kept.Id}")).Status == 200);
        Assert.True(await kept.IsHeldAsync(ap));
        await ap.ExpectAsync(204, $"DELETE /v1/leases/{kept.Id}");
        await ap.ExpectAsync(404, "GET /v1/kv/jobs/kept");
        await cluster.UntilGoneAsync(us, "jobs/dead");
        await us.ExpectAsync(410, $"POST /v1/leases/{abandoned.Id}/renew");
    }

    [LongFact]
    public async Task An_unavailable_range_keeps_only_its_own_keys_of_a_large_lease()
    {
        await using var cluster = await LeaseHttp.StartAsync(3);
        const string Config = "{'partitioning':'range','splitKeys':['b','c'],'replicationFactor':1}";
        await cluster.Nodes[0].ExpectAsync(201, "PUT /v1/keyspaces/work", Config);
        var ranges = ViewOf(cluster).FindActive("work")!.Ranges;
        var (lost, node) = (NodeOf(0), NodeOf(2));
        Assert.NotEqual(lost, node);
        var id = await node.GrantAsync();
        var puts = Enumerable
            .Range(0, 400)
            .Select(i => $"{{'put':{{'keyspace':'work','key':'{"ac"[i % 2]}/{i}','json':1,'lease':'{id}'}}}}");
        await node.ExpectAsync(200, "POST /v1/transact", $"{{'writes':[{string.Join(',', puts)}]}}");
        await node.ExpectAsync(200, $"GET /v1/leases/{id}"); // waits until all ranges know the commit
        await cluster.KillAsync(lost);
        await node.ExpectAsync(200, $"POST /v1/leases/{id}/renew");

        await node.ExpectAsync(504, $"DELETE /v1/leases/{id}", json: null, ("GrainDb-Timeout", "2s"));

        await UntilEmptyAsync("c/");
        await cluster.RestartAsync(lost);
        await UntilEmptyAsync("a/");

        ClusterNode NodeOf(int range) => cluster.Nodes.Single(each => each.Name == ranges[range].Replicas[0].Node);

        Task UntilEmptyAsync(string prefix) =>
            cluster.UntilAsync(async () =>
                await node.SendAsync($"GET /v1/kv/work?prefix={prefix}") is { Status: 200 } page
                && page.Json.GetProperty("items").GetArrayLength() == 0
            );
    }

    [LongFact]
    public async Task A_drained_node_hands_over_its_leases_and_goes_on_renewing_locks()
    {
        await using var cluster = await LeaseHttp.StartAsync(4);
        var held = await LockAsync(cluster.Nodes[0], "default", "kept", "1h");
        await LockAsync(cluster.Nodes[0], "default", "dead", "10s");
        var drained = await cluster.LeaderOfLeasesAsync();

        await drained.ExpectAsync(202, $"POST /v1/nodes/{drained.Name}/drain");

        await cluster.UntilAsync(async () =>
        {
            Assert.True(await held.IsHeldAsync(drained));
            return ViewOf(cluster).FindActive(SystemKeyspaces.Leases)!.Ranges[0].On(drained.Name) is null;
        });
        await cluster.UntilGoneAsync(drained, "default/dead");
        await drained.ExpectAsync(204, $"DELETE /v1/leases/{held.Id}");
        await drained.ExpectAsync(404, "GET /v1/kv/default/kept");
    }

    [LongFact]
    public async Task While_clocks_differ_tokens_grow_and_a_dead_holder_keeps_its_lock_for_the_ttl()
    {
        await using var cluster = await LeaseHttp.StartAsync(3);
        foreach (var (place, node) in cluster.Nodes.Index())
            await cluster.ClockAsync(node, TimeSpan.FromMilliseconds(100 * (1 - place)));

        var tokens = new List<string>();
        foreach (var node in cluster.Nodes.Concat(cluster.Nodes))
        {
            var held = await LockAsync(node, "default", "passed", "1h");
            tokens.Add((await cluster.Nodes[^1].ExpectAsync(200, "GET /v1/kv/default/passed")).Version);
            Assert.True(await held.IsHeldAsync(cluster.Nodes[^1]));
            await cluster.Nodes[0].ExpectAsync(204, $"DELETE /v1/leases/{held.Id}");
        }
        Assert.Equal(tokens.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal), tokens);

        var sinceGrant = Stopwatch.StartNew();
        await LockAsync(cluster.Nodes[^1], "default", "dead", "10s");
        await cluster.UntilGoneAsync(cluster.Nodes[0], "default/dead");
        Assert.True(sinceGrant.Elapsed >= TimeSpan.FromSeconds(10), $"gone after {sinceGrant.Elapsed}");
    }

    [LongFact]
    public async Task A_node_without_memory_renews_and_ends_leases_and_deletes_their_keys_when_it_has_room()
    {
        await using var cluster = await LeaseHttp.StartAsync(1);
        var node = cluster.Nodes[0];
        var held = await LockAsync(node, "default", "k", "1h");
        var memory = cluster.Service<MemoryGuard>(0);
        var budget = memory.BudgetBytes;
        memory.BudgetBytes = 1;
        await cluster.UntilAsync(async () => (await node.SendAsync("POST /v1/leases", "{'ttl':'2s'}")).Status == 503);

        await node.ExpectAsync(200, $"POST /v1/leases/{held.Id}/renew");
        await node.ExpectAsync(504, $"DELETE /v1/leases/{held.Id}", json: null, ("GrainDb-Timeout", "2s"));
        await node.ExpectAsync(410, $"POST /v1/leases/{held.Id}/renew");

        memory.BudgetBytes = budget;
        await cluster.UntilGoneAsync(node, "default/k");
    }

    [LongFact]
    public async Task Full_disks_are_an_outage_after_which_a_lock_is_still_held_and_can_be_freed()
    {
        await using var cluster = await LeaseHttp.StartAsync(1);
        var node = cluster.Nodes[0];
        var held = await LockAsync(node, "default", "k", "1h");
        var soon = ("GrainDb-Timeout", "1s");
        cluster.SetFreeBytes(0, bytes: 0);

        // The log first fills the segment that it has.
        await cluster.UntilAsync(async () =>
        {
            var renewals = Enumerable
                .Range(0, 200)
                .Select(_ => node.SendAsync($"POST /v1/leases/{held.Id}/renew", json: null, soon));
            return (await Task.WhenAll(renewals)).All(reply => reply.Status == 503);
        });
        await node.ExpectAsync(503, $"DELETE /v1/leases/{held.Id}", json: null, soon);
        await node.ExpectAsync(200, "GET /v1/kv/default/k");

        cluster.SetFreeBytes(0, bytes: null);
        Assert.True(await held.IsHeldAsync(node));
        await node.ExpectAsync(204, $"DELETE /v1/leases/{held.Id}");
        await node.ExpectAsync(404, "GET /v1/kv/default/k");
    }

    private static CatalogSnapshot ViewOf(GrainDbCluster cluster) => cluster.Service<CatalogCache>(0).Current!;

    private static async Task<Taken> LockAsync(ClusterNode node, string keyspace, string key, string ttl)
    {
        var grant = $"{{'ttl':'{ttl}','keyspace':'{keyspace}','key':'{key}'}}";
        var id = (await node.ExpectAsync(201, "POST /v1/leases", grant))["id"];
        var put = await node.ExpectAsync(201, $"PUT /v1/kv/{keyspace}/{key}?lease={id}", "1", ("If-None-Match", "*"));
        return new(id, $"keyspace={keyspace}&key={key}&version={put.Version}");
    }

    private sealed record Taken(string Id, string Query)
    {
        public async Task<bool> IsHeldAsync(ClusterNode node) =>
            (await node.ExpectAsync(200, $"POST /v1/leases/{Id}/renew?{Query}")).Json.GetProperty("held").GetBoolean();
    }
}
