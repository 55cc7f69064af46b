using System.Text.Json;
using GrainDb.Engine.Sagas;

namespace GrainDb.Engine.Tests.Sagas;

/// <summary>
/// A service says "still being processed": the step may have its effect. Neither the saga nor its reader may take that
/// for a refusal.
/// </summary>
public sealed class OpenOutcomeTests
{
    private const int ForwardAttempts = 3;

    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly SagaCallResult InProgress = new(
        SagaCallStatus.Unknown,
        default,
        "409: still being processed"
    );
    private static readonly SagaCallResult Done = new(SagaCallStatus.Completed, default, "");
    private static readonly SagaCallResult Refused = new(SagaCallStatus.Rejected, default, "422: no money");

    private readonly List<SagaEvent> _rows = [];
    private readonly List<string> _calls = [];
    private DateTimeOffset _now = Start;

    [Fact]
    public void Before_the_pivot_the_attempts_are_used_up_and_then_this_step_is_undone_too()
    {
        var end = Run(
            Order("refund"),
            call => call is { IsUndo: false, Step.Step.Name: "charge" } ? InProgress : Done,
            until: state => state.End is not null
        );

        Assert.Equal(["reserve", "charge", "charge", "charge", "charge/undo", "reserve/undo"], _calls);
        Assert.Equal(
            (SagaStatus.Compensated, "charge failed 3 times: 409: still being processed"),
            (end.End, end.Reason)
        );
    }

    [Fact]
    public void The_first_call_ends_while_the_saga_asks_again()
    {
        var end = Run(
            Order("refund"),
            call => call is { IsUndo: false, Step.Step.Name: "charge", Attempt: < 3 } ? InProgress : Done,
            until: state => state.End is not null
        );

        Assert.Equal(["reserve", "charge", "charge", "charge"], _calls);
        Assert.Equal(SagaStatus.Completed, end.End);
    }

    [Fact]
    public void Without_a_compensation_it_is_stuck_and_goes_back_once_the_service_refuses()
    {
        var definition = Order(refund: null);
        var stuck = Run(
            definition,
            call => call.Step.Step.Name == "charge" ? InProgress : Done,
            until: state => state.StuckIn is not null
        );
        Assert.Equal(
            (SagaStatus.StuckForward, "charge: 409: still being processed"),
            (stuck.StatusAt(_now), stuck.WhyHere(_now))
        );

        // On the way back it is not stuck any more, and would say so if a compensation were.
        Run(definition, call => call.IsUndo ? InProgress : Refused, until: state => state.IsBackward);
        Assert.Equal(SagaStatus.Compensating, State(definition).StatusAt(_now));
        var end = Run(definition, call => call.IsUndo ? Done : Refused, until: state => state.End is not null);

        Assert.Equal(SagaStatus.Compensated, end.End);
        Assert.Equal("reserve/undo", _calls[^1]);
    }

    [Fact]
    public void A_compensation_that_is_still_being_processed_is_asked_again()
    {
        var end = Run(
            Order("refund"),
            call =>
                call is { IsUndo: true, Attempt: < 5 } ? InProgress
                : call.Step.Step.Name == "charge" ? Refused
                : Done,
            until: state => state.End is not null || state.StuckIn is not null
        );

        Assert.Equal(SagaStatus.Compensated, end.End);
        Assert.Equal(5, _calls.Count(call => call == "reserve/undo"));
    }

    /// <summary>As release 1969709 logged it: a refusal, whose reason begins with the status.</summary>
    [Theory]
    [InlineData("answered 409", true)]
    [InlineData("409: still being processed", true)]
    [InlineData("422: no money", false)]
    [InlineData("answered 422", false)]
    public void A_step_that_an_earlier_version_took_for_refused_is_undone_too(string reason, bool isUndone)
    {
        var definition = Order("refund");
        Logged(
            definition,
            new SagaEvent.StepRejected(Start, "charge", reason),
            new SagaEvent.UndoScheduled(Start, "reserve")
        );

        var end = Run(definition, _ => Done, until: state => state.End is not null);

        Assert.Equal(SagaStatus.Compensated, end.End);
        Assert.Equal(isUndone ? ["charge/undo", "reserve/undo"] : ["reserve/undo"], _calls.Order());
    }

    [Fact]
    public void One_that_nothing_undoes_waits_for_a_person()
    {
        var definition = Order(refund: null);
        Logged(
            definition,
            new SagaEvent.StepRejected(Start, "charge", "answered 409"),
            new SagaEvent.UndoScheduled(Start, "reserve")
        );

        var stuck = Run(definition, _ => Done, until: state => state.End is not null || state.StuckIn is not null);
        Assert.Equal(
            (SagaStatus.StuckBackward, "charge: the step may have had an effect and has no compensation"),
            (stuck.StatusAt(_now), stuck.WhyHere(_now))
        );
        Assert.IsType<SagaAction.Wait>(Assert.Single(SagaMachine.Next(stuck, _now, new HashSet<string>())));

        Assert.Null(SagaMachine.WhyNot(stuck, SagaOperatorAction.MarkUndone, "charge"));
        _rows.Add(
            new SagaEvent.Operator(_now, SagaOperatorAction.MarkUndone, "charge", "ada", "paid back by hand", default)
        );
        Assert.Equal(SagaStatus.Compensated, Run(definition, _ => Done, until: state => state.End is not null).End);
    }

    /// <summary>A reservation, then a charge: the pivot when nothing undoes it.</summary>
    private static SagaDefinition Order(string? refund)
    {
        var definition = new SagaDefinition(
            "order",
            1,
            [
                Step("reserve", "release", SagaStepKind.Compensatable),
                Step("charge", refund, refund is null ? SagaStepKind.Pivot : SagaStepKind.Compensatable),
            ],
            null
        );
        Assert.Empty(definition.FindProblems());
        return definition;
    }

    private static SagaStep Step(string name, string? compensation, SagaStepKind kind) =>
        new(
            name,
            "outside",
            "do",
            compensation,
            kind,
            null,
            TimeSpan.FromSeconds(1),
            SagaRetry.Default with
            {
                ForwardAttempts = ForwardAttempts,
            },
            null,
            default
        );

    private SagaState State(SagaDefinition definition) => SagaState.Of(definition, _rows);

    private void Logged(SagaDefinition definition, params SagaEvent[] last)
    {
        var input = JsonSerializer.SerializeToElement(1);
        _rows.AddRange([
            new SagaEvent.Started(Start, "s", definition.Name, 1, input),
            new SagaEvent.StepScheduled(Start, "reserve", input),
            new SagaEvent.StepCompleted(Start, "reserve", default),
            new SagaEvent.StepScheduled(Start, "charge", input),
            .. last,
        ]);
    }

    /// <summary>Carries the saga on from its rows alone, with a service that answers at once.</summary>
    private SagaState Run(
        SagaDefinition definition,
        Func<SagaAction.Call, SagaCallResult> answer,
        Func<SagaState, bool> until
    )
    {
        if (_rows.Count == 0)
            _rows.Add(new SagaEvent.Started(Start, "s", definition.Name, 1, JsonSerializer.SerializeToElement(1)));
        for (var turn = 0; turn < 200 && !until(State(definition)); turn++)
        {
            foreach (var action in SagaMachine.Next(State(definition), _now, new HashSet<string>()))
            {
                if (action is SagaAction.Append append)
                    _rows.Add(append.Row);
                else if (action is SagaAction.Wait { Until: { } moment })
                    _now = moment;
                else if (action is SagaAction.Call call)
                    Answer(definition, call, answer(call));
            }
        }

        var state = State(definition);
        Assert.True(until(state), string.Join(", ", _rows));
        return state;
    }

    private void Answer(SagaDefinition definition, SagaAction.Call call, SagaCallResult result)
    {
        _calls.Add(call.Step.Step.Name + (call.IsUndo ? "/undo" : ""));
        _rows.Add(SagaMachine.Judge(State(definition), call, result, _now, jitter: 0.5)!);
    }
}
