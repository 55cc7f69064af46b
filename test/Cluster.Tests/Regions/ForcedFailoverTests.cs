using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using GrainDb.Cluster.Tests.Backups;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Cluster.Tests.Regions;

public sealed class ForcedFailoverTests
{
    private const string Failover = "/v1/regions/eu/failover";

    private static readonly string[] Accounts = ["a", "b", "y", "z"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task A_forced_failover_loses_the_writes_after_its_timestamp_and_the_returning_region_lists_them()
    {
        await using var cluster = await StartAsync(nodes: 1, readers: "us");
        var (eu, us) = (cluster.Nodes[0], cluster.Nodes[1]);
        await JsonAsync(us, HttpMethod.Put, "/v1/keyspaces/ledger", """{"partitions":1,"regions":{"home":"us"}}""");
        await JsonAsync(eu, HttpMethod.Put, "/v1/keyspaces/alone", """{"partitions":1,"regions":{"home":"eu"}}""");
        var (written, early) = (new List<Write>(), await TransferAsync(eu, 0));
        written.AddRange(early);
        var (kept, keptAt) = await PrepareAsync(us, "kept", commitsAtHome: true);
        await UntilReadersHaveAsync(cluster, us, keptAt);
        await PrepareAsync(us, "never", commitsAtHome: false);

        // The link is cut in the middle of transfers, and they go on inside the region.
        var cutting = Task.CompletedTask;
        for (
            var (transfer, inside) = (1, 0);
            inside < 5;
            transfer++, inside += transfer > 6 && cutting.IsCompleted ? 1 : 0
        )
        {
            cutting = transfer == 5 ? Task.Run(() => cluster.CutRegionAsync("eu"), Token) : cutting;
            written.AddRange(await TransferAsync(eu, transfer));
        }

        await cutting;
        var preview = await PreviewAsync(cluster, us);
        var upTo = TimestampOf(preview.GetProperty("acceptLossAfter").GetString()!);
        var lost = written.FindAll(write => write.Version > upTo);
        Assert.True(upTo >= keptAt && lost.Count >= 10 && preview.GetProperty("mayStillServe").GetBoolean());
        Assert.Contains(preview.GetProperty("withoutReader").EnumerateArray(), range =>
            range.GetProperty("keyspace").GetString() == "alone"
        );
        Assert.Equal(
            2,
            preview
                .GetProperty("keyspaces")
                .EnumerateArray()
                .Single(keyspace => keyspace.GetProperty("name").GetString() == "bank")
                .GetProperty("ranges")
                .GetInt32()
        );
        Assert.Equal(
            HttpStatusCode.Conflict,
            (await SendAsync(us, HttpMethod.Post, Failover, Confirmation(written[^1].Version))).StatusCode
        );

        var operation = await ForceAsync(cluster, us, upTo);
        Assert.Equal(
            operation,
            (await JsonAsync(us, HttpMethod.Post, Failover, Confirmation(upTo))).GetProperty("id").GetString()
        );
        written.AddRange(await TransferAsync(eu, 100)); // nobody can tell the old home
        await AssertBalancesAsync(us, written, upTo);

        // The old anchor's commit reaches the range in us through its successor, and the transaction that it never
        // committed locks nothing.
        Assert.Equal(kept.ToString(), await UntilReadAsync(cluster, us, "/v1/kv/ledger/kept", HttpStatusCode.OK));
        await UntilReadAsync(cluster, us, "/v1/kv/ledger/never", HttpStatusCode.NotFound);
        await AssertCursorsAsync(us, early[0].Version, upTo);
        Assert.Contains(
            "eu1",
            (await JsonAsync(us, HttpMethod.Get, "/v1/conflicts?keyspace=bank"))
                .GetProperty("missing")
                .EnumerateArray()
                .Select(node => node.GetString())
        );

        await cluster.HealAsync();
        await AssertListedAsync(cluster, us, operation, written.FindAll(write => write.Version > upTo));
        await AssertBalancesAsync(eu, written, upTo);
        await cluster.UntilAsync(() =>
            Task.FromResult(
                RangesOf(eu, "bank")
                    .All(range => range.Readers is [{ Node: "eu1" }] && range.Nodes.SequenceEqual(["us1"]))
            )
        );
        await cluster.UntilAsync(() =>
            Task.FromResult(
                ViewOf(eu)
                    .Successions.All(old =>
                        eu.Services.GetRequiredService<NodeStorage>().FindReplica(old.Range.Id) is null
                    )
            )
        );

        // The list can be failed over in its turn, and the old command still names the old operation.
        await cluster.UntilAsync(() => Task.FromResult(RangesOf(us, SystemKeyspaces.Lost)[0].Readers is { Length: 2 }));
        var replayed =
            $$"""{"mode":"forced","to":"us","acceptLossAfter":"{{upTo}}","leaveOut":"""
            + $$"""[{{RangesOf(us, "alone")[0].Id.Value}}]}""";
        Assert.Equal(
            operation,
            (await JsonAsync(us, HttpMethod.Post, Failover, replayed)).GetProperty("id").GetString()
        );
    }

    [LongFact]
    public async Task Successors_begin_in_a_third_region_after_a_restart_and_a_home_that_was_killed_lists_its_log()
    {
        await using var cluster = await StartAsync(nodes: 2, readers: "ap");
        var (eu, us) = (cluster.Nodes[0], cluster.Nodes.First(node => node.Region == "us"));
        var written = await TransferAsync(eu, 0);
        await UntilReadersHaveAsync(cluster, us, written[0].Version);
        await cluster.CutRegionAsync("eu");
        written.AddRange(await TransferAsync(eu, 1));
        written.AddRange(await CommitAtAnchorOnlyAsync(eu));
        await Task.WhenAll(cluster.Nodes.Where(node => node.Region == "eu").Select(node => cluster.KillAsync(node)));

        var upTo = TimestampOf((await PreviewAsync(cluster, us)).GetProperty("acceptLossAfter").GetString()!);
        var source = cluster.Nodes.Single(node => node.Name == RangesOf(us, "bank")[0].Readers![0].Node);
        var operation = await ForceAsync(cluster, us, upTo, async () =>
        {
            await cluster.KillAsync(source);
            await cluster.RestartAsync(source);
        });

        Assert.All(RangesOf(us, "bank"), range =>
            Assert.Equal(["us1", "us2"], range.Nodes.Order(StringComparer.Ordinal))
        );
        await AssertBalancesAsync(us, written, upTo);
        await cluster.HealAsync();
        await Task.WhenAll(cluster.Nodes.Where(node => node.Region == "eu").Select(node => cluster.RestartAsync(node)));
        await AssertListedAsync(cluster, us, operation, written.FindAll(write => write.Version > upTo));
    }

    [LongFact]
    public async Task A_backup_after_a_failover_that_keeps_the_first_range_has_none_of_the_lost_writes()
    {
        using var directory = new TestDirectory();
        await using var nodes = new BackupCluster(await StartAsync(nodes: 1, readers: "us"), new(), directory.Path);
        var (cluster, us) = (nodes.Cluster, nodes.Cluster.Nodes[1]);
        await JsonAsync(
            us,
            HttpMethod.Put,
            "/v1/keyspaces/shop",
            """{"regions":{"home":"us","rules":[{"prefix":"eu/","home":"eu","readers":["us"]}]}}"""
        );
        await cluster.UntilAsync(() => Task.FromResult(RangesOf(us, "shop")[1].Readers is [_]));
        var saved = await cluster.PutAsync(1, "bank", "bob", "5");
        var kept = await cluster.PutAsync(1, "shop", "eu/ada", "100");
        await UntilReadersHaveAsync(cluster, us, kept.Version);
        var upTo = TimestampOf((await PreviewAsync(cluster, us)).GetProperty("acceptLossAfter").GetString()!);
        var lost = await cluster.PutAsync(1, "shop", "eu/ada", "70");
        await nodes.BackUpAsync(new("before"));

        await ForceAsync(cluster, us, upTo);
        await nodes.BackUpAsync(new("after", Since: "before"));

        await nodes.RestoreAsync(new("after", Keyspace: "shop", As: "newest"));
        await nodes.RestoreAsync(new("before", lost.Version, "shop", "older"));
        Assert.Equal(kept.Version, (await cluster.GetAsync(1, "newest", "eu/ada")).Version);
        Assert.Equal(lost.Version, (await cluster.GetAsync(1, "older", "eu/ada")).Version);
        var refusal = await Assert.ThrowsAsync<GrainDbException>(() =>
            nodes.BeginAsync(new RestoreRequest("after", lost.Version, "shop", "never"))
        );
        Assert.Equal(ErrorCode.SnapshotTooOld, refusal.Failure.Code);

        // Each keyspace of the failover continues its own part.
        await nodes.BackUpAsync(new("later", Since: "after"));
        await nodes.RestoreAsync(new("later", Keyspace: "shop", As: "shop2"));
        await nodes.RestoreAsync(new("later", Keyspace: "bank", As: "bank2"));
        Assert.Equal(kept.Version, (await cluster.GetAsync(1, "shop2", "eu/ada")).Version);
        Assert.Equal(saved.Version, (await cluster.GetAsync(1, "bank2", "bob")).Version);
    }

    [LongFact]
    public async Task A_backup_names_the_keyspace_of_a_lost_region_and_succeeds_without_those()
    {
        using var directory = new TestDirectory();
        await using var nodes = new BackupCluster(await StartAsync(nodes: 1, readers: "us"), new(), directory.Path);
        var (cluster, us) = (nodes.Cluster, nodes.Cluster.Nodes[1]);
        var written = await TransferAsync(cluster.Nodes[0], 0);
        await UntilReadersHaveAsync(cluster, us, written[0].Version);
        await cluster.CutRegionAsync("eu");
        var preview = await PreviewAsync(cluster, us);
        await ForceAsync(cluster, us, TimestampOf(preview.GetProperty("acceptLossAfter").GetString()!));

        var error = await nodes.ErrorOfAsync(await nodes.BeginAsync(new BackupRequest("all")));
        await nodes.BackUpAsync(new("rest") { LeaveOut = ["cache", "default"] });

        Assert.Matches("^keyspace 'cache' .* leaveOut", error);
        var backup = Assert.Single((await nodes.Backups.ListAsync(Token)).Backups);
        Assert.Equal(["cache", "default"], backup.LeftOut);
        Assert.Contains("bank", backup.Keyspaces);
    }

    internal static async Task<GrainDbCluster> StartAsync(
        int nodes,
        string readers,
        Action<ISiloBuilder>? configure = null
    )
    {
        var cluster = await GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Regions = ["eu", "us", "ap"],
                Nodes = nodes,
                ConfigureNode = configure,
                Patience = Hanging.Limit,
            }
        );
        var eu = cluster.Nodes[0];
        await JsonAsync(
            eu,
            HttpMethod.Put,
            "/v1/keyspaces/bank",
            $$$"""{"partitioning":"range","splitKeys":["m"],"regions":{"home":"eu","readers":["{{{readers}}}"]}}"""
        );
        await cluster.UntilAsync(() =>
            Task.FromResult(
                cluster.Nodes.All(node =>
                    ViewOf(node) is var view
                    && view.FindRange(RangeId.Meta)!
                        .Nodes.Select(view.RegionOf)
                        .Distinct(StringComparer.Ordinal)
                        .Count() == 3
                    && view.Moves.All(move => move.IsReached)
                    && view.FindActive("bank") is not null
                    && view.Ranges.All(range =>
                        (range.Readers?.Length ?? 0)
                        == (
                            range.Keyspace == "bank" ? 1
                            : range.Id != RangeId.Meta && view.FindKeyspace(range.Keyspace)!.Keyspace.IsSystem ? 2
                            : 0
                        )
                    )
                )
            )
        );
        return cluster;
    }

    internal static CatalogSnapshot ViewOf(ClusterNode node) =>
        node.Services.GetRequiredService<CatalogCache>().Current!;

    internal static IReadOnlyList<RangeDescriptor> RangesOf(ClusterNode node, string keyspace) =>
        ViewOf(node).FindKeyspace(keyspace)!.Ranges;

    internal static Timestamp TimestampOf(string text) =>
        new(ulong.Parse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture));

    private static string Confirmation(Timestamp upTo) =>
        $$"""{"mode":"forced","to":"us","acceptLossAfter":"{{upTo}}"}""";

    internal static Task UntilReadersHaveAsync(GrainDbCluster cluster, ClusterNode asked, Timestamp version) =>
        cluster.UntilAsync(() =>
            Task.FromResult(
                ViewOf(asked)
                    .Ranges.All(range =>
                        (range.Readers ?? []).All(reader =>
                            cluster
                                .Nodes.Single(node => node.Name == reader.Node)
                                .Services.GetRequiredService<ReplicaHost>()
                                .FindOpen(range.Id)
                                ?.Applier.NewestSnapshot >= version
                        )
                    )
            )
        );

    /// <summary>Moves money from one range of the bank to the other.</summary>
    private static async Task<List<Write>> TransferAsync(ClusterNode node, int number)
    {
        var (from, to) = (Accounts[number % 2], Accounts[2 + (number / 2 % 2)]);
        TransactWrite Add(string account, long amount) =>
            new(
                "bank",
                new(Encoding.UTF8.GetBytes(account), WriteKind.Put, default, "", WriteCondition.None, null),
                amount
            );
        var request = new TransactRequest { Writes = [Add(from, -number - 1), Add(to, number + 1)] };
        var result = await node
            .Services.GetRequiredService<ITransactionStore>()
            .TransactAsync(request, Hanging.Limit, Token);
        Assert.Null(result.Failure);
        return [new(from, result.CommitTimestamp, -number - 1), new(to, result.CommitTimestamp, number + 1)];
    }

    /// <summary>Commits over both ranges of the bank. Only recovery would tell the second one.</summary>
    private static async Task<List<Write>> CommitAtAnchorOnlyAsync(ClusterNode node)
    {
        var ranges = node.Services.GetRequiredService<CoordinatorContext>().Ranges;
        var id = node.Services.GetRequiredService<CoordinatorContext>().NewId();
        var (anchor, other) = (RangesOf(node, "bank")[0].Id, RangesOf(node, "bank")[1].Id);
        TransactionWork Work(string account) =>
            new()
            {
                Transaction = id,
                ReadTimestamp = id.Began,
                Deadline = TransactionDeadline.Of(id),
                Generation = 1,
                Writes = [new(Encoding.UTF8.GetBytes(account), WriteKind.Put, "7"u8.ToArray(), "", default, null)],
            };
        node.Services.GetRequiredService<RunningCommits>().Add(id); // else recovery may abort it
        var prepared = await ranges.PrepareAsync(other, new RangePrepare(Work("zoe"), [anchor, other]), Hanging.Limit);
        Assert.Null(prepared.Failure);
        var request = new RangeCommit(Work("abe"), [other], prepared.PrepareTimestamp);
        var commit = await ranges.CommitAsync(anchor, request, Hanging.Limit);
        Assert.Null(commit.Failure);
        return [new("abe", commit.CommitTimestamp, 7), new("zoe", commit.CommitTimestamp, 7)];
    }

    /// <summary>
    /// Prepares a write in us whose anchor is in eu, as a coordinator does that hangs before it sends the decision.
    /// </summary>
    private static async Task<(TransactionId Id, Timestamp At)> PrepareAsync(
        ClusterNode us,
        string key,
        bool commitsAtHome
    )
    {
        var ranges = us.Services.GetRequiredService<CoordinatorContext>().Ranges;
        var id = new TransactionId(us.Services.GetRequiredService<Engine.Time.HybridLogicalClock>().Now(), 1);
        var (anchor, other) = (RangesOf(us, "bank")[0].Id, RangesOf(us, "ledger")[0].Id);
        TransactionWork Work(string keyspace) =>
            new()
            {
                Transaction = id,
                ReadTimestamp = id.Began,
                Deadline = TransactionDeadline.Of(id),
                Generation = 1,
                Writes =
                [
                    new(
                        ViewOf(us).FindKeyspace(keyspace)!.RoutingKeyOf(Encoding.UTF8.GetBytes(key)),
                        WriteKind.Put,
                        Encoding.UTF8.GetBytes(id.ToString()),
                        "",
                        default,
                        null
                    ),
                ],
            };
        us.Services.GetRequiredService<RunningCommits>().Add(id); // else recovery aborts it before the cut
        var prepared = await ranges.PrepareAsync(
            other,
            new RangePrepare(Work("ledger"), [anchor, other]),
            Hanging.Limit
        );
        Assert.Null(prepared.Failure);
        if (!commitsAtHome)
            return (id, prepared.PrepareTimestamp);
        var commit = await ranges.CommitAsync(
            anchor,
            new RangeCommit(Work("bank"), [other], prepared.PrepareTimestamp),
            Hanging.Limit
        );
        Assert.Null(commit.Failure);
        return (id, commit.CommitTimestamp);
    }

    /// <summary>Waits for the catalog's election.</summary>
    internal static async Task<JsonElement> PreviewAsync(GrainDbCluster cluster, ClusterNode us)
    {
        await cluster.UntilAsync(() =>
            us.Services.GetRequiredService<CatalogCache>().TryRefreshAsync(Hanging.Limit, Token)
        );
        return await JsonAsync(us, HttpMethod.Post, Failover, """{"mode":"forced","to":"us"}""");
    }

    internal static async Task<string> ForceAsync(
        GrainDbCluster cluster,
        ClusterNode us,
        Timestamp upTo,
        Func<Task>? meanwhile = null
    )
    {
        var id = (await JsonAsync(us, HttpMethod.Post, Failover, Confirmation(upTo))).GetProperty("id").GetString()!;
        await (meanwhile?.Invoke() ?? Task.CompletedTask);
        await cluster.UntilAsync(async () =>
            await SendAsync(us, HttpMethod.Get, $"/v1/operations/{id}") is { IsSuccessStatusCode: true } answer
            && (await answer.Content.ReadFromJsonAsync<JsonElement>(Token)).GetProperty("state").GetString() == "done"
        );
        return id;
    }

    /// <summary>Each transfer up to the timestamp is there with both of its writes, and no later one.</summary>
    private static async Task AssertBalancesAsync(ClusterNode node, List<Write> written, Timestamp upTo)
    {
        foreach (var account in written.Select(write => write.Account).Distinct(StringComparer.Ordinal))
        {
            using var read = await SendAsync(node, HttpMethod.Get, $"/v1/kv/bank/{account}");
            var balance =
                read.StatusCode == HttpStatusCode.NotFound ? "0" : await read.Content.ReadAsStringAsync(Token);
            Assert.Equal((account, BalanceOf(written, account, upTo)), (account, balance));
        }
    }

    private static string BalanceOf(List<Write> written, string account, Timestamp at) =>
        written
            .Where(write => write.Account == account && write.Version <= at)
            .Sum(write => write.Amount)
            .ToString(CultureInfo.InvariantCulture);

    private static async Task AssertCursorsAsync(ClusterNode us, Timestamp kept, Timestamp upTo)
    {
        var before = ViewOf(us).Successions.Single(old => old.Range is { Keyspace: "bank", Start: [] }).Range.Id.Value;
        async Task<ErrorCode?> OpenAsync(Timestamp at)
        {
            var opened = await us
                .Services.GetRequiredService<IChangeFeed>()
                .OpenAsync(
                    new("bank", default, new FeedPosition(at, 0, before), IsConnected: false),
                    Hanging.Limit,
                    Token
                );
            await (opened.Stream?.DisposeAsync() ?? ValueTask.CompletedTask);
            return opened.Failure?.Code;
        }

        Assert.Null(await OpenAsync(upTo));
        Assert.Equal(ErrorCode.CursorCompacted, await OpenAsync(upTo.Next));
        Assert.Equal(
            2,
            (await JsonAsync(us, HttpMethod.Get, $"/v1/kv/bank?asOf={kept}")).GetProperty("items").GetArrayLength()
        );
        Assert.Equal(
            HttpStatusCode.Gone,
            (await SendAsync(us, HttpMethod.Get, $"/v1/kv/bank?asOf={upTo.Next}")).StatusCode
        );
    }

    private static async Task AssertListedAsync(
        GrainDbCluster cluster,
        ClusterNode us,
        string operation,
        List<Write> lost
    )
    {
        await cluster.UntilAsync(async () =>
            await SendAsync(us, HttpMethod.Get, "/v1/conflicts?keyspace=bank") is { IsSuccessStatusCode: true } answer
            && (await answer.Content.ReadFromJsonAsync<JsonElement>(Token)).GetProperty("missing").GetArrayLength() == 0
        );
        var listed = new List<(string, string, string)>();
        for (var query = ""; query is not null; )
        {
            var page = await JsonAsync(us, HttpMethod.Get, $"/v1/conflicts?keyspace=bank&limit=3{query}");
            foreach (
                var conflict in page.GetProperty("conflicts")
                    .EnumerateArray()
                    .Where(conflict => !conflict.GetProperty("losers")[0].TryGetProperty("undecided", out _))
            )
            {
                var loser = conflict.GetProperty("losers")[0];
                Assert.Equal(operation, conflict.GetProperty("failover").GetString());
                listed.Add(
                    (
                        conflict.GetProperty("key").GetString()!,
                        loser.GetProperty("version").GetString()!,
                        loser.GetProperty("value").GetString()!
                    )
                );
            }

            query = page.TryGetProperty("cursor", out var cursor) ? $"&cursor={cursor}" : null;
        }

        Assert.NotEmpty(lost);
        Assert.Equal(
            lost.Select(write => (write.Account, write.Version.ToString())).Order(),
            listed.Select(write => (write.Item1, write.Item2)).Order()
        );
        var kept = await Task.WhenAll(
            lost.Select(write => write.Account)
                .Distinct(StringComparer.Ordinal)
                .Select(async account =>
                    await SendAsync(us, HttpMethod.Get, $"/v1/kv/bank/{account}") is { IsSuccessStatusCode: true } read
                        ? new Write(
                            account,
                            Timestamp.Zero,
                            long.Parse(await read.Content.ReadAsStringAsync(Token), CultureInfo.InvariantCulture)
                        )
                        : new Write(account, Timestamp.Zero, 0)
                )
        );
        Assert.All(listed, write =>
            Assert.Equal(BalanceOf([.. kept, .. lost], write.Item1, TimestampOf(write.Item2)), write.Item3)
        );
    }

    /// <summary>A read of a locked key fails after some seconds, so it is repeated until the key is free.</summary>
    private static async Task<string> UntilReadAsync(
        GrainDbCluster cluster,
        ClusterNode node,
        string path,
        HttpStatusCode expected
    )
    {
        HttpResponseMessage? read = null;
        await cluster.UntilAsync(async () =>
            (read = await SendAsync(node, HttpMethod.Get, path)).StatusCode != HttpStatusCode.ServiceUnavailable
        );
        Assert.Equal(expected, read!.StatusCode);
        return await read.Content.ReadAsStringAsync(Token);
    }

    internal static async Task<HttpResponseMessage> SendAsync(
        ClusterNode node,
        HttpMethod method,
        string path,
        string? body = null
    )
    {
        using var request = new HttpRequestMessage(method, path)
        {
            Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json"),
        };
        request.Headers.Add("GrainDb-Timeout", "60s");
        return await node.Http.SendAsync(request, Token);
    }

    internal static async Task<JsonElement> JsonAsync(
        ClusterNode node,
        HttpMethod method,
        string path,
        string? body = null
    )
    {
        using var answer = await SendAsync(node, method, path, body);
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync(Token));
        return await answer.Content.ReadFromJsonAsync<JsonElement>(Token);
    }

    private sealed record Write(string Account, Timestamp Version, long Amount);
}
