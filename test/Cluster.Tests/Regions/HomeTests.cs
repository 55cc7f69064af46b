using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Topology;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Regions;

public sealed class HomeTests
{
    private const string Ruled =
        """{"regions":{"home":"eu","survive":"region","readers":[]"""
        + ""","rules":[{"prefix":"us/","home":"us","survive":"node","readers":[]}]}}""";

    /// <summary>A value of rule <c>us/</c> that is written before the rule.</summary>
    private const string Secret = "never in the files of ap";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Ranges_are_created_at_home_and_follow_new_rules_and_a_planned_failover_under_writes()
    {
        await using var cluster = await GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Regions = ["eu", "us", "ap"],
                Nodes = 1,
                Patience = Hanging.Limit,
            }
        );
        var http = cluster.Nodes[2].Http;
        http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
        await cluster.UntilAsync(async () => await NodesAsync(cluster, SystemKeyspaces.Meta) == "eu1 ap1 us1");

        var refused = await SendAsync(http, HttpMethod.Put, "/v1/keyspaces/shop", "{}", HttpStatusCode.BadRequest);
        Assert.Contains("regions.home is missing", refused.GetProperty("detail").GetString(), StringComparison.Ordinal);
        await SendAsync(
            http,
            HttpMethod.Put,
            "/v1/keyspaces/shop",
            """{"regions":{"home":"eu"}}""",
            HttpStatusCode.Created
        );
        await SendAsync(
            http,
            HttpMethod.Put,
            "/v1/keyspaces/shop",
            """{"regions":{"home":"us"}}""",
            HttpStatusCode.Conflict
        );
        await SendAsync(
            http,
            HttpMethod.Put,
            "/v1/keyspaces/carts",
            """{"family":"eventual","partitions":1,"regions":["eu","us"]}""",
            HttpStatusCode.Created
        );
        await SendAsync(http, HttpMethod.Put, "/v1/kv/carts/c", "1", HttpStatusCode.OK, HttpStatusCode.Created);
        await SendAsync(http, HttpMethod.Put, "/v1/kv/shop/us%2Fsecret", Secret, HttpStatusCode.Created);
        Assert.Equal(("eu1", "eu1 us1"), (await NodesAsync(cluster, "shop"), await NodesAsync(cluster, "carts")));

        using var stop = new CancellationTokenSource();
        var writing = CountAsync(http, stop.Token);
        try
        {
            await ChangeRulesAsync(cluster, http);
            await AssertQueuesAreAtHomeAsync(cluster.Nodes[1].Services);
            var failover = await cluster
                .Nodes[1]
                .Services.GetRequiredService<PlannedFailover>()
                .BeginAsync("eu", "us", keyspace: null, Token);
            await UntilDoneAsync(cluster, http, failover.Id);
        }
        finally
        {
            await stop.CancelAsync();
        }

        var written = (await writing).ToString(CultureInfo.InvariantCulture);
        Assert.Equal(
            (written, written),
            (await http.ReadTextAsync("/v1/kv/shop/a"), await http.ReadTextAsync("/v1/kv/shop/us%2Fa"))
        );
        Assert.Equal("us1 ap1 eu1 | us1 | us1 ap1 eu1", await NodesAsync(cluster, "shop"));
        Assert.Equal(
            ("us1", "us1 ap1 eu1"),
            (await NodesAsync(cluster, SystemKeyspaces.Default), await NodesAsync(cluster, SystemKeyspaces.Meta))
        );
        await cluster.UntilAsync(() =>
            Task.FromResult(cluster.Nodes[1].Services.GetRequiredService<LocalRanges>().Find(RangeId.Meta) is not null)
        );
        Assert.Equal("1", await http.ReadTextAsync("/v1/kv/carts/c"));
    }

    [LongFact]
    public async Task After_a_planned_failover_of_two_regions_the_old_one_can_go_and_a_backup_has_the_rules()
    {
        using var backups = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Regions = ["eu", "us"],
                Patience = Hanging.Limit,
                ConfigureNode = silo => silo.Services.Node.BackupDirectory = backups.Path,
            }
        );
        var us = cluster.Nodes[3];
        us.Http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
        await SendAsync(
            us.Http,
            HttpMethod.Put,
            "/v1/keyspaces/shop",
            """{"regions":{"home":"eu","readers":["us"],"rules":[{"prefix":"us/","home":"us"}]}}""",
            HttpStatusCode.Created
        );

        using var stop = new CancellationTokenSource();
        var writing = CountAsync(us.Http, stop.Token);
        try
        {
            await UntilDoneAsync(
                cluster,
                us.Http,
                (
                    await us
                        .Services.GetRequiredService<PlannedFailover>()
                        .BeginAsync("eu", "us", keyspace: null, Token)
                ).Id
            );
        }
        finally
        {
            await stop.CancelAsync();
        }

        var written = (await writing).ToString(CultureInfo.InvariantCulture);
        foreach (
            var keyspace in new[] { "shop", SystemKeyspaces.Default, SystemKeyspaces.Meta, SystemKeyspaces.Payments }
        )
            Assert.DoesNotContain("eu", await NodesAsync(cluster, keyspace), StringComparison.Ordinal);
        var jobs = us.Services.GetRequiredService<IBackups>();
        await UntilDoneAsync(
            cluster,
            jobs,
            await jobs.BeginBackupAsync(new BackupRequest("b"), idempotency: null, Token)
        );
        await UntilDoneAsync(
            cluster,
            jobs,
            await jobs.BeginRestoreAsync(
                new RestoreRequest("b", Keyspace: "shop", As: "copy"),
                idempotency: null,
                Token
            )
        );
        var copy = await us.Http.ReadJsonAsync("/v1/keyspaces/copy");
        Assert.Equal(
            """{"home":"us","survive":"node","readers":["eu"]"""
                + ""","rules":[{"prefix":"us/","home":"us","survive":"node","readers":[]}]}""",
            copy.GetProperty("regions").GetRawText()
        );

        await cluster.CutRegionAsync("eu");
        await SendAsync(
            us.Http,
            HttpMethod.Put,
            "/v1/keyspaces/later",
            """{"regions":{"home":"us"}}""",
            HttpStatusCode.Created
        );
        Assert.Equal(
            (written, written),
            (await us.Http.ReadTextAsync("/v1/kv/shop/a"), await us.Http.ReadTextAsync("/v1/kv/copy/us%2Fa"))
        );
    }

    private static async Task UntilDoneAsync(GrainDbCluster cluster, IBackups jobs, BegunJob begun)
    {
        await cluster.UntilAsync(async () =>
            await jobs.GetJobAsync(begun.Job.Id, Token) is not { State: BackupJobState.Running }
        );
        Assert.Equal(BackupJobState.Done, (await jobs.GetJobAsync(begun.Job.Id, Token))?.State);
    }

    private static async Task ChangeRulesAsync(GrainDbCluster cluster, HttpClient http)
    {
        var plan = await SendAsync(http, HttpMethod.Post, "/v1/keyspaces/shop/plan", Ruled, HttpStatusCode.OK);
        Assert.Equal((2, 3), (plan.GetProperty("splits").GetInt32(), plan.GetProperty("moves").GetArrayLength()));
        Assert.Equal("eu1", await NodesAsync(cluster, "shop"));

        var shop = await SendAsync(http, HttpMethod.Patch, "/v1/keyspaces/shop", Ruled, HttpStatusCode.OK);
        var carts = await SendAsync(
            http,
            HttpMethod.Patch,
            "/v1/keyspaces/carts",
            """{"regions":["ap"]}""",
            HttpStatusCode.OK
        );
        await UntilDoneAsync(cluster, http, shop.GetProperty("operation").GetString());
        await UntilDoneAsync(cluster, http, carts.GetProperty("operation").GetString());

        Assert.Equal(
            Ruled,
            $$"""{"regions":{{(await http.ReadJsonAsync("/v1/keyspaces/shop")).GetProperty("regions")}}}"""
        );
        Assert.Equal(
            ("eu1 ap1 us1 | us1 | eu1 ap1 us1", "ap1"),
            (await NodesAsync(cluster, "shop"), await NodesAsync(cluster, "carts"))
        );
        Assert.Equal((true, false), (HasSecret(cluster, 1), HasSecret(cluster, 2)));
    }

    private static bool HasSecret(GrainDbCluster cluster, int node) =>
        Directory
            .EnumerateFiles(cluster.Service<NodeOptions>(node).DataDirectory, "*", SearchOption.AllDirectories)
            .Any(HasSecret);

    private static bool HasSecret(string path)
    {
        try
        {
            using var file = new FileStream(
                path,
                FileMode.Open,
                FileAccess.Read,
                FileShare.ReadWrite | FileShare.Delete
            );
            using var text = new StreamReader(file, Encoding.Latin1);
            return text.ReadToEnd().Contains(Secret, StringComparison.Ordinal);
        }
        catch (IOException exception)
            when (exception is FileNotFoundException or DirectoryNotFoundException
                || Path.GetFileName(path).Contains("lock", StringComparison.OrdinalIgnoreCase)
            )
        {
            return false;
        }
    }

    /// <summary>Counts up in a key of each rule. Every write must succeed, and find the previous one.</summary>
    private static async Task<int> CountAsync(HttpClient http, CancellationToken stop)
    {
        var count = 0;
        for (; count == 0 || !stop.IsCancellationRequested; count++)
        {
            foreach (var path in new[] { "/v1/kv/shop/a", "/v1/kv/shop/us%2Fa" })
            {
                if (count > 0)
                    Assert.Equal(count.ToString(CultureInfo.InvariantCulture), await http.ReadTextAsync(path));
                await SendAsync(
                    http,
                    HttpMethod.Put,
                    path,
                    (count + 1).ToString(CultureInfo.InvariantCulture),
                    count == 0 ? HttpStatusCode.Created : HttpStatusCode.OK
                );
            }
        }

        return count;
    }

    private static async Task UntilDoneAsync(GrainDbCluster cluster, HttpClient http, string? operation)
    {
        try
        {
            await cluster.UntilAsync(async () =>
                (await http.ReadJsonAsync($"/v1/operations/{operation}")).GetProperty("state").GetString() == "done"
            );
        }
        catch (TimeoutException exception)
        {
            var moves = (await cluster.Service<MetaRequests>(0).RefreshAsync(Token)).Moves.Where(move =>
                move is not { IsReached: true, Leaving: null or [] }
            );
            var stuck = await Task.WhenAll(
                moves.Select(async move =>
                    Encoding.UTF8.GetString(MetaRows.Encode(move))
                    + await http.ReadTextAsync($"/v1/ranges/{move.Range}")
                )
            );
            throw new TimeoutException($"{string.Join('\n', stuck)}\n{exception.Message}", exception);
        }
    }

    /// <summary>
    /// The first node of each range, and then the others by name: their order follows that in which the regions
    /// happened to join.
    /// </summary>
    private static async Task<string> NodesAsync(GrainDbCluster cluster, string keyspace)
    {
        var ranges = (await cluster.Service<MetaRequests>(0).RefreshAsync(Token)).FindKeyspace(keyspace)!.Ranges;
        return string.Join(
            " | ",
            ranges.Select(range =>
                string.Join(' ', range.Nodes.Take(1).Concat(range.Nodes.Skip(1).Order(StringComparer.Ordinal)))
            )
        );
    }

    private static async Task<JsonElement> SendAsync(
        HttpClient http,
        HttpMethod method,
        string path,
        string body,
        params HttpStatusCode[] expected
    )
    {
        using var request = new HttpRequestMessage(method, path)
        {
            Content = new StringContent(body, Encoding.UTF8, "application/json"),
        };
        using var answer = await http.SendAsync(request, Token);
        var text = await answer.Content.ReadAsStringAsync(Token);
        Assert.True(expected.Contains(answer.StatusCode), $"{method} {path}: {answer.StatusCode} {text}");
        return text.Length == 0 ? default : JsonElement.Parse(text);
    }

    private static async Task AssertQueuesAreAtHomeAsync(IServiceProvider node)
    {
        var view = await node.GetRequiredService<ICatalog>().RefreshAsync(Token);
        string[] keys = ["a", "us/a", "z"];
        var queues = keys.Select(key =>
            node.GetRequiredService<TransactionRegions>().QueueOf(new("shop", Encoding.UTF8.GetBytes(key)))
        );

        Assert.Equal(["eu", "us", "eu"], queues.Select(range => view.RuleOf(view.FindRange(range!.Value)!)!.Home));
    }
}
