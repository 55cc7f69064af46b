using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Text.Json;
using GrainDb.Client;
using GrainDb.Server;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace GrainDb.Testing.Tests;

/// <summary>How a node calls services that are slow, busy or away.</summary>
[OnlyInCi]
public sealed class SagaServiceTests
{
    /// <summary>The bound of docs/limits.md.</summary>
    private const int CallsAtOnce = 256;

    private const string Order = """
        {"steps":[{"name":"pay","service":"bank","action":"charge","compensation":"refund","timeout":"5m"}]}
        """;

    private readonly TestSagaService _bank = new("bank") { Actions = { ["charge"] = "refund" } };
    private readonly ConcurrentQueue<string> _calls = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Calls_beyond_the_bound_wait_and_none_is_made_twice_or_after_a_cancellation()
    {
        var full = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        await using var app = builder.Build();
        app.MapPost("/saga", async context =>
        {
            Note(await context.Request.ReadFromJsonAsync<JsonElement>(context.RequestAborted));
            if (_calls.Count == CallsAtOnce)
                full.TrySetResult();
            await done.Task.WaitAsync(Hanging.Limit, context.RequestAborted);
        });
        await app.StartAsync(Token);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        (http.BaseAddress, http.Timeout) = (new Uri(app.Urls.Single()), Hanging.Limit);
        await using var cluster = await StartAsync(longestPause: null);
        var sagas = await DefineAsync(cluster, Order);
        _bank.Connect(http, "/saga");
        var first = Enumerable.Range(0, CallsAtOnce).Select(number => $"o-{number}").ToList();
        foreach (var some in first.Chunk(16))
            await Task.WhenAll(some.Select(id => sagas.StartAsync("order", id, Token)));
        await full.Task.WaitAsync(Hanging.Limit, Token);

        await sagas.StartAsync("order", "late", Token);
        await sagas.StartAsync("order", "cancelled", Token);
        await sagas.CancelAsync("cancelled", Token);

        Assert.Equal("pay waits for its turn at service 'bank'", (await sagas.GetAsync("late", Token)).Reason);
        Assert.Equal(CallsAtOnce, _calls.Count);
        done.SetResult();
        foreach (var id in first.Append("late"))
            Assert.Equal("completed", (await EndAsync(sagas, id)).Status);
        Assert.Equal("compensated", (await EndAsync(sagas, "cancelled")).Status);
        Assert.Equal(
            first.Append("late").Select(id => $"{id} charge").Append("cancelled refund").Order(StringComparer.Ordinal),
            _calls.Order(StringComparer.Ordinal)
        );
    }

    [Theory]
    [InlineData("30", 30)]
    [InlineData("86400", 600)]
    public async Task An_attempt_is_one_call_and_the_next_waits_for_retry_after(string header, int seconds)
    {
        _bank.Respond(call =>
        {
            Note(call);
            return new(HttpStatusCode.TooManyRequests) { Headers = { { "Retry-After", header } } };
        });
        await using var cluster = await StartAsync(longestPause: null);
        var sagas = await DefineAsync(cluster, Order);

        await sagas.StartAsync("order", "o", Token);

        var failed = await FirstFailureAsync(sagas);
        Assert.Equal(failed.At.AddSeconds(seconds), failed.Json.GetProperty("retryAt").GetDateTimeOffset());
        Assert.Equal(["o charge"], _calls);
    }

    [Fact]
    public async Task A_disconnected_service_fails_an_attempt_and_the_clock_passes_the_deadline()
    {
        const string Limited = """
            {"deadline":"1h","steps":[{"name":"pay","service":"bank","action":"charge","compensation":"refund",
                                       "retry":{"forwardAttempts":1000}},
                                      {"name":"ship","service":"bank","action":"charge","compensation":"refund",
                                       "waitFor":"packed"}]}
            """;
        _bank.Respond(_ => new(HttpStatusCode.OK));
        _bank.Disconnect();
        await using var cluster = await StartAsync(TimeSpan.FromMilliseconds(300));
        var sagas = await DefineAsync(cluster, Limited);
        await sagas.StartAsync("order", "o", Token);
        Assert.Contains("has not connected", (await FirstFailureAsync(sagas)).Reason, StringComparison.Ordinal);
        _bank.Respond(_ => new(HttpStatusCode.OK));

        await cluster.ClockAsync(TimeSpan.FromHours(1));

        var order = await EndAsync(sagas, "o");
        Assert.Equal(("compensated", "the deadline has passed"), (order.Status, order.Reason));
    }

    [Theory]
    [InlineData("payment", "another service has this name")]
    [InlineData("bank", "another service has this name")]
    [InlineData("a b", "a service's name is")]
    public async Task A_wrong_service_is_refused_before_the_start(string name, string why)
    {
        var wrong = new TestSagaService(name) { Actions = { ["do"] = null } };

        var refusal = await Assert.ThrowsAsync<ArgumentException>(() =>
            GrainDbCluster.StartAsync(new() { SagaServices = [wrong, _bank] })
        );

        Assert.Contains(why, refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>Without a bound, each transaction would run many times, and most would never commit.</summary>
    [Fact]
    public async Task A_sale_of_one_article_completes_all_orders()
    {
        const int Orders = 400;
        const string Sale = """{"steps":[{"name":"take","service":"stock","action":"take","kind":"pivot"}]}""";
        await using var cluster = await GrainDbCluster.StartAsync(
            new() { ConfigureNode = silo => silo.AddSagaStep<Take>("stock", "take").Services.AddSingleton(_calls) }
        );
        var sagas = await DefineAsync(cluster, Sale);
        var ids = Enumerable.Range(0, Orders).Select(number => $"o-{number}").ToList();
        var options = new ParallelOptions { MaxDegreeOfParallelism = 256, CancellationToken = Token };

        await Parallel.ForEachAsync(ids, options, async (id, token) =>
            await sagas.StartAsync("order", id, "apple", token)
        );

        foreach (var id in ids)
            Assert.Equal("completed", (await EndAsync(sagas, id)).Status);
        var db = cluster.Nodes[1].Services.GetRequiredService<GrainDbClient>();
        Assert.Equal(Orders, (await db.Keyspace<long>("default").GetAsync("apple", cancellationToken: Token))!.Value);
        Assert.InRange(_calls.Count, Orders, 5 * Orders);
    }

    private static async Task<SagaClient> DefineAsync(GrainDbCluster cluster, string definition)
    {
        var sagas = cluster.Nodes[0].Services.GetRequiredService<GrainDbClient>().Sagas;
        await sagas.DefineAsync("order", 1, definition, Token);
        return sagas;
    }

    private static Task<Saga> EndAsync(SagaClient sagas, string id) =>
        sagas.WaitAsync(id, Token).WaitAsync(Hanging.Limit, Token);

    private static async Task<SagaHistoryEvent> FirstFailureAsync(SagaClient sagas)
    {
        var waiting = Stopwatch.StartNew();
        while (true)
        {
            await foreach (var row in sagas.HistoryAsync("o", cancellationToken: Token))
            {
                if (row.Event == "attemptFailed")
                    return row;
            }

            Assert.True(waiting.Elapsed < Hanging.Limit, "no attempt has failed");
        }
    }

    private Task<GrainDbCluster> StartAsync(TimeSpan? longestPause) =>
        GrainDbCluster.StartAsync(
            new()
            {
                Nodes = 1,
                SagaServices = [_bank],
                LongestSagaPause = longestPause,
            }
        );

    private void Note(JsonElement call) => _calls.Enqueue($"{call.GetProperty("saga")} {call.GetProperty("action")}");

    internal sealed class Take(GrainDbClient db, ConcurrentQueue<string> runs) : TransactionalStep<string, long>
    {
        public override async Task<long> DoAsync(string input, Transaction txn, StepContext context)
        {
            runs.Enqueue(context.SagaId);
            var sold = db.Keyspace<long>("default");
            var next = ((await txn.GetAsync(sold, input))?.Value ?? 0) + 1;
            await txn.PutAsync(sold, input, next);
            return next;
        }
    }
}
