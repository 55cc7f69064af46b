using System.Net;
using System.Text.Json;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Regions;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using static GrainDb.Cluster.Tests.Regions.ForcedFailoverTests;

namespace GrainDb.Cluster.Tests.Keys;

/// <summary>
/// Counts, deletions by range and bundles while the database is repaired or changed. A count is whole or fails, and
/// each request of a bundle has the outcome of its own range. The keyspace <c>bank</c> has several.
/// </summary>
public sealed class CountsAndBundlesTests
{
    private const string Count = "/v1/count/bank";
    private const string DeleteAll = "/v1/delete/bank?all=true";
    private const string Soon = "GrainDb-Timeout:2s\n";

    private static readonly string[] Keys = ["a", "b", "y", "z"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task In_another_region_before_and_after_a_forced_failover()
    {
        await using var cluster = await ForcedFailoverTests.StartAsync(nodes: 1, readers: "us");
        var (eu, us) = (cluster.Nodes[0], cluster.Nodes[1]);
        await JsonAsync(us, HttpMethod.Put, "/v1/keyspaces/local", """{"partitions":1,"regions":{"home":"us"}}""");
        await PutAsync(us, Keys);
        Assert.Equal(1, await DeleteAsync(us, "/v1/delete/bank?prefix=b"));
        var counted = await us.Http.ReadJsonAsync(Count);
        Assert.Equal(3, counted.GetProperty("count").GetInt32());
        await UntilReadersHaveAsync(cluster, us, TimestampOf(counted.GetProperty("readTimestamp").GetString()!));

        await cluster.CutRegionAsync("eu");
        var preview = await PreviewAsync(cluster, us);
        await PutAsync(eu, "c", "x");
        var lostCursor = (await eu.Http.ReadJsonAsync("/v1/kv/bank?limit=1")).GetProperty("cursor").GetString();
        Assert.Equal(3, await CountAsync(us, $"{Count}?consistency=eventual"));
        await AssertRefusedAsync(us, HttpMethod.Get, Count);
        await AssertRefusedAsync(us, HttpMethod.Post, DeleteAll);
        Assert.Equal([503, 201], await BundleAsync(us, $"PUT /v1/kv/bank/d\n{Soon}", "PUT /v1/kv/local/d\n"));

        await ForceAsync(cluster, us, TimestampOf(preview.GetProperty("acceptLossAfter").GetString()!));

        using var continued = await SendAsync(us, HttpMethod.Get, $"/v1/kv/bank?limit=1&cursor={lostCursor}");
        Assert.Equal(HttpStatusCode.Gone, continued.StatusCode);
        await AssertServesAsync(us, keys: 3);
    }

    [LongFact]
    public async Task A_restore_brings_back_what_a_deletion_took()
    {
        using var backups = new TestDirectory();
        await using var cluster = await StartAsync(nodes: 1, """{"splitKeys":["m"]}""", silo =>
            silo.Services.Node.BackupDirectory = Directory.CreateDirectory(backups.Path).FullName
        );
        var node = cluster.Nodes[0];
        var before = (await node.Http.ReadJsonAsync(Count)).GetProperty("readTimestamp").GetString();
        var cursor = (await node.Http.ReadJsonAsync("/v1/kv/bank?limit=1")).GetProperty("cursor").GetString();
        Assert.Equal(Keys.Length, await DeleteAsync(node, DeleteAll));
        await RunJobAsync("backups", """{"to":"all","history":true}""");
        await cluster.Keyspaces(0).DeleteAsync("bank", Token);

        await RunJobAsync("restore", $$"""{"from":"all","keyspace":"bank","at":"{{before}}"}""");

        using var continued = await SendAsync(node, HttpMethod.Get, $"/v1/kv/bank?limit=1&cursor={cursor}");
        Assert.Equal(HttpStatusCode.Gone, continued.StatusCode);
        Assert.Equal(Keys.Length, await CountAsync(node, $"{Count}?asOf={before}"));
        await AssertServesAsync(node, Keys.Length);

        async Task RunJobAsync(string route, string body)
        {
            var id = (await JsonAsync(node, HttpMethod.Post, $"/v1/admin/{route}", body)).GetProperty("id");
            Assert.Equal("done", await EndOfAsync(cluster, node, $"/v1/admin/backups/jobs/{id}"));
        }
    }

    [LongFact]
    public async Task While_a_range_is_lost_and_after_its_recovery()
    {
        await using var cluster = await StartAsync(
            nodes: 3,
            """{"splitKeys":["c","f","i","m"],"replicationFactor":1}"""
        );
        var map = await MapAsync(cluster);
        var lost = map.Find("z"u8).Nodes.Single();
        var node = cluster.Nodes.First(other => other.Name != lost);
        string[] spread = ["a1", "d", "g", "j", "n"];
        await PutAsync(node, spread);
        var kept = Keys.Concat(spread).Where(key => map.Find([(byte)key[0]]).Nodes.Single() != lost).ToList();
        await cluster.StopAsync(cluster.Nodes.Single(other => other.Name == lost));
        await cluster.UntilAsync(() => Task.FromResult(!cluster.Service<INodes>(IndexOf(cluster, node)).IsUp(lost)));

        await AssertRefusedAsync(node, HttpMethod.Get, Count);
        await AssertRefusedAsync(node, HttpMethod.Post, DeleteAll);
        Assert.Equal([503, 200], await BundleAsync(node, $"PUT /v1/kv/bank/z\n{Soon}", $"PUT /v1/kv/bank/{kept[0]}\n"));

        var plan = (await RecoverAsync("")).GetProperty("plan");
        var id = (await RecoverAsync($",\"confirm\":\"{plan}\"")).GetProperty("id");
        Assert.Equal("done", await EndOfAsync(cluster, node, $"/v1/operations/{id}"));
        await AssertServesAsync(node, kept.Count);

        Task<JsonElement> RecoverAsync(string more) =>
            JsonAsync(node, HttpMethod.Post, "/v1/admin/recover", $$"""{"lostNodes":["{{lost}}"]{{more}}}""");
    }

    [LongFact]
    public async Task Through_a_node_that_is_being_drained()
    {
        await using var cluster = await StartAsync(nodes: 4, """{"splitKeys":["m"]}""");
        var name = (await MapAsync(cluster)).Find("z"u8).Nodes.First();
        var node = cluster.Nodes.Single(other => other.Name == name);

        var id = (await JsonAsync(node, HttpMethod.Post, $"/v1/nodes/{name}/drain")).GetProperty("id");
        var draining = EndOfAsync(cluster, node, $"/v1/operations/{id}");
        do
        {
            await AssertServesAsync(node, Keys.Length);
            await PutAsync(node, Keys);
        } while (!draining.IsCompleted);

        Assert.Equal("done", await draining);
        await AssertServesAsync(node, Keys.Length);
    }

    [LongFact]
    public async Task A_bundle_at_the_slowest_clock_sees_what_a_bundle_at_the_fastest_has_written()
    {
        await using var cluster = await StartAsync(nodes: 4, """{"splitKeys":["m"],"replicationFactor":1}""");
        var leader = (await MapAsync(cluster)).Find("z"u8).Nodes.First();
        var (fast, slow) = (
            cluster.Nodes.Single(node => node.Name == leader),
            cluster.Nodes.First(node => node.Name != leader)
        );
        await cluster.ClockAsync(fast, TimeSpan.FromMilliseconds(100));
        await cluster.ClockAsync(slow, TimeSpan.FromMilliseconds(-100));

        for (var round = 0; round < 20; round++)
        {
            string[] keys = [$"a{round}", $"z{round}"];
            await PutAsync(fast, keys);
            Assert.Equal([200, 200], await BundleAsync(slow, [.. keys.Select(key => $"GET /v1/kv/bank/{key}\n")]));
        }
    }

    [LongFact]
    public async Task When_the_only_run_of_a_range_is_damaged()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartStallFreeAsync(
            new ClusterPlan
            {
                Nodes = [("node1", 1)],
                DataDirectory = directory.Path,
                Storage = new() { RunUse = RunUse.Always, MaintenanceInterval = TimeSpan.FromMilliseconds(100) },
                Patience = Hanging.Limit,
            }
        );
        var node = cluster.Nodes[0];
        await JsonAsync(node, HttpMethod.Put, "/v1/keyspaces/bank", """{"splitKeys":["z"]}""");
        await PutAsync(node, Keys);
        var range = (await MapAsync(cluster)).Find("z"u8).Id;
        var storage = cluster.Service<NodeStorage>(0);
        var replica = storage.DirectoryOf(range);
        await cluster.UntilAsync(() => Task.FromResult(HasRun()));
        await cluster.StopAsync(0);
        foreach (var run in RunVerifier.FilesOf(new NativeFileSystem(), replica))
        {
            await using var file = File.OpenWrite(Path.Combine(replica, WalFileNames.Run(run.Id)));
            await file.WriteAsync("damage"u8.ToArray(), Token);
        }

        await cluster.StartAgainAsync(0);
        await cluster.UntilAsync(async () => (await cluster.GetAsync(0, "bank", "a")).Found);

        await AssertRefusedAsync(node, HttpMethod.Get, Count);
        await AssertRefusedAsync(node, HttpMethod.Post, DeleteAll);
        var statuses = await BundleAsync(node, $"GET /v1/kv/bank/z\n{Soon}", "GET /v1/kv/bank/a\n");
        Assert.True(statuses is [>= 500, 200], string.Join(", ", statuses));
        Assert.Equal(3, await CountAsync(node, $"{Count}?end=z"));

        bool HasRun()
        {
            try
            {
                return RunVerifier.FilesOf(storage.Files, replica).Count > 0;
            }
            catch (FileNotFoundException)
            {
                return false; // the node has just replaced a checkpoint
            }
        }
    }

    private static async Task<GrainDbCluster> StartAsync(int nodes, string bank, Action<ISiloBuilder>? configure = null)
    {
        var cluster = await GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Nodes = nodes,
                ConfigureNode = configure,
                Patience = Hanging.Limit,
            }
        );
        await JsonAsync(cluster.Nodes[0], HttpMethod.Put, "/v1/keyspaces/bank", bank);
        await PutAsync(cluster.Nodes[0], Keys);
        return cluster;
    }

    private static int IndexOf(GrainDbCluster cluster, ClusterNode node) => cluster.Nodes.ToList().IndexOf(node);

    private static async Task<KeyspaceMap> MapAsync(GrainDbCluster cluster) =>
        (await cluster.Service<CatalogCache>(0).RefreshAsync(Token)).FindActive("bank")!;

    /// <summary>Adds a key to each range, counts, and deletes all.</summary>
    private static async Task AssertServesAsync(ClusterNode node, int keys)
    {
        await PutAsync(node, "added", "new");
        Assert.Equal(keys + 2, await CountAsync(node, Count));
        Assert.Equal(keys + 2, await DeleteAsync(node, DeleteAll));
        Assert.Equal([404, 404], await BundleAsync(node, "GET /v1/kv/bank/added\n", "GET /v1/kv/bank/new\n"));
    }

    private static async Task AssertRefusedAsync(ClusterNode node, HttpMethod method, string path)
    {
        using var request = new HttpRequestMessage(method, path) { Headers = { { "GrainDb-Timeout", "2s" } } };
        using var answer = await node.Http.SendAsync(request, Token);
        var body = JsonElement.Parse(await answer.Content.ReadAsStringAsync(Token));

        // A count that has used half of its time ends with a cursor, so a later request meets the lost range.
        if (method == HttpMethod.Get && body.TryGetProperty("cursor", out var cursor))
        {
            await AssertRefusedAsync(node, method, $"{Count}?cursor={cursor}");
            return;
        }

        Assert.True(answer.StatusCode >= HttpStatusCode.InternalServerError, $"{body}");
        Assert.Equal("notApplied", body.GetProperty("outcome").GetString());
    }

    private static async Task PutAsync(ClusterNode node, params string[] keys) =>
        Assert.All(
            await BundleAsync(node, [.. keys.Select(key => $"PUT /v1/kv/bank/{key}\nGrainDb-Timeout:60s\n")]),
            status => Assert.Equal(201, status)
        );

    private static async Task<List<int>> BundleAsync(ClusterNode node, params string[] heads)
    {
        using var request = BundleText.Post(heads);
        using var answer = await node.Http.SendAsync(request, Token);
        return await BundleText.StatusesAsync(answer);
    }

    private static async Task<int> CountAsync(ClusterNode node, string path) =>
        (await node.Http.ReadJsonAsync(path)).GetProperty("count").GetInt32();

    private static async Task<int> DeleteAsync(ClusterNode node, string path) =>
        (await JsonAsync(node, HttpMethod.Post, path)).GetProperty("deleted").GetInt32();

    /// <summary>Waits for the end of a job or an operation, and returns its state.</summary>
    private static async Task<string?> EndOfAsync(GrainDbCluster cluster, ClusterNode node, string path)
    {
        string? state = null;
        await cluster.UntilAsync(async () =>
            (state = (await node.Http.ReadJsonAsync(path)).GetProperty("state").GetString()) != "running"
        );
        return state;
    }
}
