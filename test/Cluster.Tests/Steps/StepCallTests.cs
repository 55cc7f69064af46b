using System.Text.Json;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Sagas;
using GrainDb.Server;

namespace GrainDb.Cluster.Tests.Steps;

/// <summary>Calls of a step that are repeated, late or simultaneous, as two activations of a saga make them.</summary>
[Collection(nameof(BankNodes))]
public sealed class StepCallTests(BankNodes nodes)
{
    private readonly Bank _bank = nodes.Bank;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Calls_that_all_run_at_once_have_one_effect_and_one_inverse()
    {
        foreach (var isUndo in new[] { false, true })
        {
            var (inside, all) = (0, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
            _bank.Scripts["crowd"] = _ =>
            {
                if (Interlocked.Increment(ref inside) == 3)
                    all.SetResult();
                return all.Task;
            };

            var answers = await Task.WhenAll(Enumerable.Range(0, 3).Select(node => CallAsync(node, "crowd", isUndo)));

            Assert.All(answers, answer => Assert.Equal(SagaCallStatus.Completed, answer.Status));
            Assert.Single(answers.Select(answer => answer.Output.ToString()).Distinct());
            Assert.Equal((1, isUndo ? 1 : 0), await nodes.EffectsAsync("crowd"));
        }
    }

    /// <summary>
    /// The two transactions write no key in common. Only their reads of the records make them conflict.
    /// </summary>
    [Fact]
    public async Task A_do_that_an_undo_overtakes_has_no_effect()
    {
        var (doing, release) = await BeginHeldAsync("overtaken");

        Assert.Equal(SagaCallStatus.Completed, (await CallAsync(1, "overtaken", isUndo: true)).Status);
        release.SetResult();

        Assert.Equal((SagaCallStatus.Rejected, "the step was already undone"), Summary(await doing));
        Assert.Equal((0, 0), await nodes.EffectsAsync("overtaken"));
        Assert.DoesNotContain(_bank.RunsOf("overtaken"), run => run.IsUndo);
    }

    [Theory]
    [InlineData("skipped", true, SagaCallStatus.Completed)]
    [InlineData("marked", false, SagaCallStatus.Rejected)]
    internal async Task A_running_do_has_no_effect_after_a_person_settled_the_step(
        string saga,
        bool isDone,
        SagaCallStatus expected
    )
    {
        var (doing, release) = await BeginHeldAsync(saga);

        Assert.Null(await Service(1).SettleAsync(Call(saga, !isDone), isDone, default, Cancellation));
        release.SetResult();

        Assert.Equal(expected, (await doing).Status);
        Assert.Equal((0, 0), await nodes.EffectsAsync(saga));
    }

    [Fact]
    public async Task A_rejection_stays_although_the_step_would_now_succeed()
    {
        _bank.Scripts["refused"] = _ => throw new StepRejectedException("not today");
        Assert.Equal((SagaCallStatus.Rejected, "not today"), Summary(await CallAsync(0, "refused")));
        _bank.Scripts.TryRemove("refused", out _);

        Assert.Equal((SagaCallStatus.Rejected, "not today"), Summary(await CallAsync(1, "refused")));
        Assert.Equal((0, 0), await nodes.EffectsAsync("refused"));
    }

    [Fact]
    public async Task A_step_whose_transaction_has_ended_runs_again_in_the_same_call()
    {
        _bank.Scripts["expired"] = async run =>
        {
            _bank.Scripts.TryRemove("expired", out _);
            await run.Transaction!.Open.RollBackAsync();
        };

        Assert.Equal(SagaCallStatus.Completed, (await CallAsync(0, "expired")).Status);

        Assert.Equal(2, _bank.RunsOf("expired").Count);
        Assert.Equal((1, 0), await nodes.EffectsAsync("expired"));
    }

    /// <summary>Otherwise the saga would turn back without undoing the effect.</summary>
    [Fact]
    public async Task A_rejection_yields_to_a_call_that_committed_meanwhile()
    {
        var (rejecting, release) = await BeginHeldAsync("raced");
        Assert.Equal(SagaCallStatus.Completed, (await CallAsync(1, "raced")).Status);

        release.SetException(new StepRejectedException("too late"));

        Assert.Equal(SagaCallStatus.Completed, (await rejecting).Status);
        Assert.Equal((1, 0), await nodes.EffectsAsync("raced"));
    }

    [Fact]
    public async Task The_token_of_an_abandoned_call_is_cancelled()
    {
        using var stopping = new CancellationTokenSource();
        var running = new TaskCompletionSource<CancellationToken>(TaskCreationOptions.RunContinuationsAsynchronously);
        _bank.Scripts["left"] = run =>
        {
            running.TrySetResult(run.Context.CancellationToken);
            return Task.Delay(Timeout.Infinite, run.Context.CancellationToken);
        };
        var calling = nodes.Cluster.Service<SagaCalls>(0).CallAsync(Service(0), Call("left", false), stopping.Token);
        var token = await running.Task.WaitAsync(Hanging.Limit, Cancellation);

        await stopping.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => calling);
        Assert.True(token.IsCancellationRequested);
    }

    [Fact]
    public async Task An_external_step_is_not_done_after_its_undo_began()
    {
        var input = JsonElement.Parse("""{"charged":1,"note":""}""");
        var call = new SagaCall("late", "notify", "notify", IsUndo: false, input, 1, Hanging.Limit);
        var undo = call with { Action = "refund", IsUndo = true, Undoes = "notify" };
        Assert.Equal(SagaCallStatus.Completed, (await Service(0).CallAsync(undo, Cancellation)).Status);

        Assert.Equal(SagaCallStatus.Rejected, (await Service(1).CallAsync(call, Cancellation)).Status);

        Assert.True(Assert.Single(_bank.RunsOf("late")).IsUndo);
    }

    [Theory]
    [InlineData("""{"note":""}""")]
    [InlineData("""{"charged":1,"note":null}""")]
    public async Task An_external_step_does_not_run_with_half_of_its_input(string input)
    {
        var call = new SagaCall("half", "notify", "notify", IsUndo: false, JsonElement.Parse(input), 1, Hanging.Limit);

        Assert.Equal(SagaCallStatus.Bug, (await Service(0).CallAsync(call, Cancellation)).Status);

        Assert.Empty(_bank.RunsOf("half"));
    }

    private static (SagaCallStatus, string) Summary(SagaCallResult result) => (result.Status, result.Reason);

    private static SagaCall Call(string saga, bool isUndo) =>
        new(
            saga,
            "charge",
            isUndo ? "refund" : "charge",
            isUndo,
            JsonElement.Parse($$"""{"account":"{{saga}}","amount":5}"""),
            1,
            Hanging.Limit
        )
        {
            Undoes = isUndo ? "charge" : null,
        };

    private ISagaService Service(int node) => nodes.Cluster.Service<SagaServiceRegistry>(node).Find("bank")!;

    private Task<SagaCallResult> CallAsync(int node, string saga, bool isUndo = false) =>
        Service(node).CallAsync(Call(saga, isUndo), Cancellation).WaitAsync(Hanging.Limit, Cancellation);

    /// <summary>Begins a do, and holds its first run after its writes.</summary>
    private async Task<(Task<SagaCallResult> Answer, TaskCompletionSource Release)> BeginHeldAsync(string saga)
    {
        var held = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _bank.Scripts[saga] = _ => held.TrySetResult() ? release.Task : Task.CompletedTask;
        var answer = CallAsync(0, saga);
        await held.Task.WaitAsync(Hanging.Limit, Cancellation);
        return (answer, release);
    }
}
