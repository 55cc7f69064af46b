using System.Text;
using GrainDb.Client;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Sagas;
using GrainDb.Interfaces.Sagas;
using GrainDb.Server;

namespace GrainDb.Cluster.Tests.Steps;

/// <summary>Sagas whose steps are classes of the application. Each test has its own saga and account.</summary>
[Collection(nameof(BankNodes))]
public sealed class StepSagaTests(BankNodes nodes)
{
    private const string WithoutUndo = """
        {"steps":[{"name":"charge","service":"bank","action":"charge","needsUndo":false,"timeout":"3m",
          "retry":{"forwardAttempts":1}}]}
        """;

    private readonly Bank _bank = nodes.Bank;
    private readonly Sagas.SagaClient _sagas = new(nodes.Cluster);

    [Fact]
    public async Task Steps_get_their_inputs_and_each_run_has_its_own_scope_outside_any_grain()
    {
        var isInGrain = false;
        _bank.Scripts["whole"] = _ => Task.FromResult(isInGrain |= TaskScheduler.Current != TaskScheduler.Default);

        var saga = await RunAsync("whole");

        Assert.Equal("completed", saga.Summary.Status);
        Assert.Equal(
            ["""{"charged":5,"note":"thanks"}""", "\"told of 5\"", "true"],
            saga.Steps.Select(step => Encoding.UTF8.GetString(step.Output.Span))
        );
        Assert.Equal(-5, await nodes.NumberAsync("balance/whole"));
        var runs = _bank.RunsOf("whole");
        Assert.Equal(["whole/charge/do", "whole/notify/do"], runs.Select(run => run.Context.IdempotencyKey).Distinct());
        Assert.Distinct(runs.Select(run => run.Scope));
        Assert.All(runs, run => Assert.True(run.Scope.IsDisposed));
        Assert.False(isInGrain);
    }

    /// <summary>Both steps have the compensation <c>refund</c>.</summary>
    [Fact]
    public async Task A_rejection_undoes_the_earlier_steps_each_by_its_own_class()
    {
        var saga = await RunAsync("back", """{"account":"back","amount":5,"isAllowed":false}""");

        Assert.Equal(("compensated", "approve was rejected: not allowed"), (saga.Summary.Status, saga.Summary.Reason));
        Assert.Equal((1, 1), await nodes.EffectsAsync("back"));
        Assert.Equal(0, await nodes.NumberAsync("balance/back"));
        Assert.Equal(
            [("back/notify/undo", false), ("back/charge/undo", true)],
            _bank
                .RunsOf("back")
                .Where(run => run.IsUndo)
                .Select(run => (run.Context.IdempotencyKey, run.Transaction is not null))
                .Distinct()
        );
    }

    [Fact]
    public async Task A_step_that_rejects_loses_its_writes_and_is_not_undone()
    {
        _bank.Scripts["poor"] = _ => throw new StepRejectedException("too poor");

        var saga = await RunAsync("poor");

        Assert.Equal(("compensated", "charge was rejected: too poor"), (saga.Summary.Status, saga.Summary.Reason));
        Assert.Equal((0, 0), await nodes.EffectsAsync("poor"));
        Assert.DoesNotContain(_bank.RunsOf("poor"), run => run.IsUndo);
    }

    [Fact]
    public async Task A_step_that_needs_no_undo_commits_while_its_saga_waits_for_it()
    {
        await _sagas.DefineAsync("final", WithoutUndo);

        await _sagas.StartAsync(0, "final", "final", """{"account":"final","amount":5}""");

        Assert.Equal("completed", (await _sagas.EndAsync(0, "final")).Summary.Status);
        Assert.Equal((1, 0), await nodes.EffectsAsync("final"));
    }

    /// <summary>The call of a former leader is still in the step's code when that of the new one fails.</summary>
    [Fact]
    public async Task A_late_call_of_a_step_that_needs_no_undo_has_no_effect_after_the_saga_has_turned_back()
    {
        const int LateAttempt = 7;
        var token = TestContext.Current.CancellationToken;
        var scheduled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var held = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _bank.Scripts["former"] = async run =>
        {
            var isLate = run.Context.Attempt == LateAttempt;
            (isLate ? held : scheduled).TrySetResult();
            await (isLate ? release : held).Task.WaitAsync(Hanging.Limit, token);
            if (!isLate)
                throw new TimeoutException("the only attempt fails");
        };
        await _sagas.DefineAsync("former", WithoutUndo);
        await _sagas.StartAsync(0, "former", "former", """{"account":"former","amount":5}""");
        await scheduled.Task.WaitAsync(Hanging.Limit, token);
        var log = await nodes.Cluster.Service<SagaLog>(1).ReadAsync("former", GrainDbCluster.Timeout, token);
        var state = SagaState.Of(log.Definition!, log.Rows.Select(row => SagaJson.Decode(row.Span)));
        var call = SagaCall.Of(state, state.Find("charge"), isUndo: false, LateAttempt);
        var late = nodes.Cluster.Service<SagaServiceRegistry>(1).Find("bank")!.CallAsync(call, token);

        Assert.Equal("compensated", (await _sagas.EndAsync(0, "former")).Summary.Status);
        release.SetResult();

        var answer = await late.WaitAsync(Hanging.Limit, token);
        Assert.Equal((0, 0), await nodes.EffectsAsync("former"));
        Assert.Equal(
            (SagaCallStatus.Transient, "the saga no longer waits for this call"),
            (answer.Status, answer.Reason)
        );
    }

    [Fact]
    public async Task Any_other_exception_is_logged_and_the_step_is_tried_again()
    {
        _bank.Scripts["flaky"] = run =>
            run.Context.Attempt < 3 ? throw new TimeoutException($"flaky {run.Context.Step}") : Task.CompletedTask;

        Assert.Equal("completed", (await RunAsync("flaky")).Summary.Status);

        Assert.Equal((1, 0), await nodes.EffectsAsync("flaky"));
        foreach (var step in new[] { "charge", "notify" })
            Assert.Contains(Enumerable.Range(0, 3), node => nodes.Cluster.HasLogged(node, 1604, $"flaky {step}"));
    }

    [Fact]
    public async Task The_token_of_a_step_ends_with_its_timeout_and_then_its_undo_comes()
    {
        var cancelled = new TaskCompletionSource();
        _bank.Scripts["slow"] = async run =>
        {
            if (run.IsUndo)
                return;
            await Task.Delay(Timeout.Infinite, run.Context.CancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancelled.TrySetResult();
            run.Context.CancellationToken.ThrowIfCancellationRequested();
        };
        await _sagas.DefineAsync(
            "slow",
            """
            {"steps":[{"name":"notify","service":"bank","action":"notify","compensation":"refund","timeout":"500ms",
              "retry":{"firstPause":"10ms","longestPause":"10ms","forwardAttempts":1000,"backwardAttempts":1000}}]}
            """
        );
        await _sagas.StartAsync(0, "slow", "slow", """{"charged":1,"note":""}""");

        await cancelled.Task.WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken);
        Assert.Null((await _sagas.ActAsync(0, "slow", SagaCommandKind.Cancel)).Failure);

        Assert.Equal("compensated", (await _sagas.EndAsync(0, "slow")).Summary.Status);
        Assert.Contains(_bank.RunsOf("slow"), run => run.IsUndo);
    }

    [Theory]
    [InlineData("text", """{"account":"a","amount":"much"}""", "input is no Payment", "$.amount")]
    [InlineData("missing", """{"account":"a"}""", "input is no Payment", "amount")]
    [InlineData("hole", """{"account":null,"amount":1}""", "input is no Payment", "$.account")]
    [InlineData("null", "null", "input is no Payment", "null")]
    [InlineData("large", """{"account":"verbose","amount":1}""", "output is invalid", "the limit is 65536")]
    public async Task A_wrong_input_or_output_makes_the_saga_stuck_and_stores_nothing(
        string id,
        string input,
        string what,
        string where
    )
    {
        Assert.Null((await _sagas.StartAsync(0, id, "pay", input)).Failure);

        var reason = (await _sagas.UntilAsync(0, id, "stuckForward")).Summary.Reason;

        Assert.Contains(what, reason, StringComparison.Ordinal);
        Assert.Contains(where, reason, StringComparison.Ordinal);
        Assert.Null((await _sagas.ActAsync(0, id, SagaCommandKind.Cancel)).Failure);
        Assert.Equal("compensated", (await _sagas.EndAsync(0, id)).Summary.Status);
        Assert.Equal((0, 0), await nodes.EffectsAsync(id));
    }

    [Fact]
    public async Task A_step_cannot_write_effect_records_through_its_transaction()
    {
        var records = nodes.Cluster.Service<GrainDbClient>(0).Keyspace("system.calls");
        var refused = new TaskCompletionSource<Exception?>();
        _bank.Scripts["forger"] = async run =>
        {
            refused.TrySetResult(
                await Record.ExceptionAsync(() =>
                    run.Transaction!.PutAsync(
                        records,
                        "any",
                        "forged",
                        cancellationToken: run.Context.CancellationToken
                    )
                )
            );
            throw new StepRejectedException("enough");
        };

        await _sagas.StartAsync(0, "forger", "pay", """{"account":"forger","amount":5}""");

        var exception = await refused.Task.WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken);
        Assert.Equal("forbidden", Assert.IsType<GrainDbException>(exception).Code);
    }

    [Fact]
    public async Task A_definition_must_name_the_registered_compensation()
    {
        var answer = await nodes
            .Cluster.Sagas(0)
            .PutDefinitionAsync(
                "wrong",
                1,
                """{"steps":[{"name":"a","service":"bank","action":"approve","compensation":"refund"}]}"""u8.ToArray(),
                null,
                GrainDbCluster.Timeout,
                TestContext.Current.CancellationToken
            );

        Assert.Contains("is undone by nothing", answer.Failure?.Detail, StringComparison.Ordinal);
    }

    private async Task<SagaView> RunAsync(string id, string? input = null)
    {
        var started = await _sagas.StartAsync(0, id, "pay", input ?? $$"""{"account":"{{id}}","amount":5}""");
        Assert.Null(started.Failure);
        return await _sagas.EndAsync(1, id);
    }
}
