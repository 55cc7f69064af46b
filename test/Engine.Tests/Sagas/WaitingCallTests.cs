using System.Text.Json;
using GrainDb.Engine.Sagas;

namespace GrainDb.Engine.Tests.Sagas;

/// <summary>A saga whose first call waits for its turn, because other sagas have all permits.</summary>
public sealed class WaitingCallTests
{
    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Deadline = TimeSpan.FromHours(1);

    private static readonly SagaStep Pay = new(
        "pay",
        "bank",
        "charge",
        "refund",
        SagaStepKind.Compensatable,
        null,
        TimeSpan.FromSeconds(1),
        SagaRetry.Default,
        null,
        default
    );

    private static readonly SagaDefinition Definition = new("order", 1, [Pay], Deadline);

    private readonly CallLimiter _limiter = new(TimeProvider.System);
    private readonly List<CallLimiter.Permit> _others;
    private readonly SagaDriver _driver;
    private DateTimeOffset _now = Start;
    private int _turns;

    private readonly List<ReadOnlyMemory<byte>> _log =
    [
        SagaJson.Encode(new SagaEvent.Started(Start, "s", "order", 1, JsonElement.Parse("1"))),
    ];

    public WaitingCallTests()
    {
        _others = [.. Enumerable.Range(0, CallLimiter.MinTransactional).Select(_ => Request(() => { }))];
        _driver = new SagaDriver("s", () => 0.5) { Permits = new SagaPermits(_ => Request(() => _turns++)) };
        Assert.Equal(new SagaEffect.Wait(Start + Deadline), Drive());
    }

    [Fact]
    public void The_wait_uses_no_attempt_and_no_row()
    {
        var rows = _log.Count;
        _now += 100 * Pay.Timeout;
        Assert.IsType<SagaEffect.Wait>(Drive());
        Assert.Equal(("pay waits for its turn at service 'bank'", false), (_driver.WaitReason, _driver.IsIdle));

        EndOthers();

        var call = Assert.IsType<SagaEffect.Call>(Drive()).Step;
        Assert.Equal((1, false, rows, 1), (call.Attempt, call.IsUndo, _log.Count, _turns));
        Assert.Null(_driver.WaitReason);
        Assert.False(_limiter.IsEmpty);
        _driver.Answered(call, new SagaCallResult(SagaCallStatus.Completed, default, ""));
        Assert.True(_limiter.IsEmpty);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_saga_that_turns_back_while_it_waits_calls_only_the_compensation(bool isCancelled)
    {
        if (isCancelled)
            _driver.Propose(SagaProposal.Cancel("ada", "", null, _ => { }));
        else
            _now += Deadline;
        Assert.IsType<SagaEffect.Wait>(Drive());

        EndOthers();

        Assert.True(Assert.IsType<SagaEffect.Call>(Drive()).Step.IsUndo);
    }

    [Fact]
    public void A_former_leader_makes_no_call_at_its_turn()
    {
        EndOthers();
        _driver.IsDisplaced = true;

        Assert.IsType<SagaEffect.Wait>(Drive());
        Assert.True(_driver.MayLeave && _limiter.IsEmpty);
    }

    [Fact]
    public void A_call_that_another_activation_has_made_meanwhile_is_not_repeated()
    {
        _log.Add(SagaJson.Encode(new SagaEvent.StepCompleted(Start, "pay", default)));

        EndOthers();

        Assert.IsType<SagaEffect.Wait>(Drive());
        Assert.Equal((SagaStatus.Completed, true), (_driver.State!.End, _limiter.IsEmpty));
    }

    [Fact]
    public void A_saga_that_cannot_read_its_log_passes_its_turn_on()
    {
        EndOthers();
        Assert.IsType<SagaEffect.Load>(Assert.Single(_driver.Next(_now)));

        _driver.LoadFailed(_now);

        Assert.IsType<SagaEffect.Wait>(Drive());
        Assert.True(_limiter.IsEmpty);
    }

    private CallLimiter.Permit Request(Action onGranted) =>
        _limiter.Request(Pay, SagaCallKind.Transactional, onGranted)!;

    private void EndOthers() => _others.ForEach(permit => permit.Release());

    /// <summary>Reads and appends for the driver, and returns what it wants then.</summary>
    private SagaEffect Drive()
    {
        var effect = Assert.Single(_driver.Next(_now));
        switch (effect)
        {
            case SagaEffect.Load:
                _driver.Loaded(Definition, _log);
                return Drive();
            case SagaEffect.Append append:
                _log.AddRange(append.Rows);
                _driver.Appended(SagaAppendOutcome.Appended, _now);
                return Drive();
            default:
                return effect;
        }
    }
}
