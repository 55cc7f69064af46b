using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Text.Json;
using GrainDb.AspNetCore;
using GrainDb.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace GrainDb.Paths.Tests;

/// <summary>A web application with <c>MapSagaStep</c>, whose client goes over HTTP or to its silo's own node.</summary>
public abstract class MappedStepTests(StepCluster cluster, GrainDbClient db) : IAsyncLifetime
{
    private const string Take = """{"name":"take","service":"shop","action":"take","compensation":"return" """;

    private readonly Keyspace<long> _stock = db.Keyspace<long>("default");
    private readonly string _id = Guid.NewGuid().ToString("N");
    private readonly ConcurrentQueue<CompensationCause?> _causes = new();
    private readonly HttpClient _direct = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Hanging.Limit };
    private WebApplication _app = null!;
    private HttpClient _fromNode = null!;

    /// <summary>Carries a call of the node to the application. It gets the function that sends it.</summary>
    private Func<Func<Task<HttpStatusCode>>, Task<HttpStatusCode>>? _network;

    /// <summary>Runs in the action's transaction, after its read.</summary>
    private Func<Transaction, Task> _inAction = _ => Task.CompletedTask;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton(db);
        _app = builder.Build();
        _app.MapSagaStep<Basket, Taken>("/saga", "shop", "take", TakeAsync, "return", ReturnAsync);
        _app.MapSagaStep<Taken>("/saga", "shop", "note", (taken, txn, context) =>
            txn.PutAsync(_stock, $"{context.SagaId}/{context.Step}", taken.Pieces, null, Token)
        );
        _app.MapSagaStep<JsonElement>("/saga", "shop", "check", (_, _, _) => Task.CompletedTask);

        // Before the application runs, as a program does it.
        await DefineAsync("single", Take + "}");
        await _app.StartAsync(Token);
        _direct.BaseAddress = new Uri(_app.Urls.Single());
        _fromNode = new(new Network(this)) { BaseAddress = _direct.BaseAddress, Timeout = Hanging.Limit };
        cluster.Shop.Connect(_fromNode, "/saga");
        await _stock.PutAsync(_id, 10, null, Token);
    }

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        cluster.Shop.Disconnect();
        await _app.DisposeAsync();
        _fromNode?.Dispose();
        _direct.Dispose();
    }

    [Fact]
    public async Task Steps_commit_their_keys_and_later_ones_get_their_outputs()
    {
        await DefineAsync(
            "three",
            Take + "}",
            """{"name":"check","service":"shop","action":"check","needsUndo":false}""",
            """{"name":"note","service":"shop","action":"note","kind":"pivot","input":"$.steps.take"}"""
        );

        var saga = await RunAsync("three", pieces: 3);

        Assert.Equal(("completed", 7L), (saga.Status, await LeftAsync()));
        Assert.Equal(3, (await _stock.GetAsync($"{_id}/note", Token))?.Value);
    }

    [Fact]
    public async Task A_rejection_writes_nothing_and_its_details_reach_the_compensation()
    {
        await DefineAsync("twice", Take + "}", """{"name":"more","service":"shop","action":"take","kind":"pivot"}""");

        var saga = await RunAsync("twice", pieces: 6);

        Assert.Equal(("compensated", "more was rejected: out of stock"), (saga.Status, saga.Reason));
        Assert.Equal(10, await LeftAsync());
        var cause = _causes.Last()!; // a conflict runs the function again
        Assert.Equal(("rejected", "more", "out of stock"), (cause.Kind, cause.Step, cause.Reason));
        Assert.Equal(2, cause.Details?.GetProperty("missingPieces").GetInt32());
    }

    [Fact]
    public async Task A_saga_that_knows_the_compensation_by_a_former_name_is_still_undone()
    {
        await db.Backend.Steps.RegisterAsync(new("shop", "take", "former", IsTransactional: true), Token);
        await DefineAsync(
            "renamed",
            """{"name":"take","service":"shop","action":"take","compensation":"former"}""",
            """{"name":"more","service":"shop","action":"take","kind":"pivot"}"""
        );
        await db.Backend.Steps.RegisterAsync(new("shop", "take", "return", IsTransactional: true), Token);

        var saga = await RunAsync("renamed", pieces: 6);

        Assert.Equal(("compensated", 10L), (saga.Status, await LeftAsync()));
    }

    [Fact]
    public async Task A_rejection_whose_response_was_lost_is_still_a_rejection_after_a_delivery()
    {
        _network = async send =>
        {
            await send();
            await _stock.PutAsync(_id, 100, null, Token);
            await send();
            return HttpStatusCode.BadGateway;
        };

        var saga = await RunAsync("single", pieces: 11);

        Assert.Equal(("compensated", "take was rejected: out of stock"), (saga.Status, saga.Reason));
        Assert.Equal(100, await LeftAsync());
    }

    [Fact]
    public async Task Calls_that_overlap_and_whose_responses_are_lost_have_one_effect()
    {
        var (runs, bothRun) = (0, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        _inAction = _ =>
        {
            if (Interlocked.Increment(ref runs) == 2)
                bothRun.SetResult();
            return bothRun.Task.WaitAsync(Hanging.Limit, Token);
        };
        _network = async send =>
        {
            await Task.WhenAll(send(), send());
            return HttpStatusCode.BadGateway;
        };

        var saga = await RunAsync("single", pieces: 3);

        Assert.Equal(("completed", 7L), (saga.Status, await LeftAsync()));
    }

    [Fact]
    public async Task An_action_that_commits_or_arrives_after_its_compensation_has_no_effect()
    {
        await DefineAsync("impatient", Take + ""","retry":{"forwardAttempts":1}}""");
        var running = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var undone = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<HttpStatusCode>? late = null;
        _inAction = _ =>
        {
            running.TrySetResult();
            return undone.Task.WaitAsync(Hanging.Limit, Token);
        };
        _network = async send =>
        {
            _network = null;
            late = send();
            await running.Task.WaitAsync(Hanging.Limit, Token);
            return HttpStatusCode.GatewayTimeout;
        };

        Assert.Equal("compensated", (await RunAsync("impatient", pieces: 3)).Status);
        undone.SetResult();

        Assert.Equal(HttpStatusCode.Conflict, await late!);
        Assert.Equal(
            HttpStatusCode.Conflict,
            await PostAsync(
                new
                {
                    saga = _id,
                    step = "take",
                    action = "take",
                }
            )
        );
        Assert.Equal(10, await LeftAsync());
        Assert.Empty(_causes);
    }

    [Fact]
    public async Task A_stranger_can_neither_run_a_step_early_nor_choose_its_input()
    {
        await DefineAsync("waiting", Take + ""","waitFor":"go"}""");
        await db.Sagas.StartAsync("waiting", _id, new Basket(_id, 3), Token);
        var forged = new
        {
            saga = _id,
            step = "take",
            action = "take",
            input = new Basket(_id, 9),
        };

        Assert.Equal(HttpStatusCode.Conflict, await PostAsync(forged));
        Assert.Equal(HttpStatusCode.Conflict, await PostAsync(forged with { saga = "none" }));
        Assert.Equal(HttpStatusCode.Conflict, await PostAsync(forged with { action = "return" }));
        Assert.Equal(HttpStatusCode.BadRequest, await PostAsync(new { saga = _id }));
        Assert.Equal(10, await LeftAsync());
        _network = _ => PostAsync(forged);
        await db.Sagas.SignalAsync(_id, "go", Token);

        Assert.Equal(("completed", 7L), ((await EndAsync()).Status, await LeftAsync()));
    }

    [Fact]
    public async Task A_step_can_start_another_saga_in_its_commit()
    {
        await DefineAsync("checking", """{"name":"check","service":"shop","action":"check","kind":"pivot"}""");
        _inAction = txn => txn.StartSagaAsync("checking", $"{_id}-next", Token);

        await RunAsync("single", pieces: 3);

        Assert.True((await db.Sagas.WaitAsync($"{_id}-next", Token).WaitAsync(Hanging.Limit, Token)).IsCompleted);
    }

    [Fact]
    public async Task An_exception_is_retried_and_its_message_stays_out_of_the_history()
    {
        var runs = 0;
        _inAction = _ =>
            Interlocked.Increment(ref runs) == 1 ? throw new FormatException("secret") : Task.CompletedTask;

        var saga = await RunAsync("single", pieces: 3);

        Assert.Equal(("completed", 7L), (saga.Status, await LeftAsync()));
        var failed = await db.Sagas.HistoryAsync(_id, Token).SingleAsync(row => row.Event == "attemptFailed", Token);
        Assert.Contains("take failed with FormatException", failed.Json.GetRawText(), StringComparison.Ordinal);
        Assert.DoesNotContain("secret", failed.Json.GetRawText(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_input_that_does_not_fit_makes_the_saga_stuck_and_it_can_be_cancelled()
    {
        await db.Sagas.StartAsync("single", _id, new { item = _id }, Token);

        Assert.Contains("input", await StuckReasonAsync(), StringComparison.Ordinal);
        await db.Sagas.CancelAsync(_id, Token);
        Assert.Equal(("compensated", 10L), ((await EndAsync()).Status, await LeftAsync()));
    }

    [Fact]
    public async Task A_success_without_a_commit_makes_the_saga_stuck()
    {
        _network = _ => Task.FromResult(HttpStatusCode.OK);

        await db.Sagas.StartAsync("single", _id, new Basket(_id, 3), Token);

        Assert.Contains("without committing", await StuckReasonAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_definition_can_name_an_action_once_it_is_registered_but_no_other_compensation()
    {
        var step = $$"""{"name":"pay","service":"bank","action":"{{_id}}","compensation":"refund"}""";
        cluster.Bank.Respond(_ => new(HttpStatusCode.NoContent));
        await RefusedAsync($"has no action '{_id}'", () => DefineAsync(_id, step));

        await db.Sagas.RegisterActionAsync("bank", _id, "refnud", Token);
        await RefusedAsync("is undone by 'refnud', not by 'refund'", () => DefineAsync(_id, step));
        await db.Sagas.RegisterActionAsync("bank", _id, "refund", Token);
        await DefineAsync(_id, step, """{"name":"old","service":"bank","action":"listed","compensation":"unlist"}""");

        Assert.Equal("completed", (await RunAsync(_id, pieces: 1)).Status);
    }

    [Fact]
    public async Task An_action_keeps_its_kind_and_needs_a_service_of_the_settings()
    {
        await RefusedAsync("registered as transactional", () => RegisterAsync("shop", "take", "return"));
        await RefusedAsync("no HTTP service", () => RegisterAsync("payment", "charge", "refund"));
        await RefusedAsync("another compensation", () => RegisterAsync("bank", "listed", "other"));
        await RefusedAsync("1 to 64", () => RegisterAsync("bank", "a b", null));
        await RefusedAsync("settings list it", () =>
            db.Backend.Steps.RegisterAsync(new("bank", "listed", "unlist", IsTransactional: true), Token)
        );

        Task RegisterAsync(string service, string action, string? compensation) =>
            db.Sagas.RegisterActionAsync(service, action, compensation, Token);
    }

    [Fact]
    public async Task A_writer_cannot_record_the_outcome_of_an_action_that_is_not_transactional()
    {
        cluster.Bank.Respond(_ => new(HttpStatusCode.BadRequest)); // so the step stays scheduled
        await DefineAsync("listing", """{"name":"old","service":"bank","action":"listed","compensation":"unlist"}""");
        await db.Sagas.StartAsync("listing", _id, Token);
        var started = await db.Sagas.HistoryAsync(_id, Token).FirstAsync(Token);
        var call = $"{_id}/old/do/{started.At.UtcTicks}";

        await RefusedAsync("not registered as transactional", () =>
            db.Backend.Steps.BeginAsync(new(_id, "old", "listed"), Token)
        );
        await RefusedAsync("not registered as transactional", () =>
            db.TransactAsync(txn => txn.CompleteStepAsync(call, default, Token), null, Token)
        );
    }

    [Fact]
    public async Task A_step_in_a_silo_rejects_with_details_that_its_undo_gets()
    {
        await DefineAsync(
            "in-silo",
            """{"name":"a","service":"silo","action":"hold","compensation":"release","input":true}""",
            """{"name":"b","service":"silo","action":"hold","compensation":"release","input":false}"""
        );

        await RunAsync("in-silo", pieces: 1);

        var cause = cluster.Causes[_id]!;
        Assert.Equal(("rejected", "b", "no room"), (cause.Kind, cause.Step, cause.Reason));
        Assert.Equal(2, cause.Details?.GetProperty("freeSeats").GetInt32());
    }

    private static async Task RefusedAsync(string why, Func<Task> call)
    {
        var refused = await Assert.ThrowsAsync<GrainDbException>(call);
        Assert.Equal("invalid_request", refused.Code);
        Assert.Contains(why, refused.Detail, StringComparison.Ordinal);
    }

    private async Task<Taken> TakeAsync(Basket basket, Transaction txn, SagaStepContext context)
    {
        var left = (await txn.GetAsync(_stock, basket.Item, Token))!.Value - basket.Pieces;
        await _inAction(txn);
        await txn.PutAsync(_stock, basket.Item, left, null, Token);
        return left < 0
            ? throw new SagaStepRejectedException("out of stock", new { MissingPieces = -left })
            : new Taken(basket.Pieces);
    }

    private async Task ReturnAsync(Basket basket, Taken taken, Transaction txn, SagaStepContext context)
    {
        _causes.Enqueue(context.Cause);
        var left = (await txn.GetAsync(_stock, basket.Item, Token))!.Value;
        await txn.PutAsync(_stock, basket.Item, left + taken.Pieces, null, Token);
    }

    private Task DefineAsync(string name, params string[] steps) =>
        db.Sagas.DefineAsync(name, 1, $$"""{"steps":[{{string.Join(',', steps)}}]}""", Token);

    private async Task<Saga> RunAsync(string definition, int pieces)
    {
        await db.Sagas.StartAsync(definition, _id, new Basket(_id, pieces), Token);
        return await EndAsync();
    }

    private Task<Saga> EndAsync() => db.Sagas.WaitAsync(_id, Token).WaitAsync(Hanging.Limit, Token);

    private async Task<string?> StuckReasonAsync()
    {
        var waiting = Stopwatch.StartNew();
        while (true)
        {
            if (await db.Sagas.GetAsync(_id, Token) is { Status: "stuckForward" } saga)
                return saga.Reason;
            Assert.True(waiting.Elapsed < Hanging.Limit, "the saga is not stuck");
        }
    }

    private async Task<long> LeftAsync() => (await _stock.GetAsync(_id, Token))!.Value;

    private async Task<HttpStatusCode> PostAsync(object body)
    {
        using var response = await _direct.PostAsJsonAsync("/saga", body, Token);
        return response.StatusCode;
    }

    private sealed record Basket(string Item, int Pieces);

    private sealed record Taken(int Pieces);

    private sealed class Network(MappedStepTests test) : DelegatingHandler(new SocketsHttpHandler { UseProxy = false })
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            if (test._network is not { } carry)
                return await base.SendAsync(request, cancellationToken);
            var body = await request.Content!.ReadFromJsonAsync<JsonElement>(cancellationToken);
            return new(await carry(() => test.PostAsync(body)));
        }
    }

    [OnlyInCi, Collection(nameof(StepCluster))]
    public sealed class InSilo(StepCluster cluster) : MappedStepTests(cluster, cluster.InSilo);

    [OnlyInCi, Collection(nameof(StepCluster))]
    public sealed class OverHttp(StepCluster cluster) : MappedStepTests(cluster, cluster.OverHttp);
}
