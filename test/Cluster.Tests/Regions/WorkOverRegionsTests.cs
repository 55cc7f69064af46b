using System.Collections.Concurrent;
using System.Net;
using System.Text;
using System.Text.Json;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Node;
using GrainDb.Grains.Sagas;
using GrainDb.Grains.Sagas.Http;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Keys;
using Microsoft.Extensions.DependencyInjection;
using static GrainDb.Cluster.Tests.Hosting.NodeRequests;

namespace GrainDb.Cluster.Tests.Regions;

/// <summary>
/// Transactions and sagas in two regions of one node each. Keyspace <c>default</c> is at home in eu, and <c>west</c> in
/// us.
/// </summary>
public sealed class WorkOverRegionsTests : IAsyncLifetime
{
    private const string Both =
        """{"writes":[{"put":{"keyspace":"default","key":"k","json":1}},"""
        + """{"put":{"keyspace":"west","key":"k","json":1}}]}""";
    private const string Order =
        """{"customer":"c","lines":[{"sku":"apple","quantity":1}],"payment":{"account":"ada"}}""";

    private readonly Watcher _watcher = new();
    private readonly TestDirectory _backups = new();
    private GrainDbCluster _cluster = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private ClusterNode Eu => _cluster.Nodes[0];

    private ClusterNode Us => _cluster.Nodes[1];

    public async ValueTask InitializeAsync()
    {
        await StartAsync();
        await SendAsync(
            Us,
            "PUT /v1/keyspaces/west",
            201,
            """{"partitioning":"range","splitKeys":["m"],"regions":{"home":"us"}}"""
        );
        await SendAsync(
            Eu,
            "PUT /v1/saga-definitions/trip/1",
            201,
            """{"steps":[{"name":"book","service":"hotel","action":"book","compensation":"cancel","waitFor":"go"}]}"""
        );
        await SendAsync(
            Eu,
            "PUT /v1/saga-definitions/far/1",
            201,
            """
            {"steps":[{"name":"reserve","service":"inventory","action":"reserve","compensation":"release",
                       "input":{"lines":"$.input.lines"},
                       "timeout":"1s","retry":{"forwardAttempts":1000,"longestPause":"1s"}}]}
            """
        );
        await SendAsync(Eu, "PUT /v1/inventory/apple", 201, """{"available":10,"price":"1.00"}""");
        await SendAsync(Eu, "PUT /v1/payments/accounts/ada", 201, """{"balance":"10.00"}""");
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _watcher.Dispose();
        _backups.Dispose();
    }

    [LongFact]
    public async Task Any_region_takes_them_and_a_region_that_is_cut_off_goes_on_with_its_own()
    {
        await TransactionsCrossRegionsAsync();
        await SagasHaveHomesAsync();
        var open = Text(await SendAsync(Us, "POST /v1/txn", 201, "{}"), "id");
        await CutBetweenPrepareAndCommitAsync();

        await AssertRefusedAsync(Eu, $"GET /v1/txn/{open}/kv/west/k");
        Assert.Equal("outcome_unknown", Text(await SendAsync(Eu, $"POST /v1/txn/{open}/commit", 504), "code"));
        await AssertRefusedAsync(Eu, "POST /v1/transact", Both.Replace("\"k\"", "\"other\"", StringComparison.Ordinal));
        await SendAsync(Eu, "PUT /v1/kv/default/other", 201, "1");
        await AssertRefusedAsync(Eu, "POST /v1/sagas", """{"id":"us:refused","definition":"trip"}""");
        await AssertRefusedAsync(Eu, "GET /v1/sagas");
        await AssertRefusedAsync(Eu, "GET /v1/orders");
        await SendAsync(Eu, "GET /v1/orders?region=eu", 200);
        await CutOffRegionGoesOnAsync();
        await SendAsync(Us, "POST /v1/sagas", 202, $$"""{"id":"us:far","definition":"far","input":{{Order}}}""");
        await _cluster.UntilAsync(async () =>
            (await SendAsync(Us, "GET /v1/sagas/us:far", 200)).GetProperty("steps")[0].TryGetProperty("reason", out _)
        );

        await _cluster.HealAsync();
        Assert.Equal("completed", Text(await SendAsync(Eu, "GET /v1/sagas/us:far?wait=60s", 200), "status"));
        var order = Text(await SendAsync(Us, "POST /v1/orders", 202, Order), "id");
        Assert.StartsWith("us:", order, StringComparison.Ordinal);
        Assert.Equal("completed", Text(await SendAsync(Eu, $"GET /v1/orders/{order}?wait=60s", 200), "status"));
        await SendAsync(Us, $"GET /v1/shipments/{order}", 200);
        await _cluster.UntilAsync(async () =>
            (await Eu.Http.GetAsync("/v1/kv/default/locked", Token)).StatusCode == HttpStatusCode.NotFound
        );
        await FailoverHoldsSagasAsync();
    }

    [LongFact]
    public async Task A_backup_has_the_sagas_of_every_region()
    {
        await SendAsync(Us, "POST /v1/sagas", 202, """{"id":"us:saved","definition":"trip"}""");
        await RunJobAsync(backups => backups.BeginBackupAsync(new BackupRequest("all"), null, Token));
        await _cluster.DisposeAsync();
        await StartAsync();

        await RunJobAsync(backups => backups.BeginRestoreAsync(new RestoreRequest("all"), null, Token));

        await _cluster.Service<MetaRequests>(1).RefreshAsync(Token);
        Assert.Contains(
            "restored",
            Text(await SendAsync(Eu, "GET /v1/sagas/us:saved", 200), "reason"),
            StringComparison.Ordinal
        );
        await SendAsync(Eu, "POST /v1/sagas/us:saved/resume", 200, "{}");
        await CompleteAsync(Us, "us:saved");
    }

    [LongFact]
    public async Task After_a_forced_failover_a_saga_waits_in_the_new_home_and_repeats_the_calls_that_its_log_lost()
    {
        const string Failover = "POST /v1/regions/us/failover";
        await SendAsync(Us, "POST /v1/sagas", 202, """{"id":"us:torn","definition":"trip"}""");
        var started = Timestamp.FromTime(DateTimeOffset.UtcNow.AddSeconds(1));
        await _cluster.UntilAsync(() =>
            Task.FromResult(
                _cluster.Service<CatalogCache>(0).Current is { } view
                    && SystemKeyspaces
                        .OfRegion("us")
                        .All(keyspace =>
                            view.FindActive(keyspace.Name)?.Ranges[0] is { } range
                            && _cluster.Service<ReplicaHost>(0).FindOpen(range.Id)?.Applier.NewestSnapshot >= started
                        )
            )
        );
        await _cluster.CutRegionAsync("us");
        await CompleteAsync(Us, "us:torn");

        var upTo = Text(await SendAsync(Eu, Failover, 200, """{"mode":"forced","to":"eu"}"""), "acceptLossAfter");
        var operation = Text(
            await SendAsync(Eu, Failover, 202, $$"""{"mode":"forced","to":"eu","acceptLossAfter":"{{upTo}}"}"""),
            "id"
        );
        await _cluster.UntilAsync(async () =>
            Text(await SendAsync(Eu, $"GET /v1/operations/{operation}", 200), "state") == "done"
        );

        await _cluster.UntilAsync(async () =>
            Text(await SendAsync(Eu, "GET /v1/sagas/us:torn", 200), "status") == "stuckForward"
        );
        await SendAsync(Eu, "POST /v1/sagas/us:torn/resume", 200, "{}");
        await CompleteAsync(Eu, "us:torn");
        Assert.Equal(["us:torn/book/do"], _watcher.Posts.Distinct(StringComparer.Ordinal));
        Assert.True(_watcher.Posts.Count >= 2);
        await CompleteAsync(
            Eu,
            Text(await SendAsync(Eu, "POST /v1/sagas", 202, """{"region":"us","definition":"trip"}"""), "id")
        );
    }

    private async Task StartAsync()
    {
        _cluster = await GrainDbCluster.StartStallFreeAsync(
            new GrainDbClusterOptions
            {
                Regions = ["eu", "us"],
                Nodes = 1,
                Patience = Hanging.Limit,
                ConfigureNode = Configure,
            }
        );
        foreach (var node in _cluster.Nodes)
            node.Http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
    }

    private async Task RunJobAsync(Func<IBackups, Task<BegunJob>> begin)
    {
        await _cluster.UntilAsync(() => Task.FromResult(_cluster.Service<SagaHomes>(0).Keyspaces.Count == 2));
        _cluster.Service<NodeOptions>(0).BackupDirectory = _backups.Path;
        var backups = _cluster.Service<IBackups>(0);
        var job = (await begin(backups)).Job;
        await _cluster.UntilAsync(async () =>
            (job = (await backups.GetJobAsync(job.Id, Token))!).State != BackupJobState.Running
        );
        Assert.Null(job.Error);
    }

    private async Task TransactionsCrossRegionsAsync()
    {
        var id = Text(await SendAsync(Us, "POST /v1/txn", 201, "{}"), "id");
        await SendAsync(Eu, $"PUT /v1/txn/{id}/kv/west/a", 204, "1");
        await SendAsync(Us, $"PUT /v1/txn/{id}/kv/default/k", 204, "1");
        await SendAsync(Eu, $"POST /v1/txn/{id}/commit", 200);
        Assert.Equal("committed", Text(await SendAsync(Eu, $"GET /v1/txn/{id}", 200), "status"));

        // The round trips of docs/protocols/transactions.md. Calls to leaders on the own node are no grain calls.
        const string West =
            """{"writes":[{"put":{"keyspace":"west","key":"a","json":1}},"""
            + """{"put":{"keyspace":"west","key":"z","json":1}}]}""";
        Assert.Empty(await CallsOfAsync(Us, West));
        Assert.Equal(["PrepareAsync", "CommitAsync"], await CallsOfAsync(Eu, West));
        Assert.Equal(["PrepareAsync"], await CallsOfAsync(Us, Both));
        Assert.Equal(["PrepareAsync"], await CallsOfAsync(Eu, Both));
    }

    private async Task SagasHaveHomesAsync()
    {
        const string Named = """{"id":"us:one","definition":"trip"}""",
            Drawn = """{"definition":"trip"}""";
        var first = await SendAsync(Eu, "POST /v1/sagas", 202, Named);
        Assert.Equal(Text(first, "startedAt"), Text(await SendAsync(Us, "POST /v1/sagas", 202, Named), "startedAt"));
        await CompleteAsync(Eu, "us:one");
        Assert.StartsWith(
            "us:",
            Text(await SendAsync(Us, "POST /v1/sagas", 202, Drawn), "id"),
            StringComparison.Ordinal
        );
        Assert.DoesNotContain(
            ":",
            Text(await SendAsync(Eu, "POST /v1/sagas", 202, Drawn), "id"),
            StringComparison.Ordinal
        );
        foreach (var body in new[] { Drawn, """{"definition":"trip","region":"us"}""" })
            Assert.Equal(
                Text(await SendAsync(Eu, "POST /v1/sagas", 202, body, "key"), "id"),
                Text(await SendAsync(Us, "POST /v1/sagas", 202, body, "key"), "id")
            );
        Assert.Equal(
            "region_not_found",
            Text(await SendAsync(Eu, "POST /v1/sagas", 404, """{"id":"mars:one","definition":"trip"}"""), "code")
        );
        await SendAsync(Eu, "POST /v1/sagas", 400, """{"id":"one","region":"us","definition":"trip"}""");

        foreach (var node in _cluster.Nodes)
            Assert.Equal(
                (5, 5, 3),
                (
                    await CountAsync(node, "limit=100"),
                    await CountAsync(node, "limit=1"),
                    await CountAsync(node, "region=us")
                )
            );

        // Only the reader has this version: no node has used it.
        await SendAsync(
            Eu,
            "PUT /v1/saga-definitions/trip/2",
            201,
            """{"steps":[{"name":"stay","service":"hotel","action":"book","compensation":"cancel","waitFor":"go"}]}"""
        );
        var key = SagaKeys.Definition("trip", 2);
        var version = (
            await _cluster.Keys(0).ReadAsync(SystemKeyspaces.Sagas, key, default, default, Hanging.Limit, Token)
        ).Version;
        await _cluster.UntilAsync(() =>
            Task.FromResult(
                _cluster
                    .Service<CatalogCache>(1)
                    .Current!.FindActive(SystemKeyspaces.Sagas)!
                    .Find(key)
                    .ReaderOn(Us.Name)
                    is { } reader
                    && _cluster.Service<ReplicaHost>(1).Hints.Find(reader.Id)?.Closed >= version
            )
        );
    }

    private async Task CutBetweenPrepareAndCommitAsync()
    {
        _watcher.AfterPrepare = () => _cluster.CutRegionAsync("us");
        await AssertRefusedAsync(
            Us,
            "POST /v1/transact",
            Both.Replace("\"k\"", "\"locked\"", StringComparison.Ordinal)
        );
        await _cluster.CutRegionAsync("us");
        await SendAsync(Us, "PUT /v1/kv/west/locked", 201, "2");
        Assert.Contains(
            "region us",
            Text(await AssertRefusedAsync(Eu, "PUT /v1/kv/default/locked", "2"), "detail"),
            StringComparison.Ordinal
        );

        var map = _cluster.Service<CatalogCache>(0).Current!.FindActive(SystemKeyspaces.Default)!;
        var undecided = default(JsonElement);
        await _cluster.UntilAsync(async () =>
            (
                await SendAsync(Eu, $"GET /v1/ranges/{map.Find(map.RoutingKeyOf("locked"u8.ToArray()).Span).Id}", 200)
            ).TryGetProperty("undecided", out undecided)
        );
        Assert.Equal(
            ("us", false),
            (Text(undecided[0], "anchorRegion"), undecided[0].GetProperty("anchorReachable").GetBoolean())
        );
    }

    private async Task CutOffRegionGoesOnAsync()
    {
        await _cluster.KillAsync(Us);
        await _cluster.RestartAsync(Us);

        var saga = await SendAsync(Us, "POST /v1/sagas", 202, """{"definition":"trip"}""");
        Assert.Equal(2, saga.GetProperty("version").GetInt32());
        await CompleteAsync(Us, Text(saga, "id"));
        Assert.Equal(4, await CountAsync(Us, "region=us"));
        foreach (var options in new[] { "{}", """{"readOnly":true}""" })
        {
            var id = Text(await SendAsync(Us, "POST /v1/txn", 201, options), "id");
            Assert.Equal(2, (await SendAsync(Us, $"GET /v1/txn/{id}/kv/west/locked", 200)).GetInt32());
            await SendAsync(Us, $"POST /v1/txn/{id}/commit", 200);
        }

        await SendAsync(
            Us,
            "POST /v1/transact",
            200,
            """{"writes":[{"increment":{"keyspace":"west","key":"b","by":1}},"""
                + """{"increment":{"keyspace":"west","key":"y","by":1}}]}"""
        );
    }

    /// <summary>Marks the keyspace as a forced failover does.</summary>
    private async Task FailoverHoldsSagasAsync()
    {
        await SendAsync(Us, "POST /v1/sagas", 202, """{"id":"us:held","definition":"trip"}""");
        var meta = _cluster.Service<MetaRequests>(0);
        await _cluster.UntilAsync(async () =>
        {
            var snapshot = await meta.RefreshAsync(Token);
            var keyspace = snapshot.FindActive(SystemKeyspaces.SagasOf("us"))!.Keyspace with
            {
                FailedOverAt = Timestamp.FromTime(DateTimeOffset.UtcNow.AddMilliseconds(250)),
            };
            return await meta.TryChangeAsync(
                snapshot,
                snapshot.Catalog,
                [MetaChange.Put(keyspace, KeyspaceState.Active)],
                Token
            );
        });

        await _cluster.UntilAsync(async () =>
            Text(await SendAsync(Eu, "GET /v1/sagas/us:held", 200), "status") == "stuckForward"
        );
        Assert.Contains(
            "forced failover",
            Text(await SendAsync(Eu, "POST /v1/sagas/us:held/signals/go", 200, "1"), "reason"),
            StringComparison.Ordinal
        );
        Assert.DoesNotContain("us:held/stay/do", _watcher.Posts);
        await SendAsync(Eu, "POST /v1/sagas/us:held/resume", 200, """{"reason":"checked"}""");
        await CompleteAsync(Eu, "us:held");
    }

    private async Task CompleteAsync(ClusterNode node, string saga)
    {
        await SendAsync(node, $"POST /v1/sagas/{saga}/signals/go", 200, "1");
        Assert.Equal("completed", Text(await SendAsync(node, $"GET /v1/sagas/{saga}?wait=60s", 200), "status"));
        Assert.Contains(_watcher.Posts, key => key.StartsWith($"{saga}/", StringComparison.Ordinal));
    }

    private async Task<string[]> CallsOfAsync(ClusterNode node, string transaction)
    {
        // A read waits for the intents of earlier transactions, which would cost another attempt. It also finds the
        // leader.
        foreach (var key in (string[])["default/k", "west/a", "west/k", "west/z"])
            (await node.Http.GetAsync($"/v1/kv/{key}", Token)).Dispose();
        _watcher.Calls.Clear();
        await SendAsync(node, "POST /v1/transact", 200, transaction);
        return [.. _watcher.Calls];
    }

    private static async Task<int> CountAsync(ClusterNode node, string query)
    {
        var (count, cursor) = (0, "");
        while (true)
        {
            var page = await SendAsync(node, $"GET /v1/sagas?{query}{cursor}", 200);
            count += page.GetProperty("items").GetArrayLength();
            if (!page.TryGetProperty("cursor", out var next) || next.GetString() is not { } more)
                return count;
            cursor = $"&cursor={more}";
        }
    }

    private static async Task<JsonElement> AssertRefusedAsync(ClusterNode node, string request, string? body = null)
    {
        var problem = await SendAsync(node, request, 503, body);
        Assert.Equal("region_unreachable", Text(problem, "code"));
        return problem;
    }

    private void Configure(ISiloBuilder silo)
    {
        var hotel = new HttpServiceOptions(
            "hotel",
            new Uri("http://127.0.0.1:9"),
            new Dictionary<string, string?> { ["book"] = "cancel" }
        );
        silo.Services.AddSingleton<IIncomingGrainCallFilter>(_watcher).AddSingleton<HttpKeyForms>();
        silo.Services.AddSingleton<ISagaService>(provider =>
            ActivatorUtilities.CreateInstance<HttpSagaService>(
                provider,
                hotel,
                new HashSet<string> { "http://127.0.0.1:9" },
                new HttpMessageInvoker(_watcher, disposeHandler: false)
            )
        );
    }

    /// <summary>Notes the grain calls of commits, and answers the calls of the HTTP service in memory.</summary>
    private sealed class Watcher : HttpMessageHandler, IIncomingGrainCallFilter
    {
        private Func<Task>? _afterPrepare;

        public ConcurrentQueue<string> Calls { get; } = new();

        /// <summary>The idempotency keys that the service got.</summary>
        public ConcurrentQueue<string> Posts { get; } = new();

        /// <summary>Runs once, before a range's answer to a prepare leaves its node.</summary>
        public Func<Task>? AfterPrepare
        {
            get => _afterPrepare;
            set => _afterPrepare = value;
        }

        public async Task Invoke(IIncomingGrainCallContext context)
        {
            if (context.MethodName is "PrepareAsync" or "CommitAsync" or "TransactAsync")
                Calls.Enqueue(context.MethodName);
            await context.Invoke();
            if (context.MethodName == "PrepareAsync" && Interlocked.Exchange(ref _afterPrepare, null) is { } after)
                await after();
        }

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            Posts.Enqueue(request.Headers.GetValues("Idempotency-Key").Single());
            return Task.FromResult(
                new HttpResponseMessage(HttpStatusCode.OK)
                {
                    Content = new StringContent("{}", Encoding.UTF8, "application/json"),
                }
            );
        }
    }
}
