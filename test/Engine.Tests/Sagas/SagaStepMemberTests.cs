using System.Text.Json;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;
using static GrainDb.Engine.Tests.Sagas.ScriptedSaga;

namespace GrainDb.Engine.Tests.Sagas;

/// <summary>What the members of a step make a saga do: timers, conditions, paths, and steps without an undo.</summary>
public sealed class SagaStepMemberTests
{
    private const string Undone = "'compensation':'undo'";

    [Fact]
    public void An_outage_of_ten_minutes_undoes_no_saga()
    {
        var saga = new ScriptedSaga(Define(Undone));

        // A fifth of the mean pause is far less than chance ever gives over so many attempts.
        while (saga.Now < Start.AddMinutes(10))
        {
            saga.Answer(SagaCallStatus.Transient, "away", jitter: 0.1);
            Assert.False(saga.State.IsBackward);
            saga.Pass(saga.State.Steps[0].RetryAt - saga.Now);
        }

        saga.Answer(SagaCallStatus.Completed);
        Assert.Equal(SagaStatus.Completed, saga.State.End);
    }

    [Fact]
    public void A_timer_counts_from_the_end_of_the_step_before_it()
    {
        var saga = new ScriptedSaga(Define(Undone, $"{Undone},'after':'1m'"));
        saga.Pass(TimeSpan.FromMinutes(5));
        saga.Answer(SagaCallStatus.Completed);
        saga.Pass(TimeSpan.FromSeconds(59));
        saga.Append(new SagaEvent.SignalReceived(saga.Now, "other", default));

        var entry = SagaIndexRow.Of(saga.State);
        Assert.Equal(
            (SagaStatus.Waiting, Start.AddMinutes(6), "waits until 1970-01-02T00:06:00Z"),
            (entry.Status, entry.Due, entry.Reason)
        );
        saga.Pass(TimeSpan.FromSeconds(1));
        Assert.Equal("b", saga.Call.Step);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_condition_can_ask_whether_the_signal_came_before_the_timer(bool isSent)
    {
        var saga = new ScriptedSaga(
            Define($"{Undone},'after':'1m','waitFor':'go','if':{{'path':'$.signals.go','exists':true}}")
        );
        Assert.Equal(SagaStatus.Waiting, saga.State.StatusAt(saga.Now));

        if (isSent)
            saga.Append(new SagaEvent.SignalReceived(saga.Now, "go", default));
        else
            saga.Pass(TimeSpan.FromMinutes(1));

        Assert.Equal([isSent ? SagaStepStatus.Scheduled : SagaStepStatus.LeftOut], saga.Statuses);
    }

    [Theory]
    [InlineData("'path':'$.input.by','equals':'post'", "scheduled")]
    [InlineData("'path':'$.input.by','equals':'download'", "leftOut")]
    [InlineData("'path':'$.input.n','notEquals':2.0", "leftOut")]
    [InlineData("'path':'$.input.none','notEquals':null", "leftOut")]
    [InlineData("'path':'$.input.absent?','equals':null", "scheduled")]
    [InlineData("'path':'$.input.absent','exists':false", "scheduled")]
    [InlineData("'path':'$.input.By','equals':'post'", "'$.input.By' finds nothing")]
    [InlineData("'path':'$.input.n','equals':'2'", "is a number, and is compared with a string")]
    public void A_condition_is_true_or_false_or_stops_the_saga(string condition, string outcome)
    {
        var saga = new ScriptedSaga(Define($"{Undone},'if':{{{condition}}}"), """{"by":"post","n":2,"none":null}""");

        var found = saga.State.WhyHere(saga.Now) ?? SagaJson.NameOf(saga.State.Steps[0].Status);
        Assert.Contains(outcome, found, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("$.input.Discount")]
    [InlineData("$.input.lines[1]")]
    [InlineData("$.signals.confirmd.account")]
    [InlineData("$.steps.a.totl")]
    public void A_path_that_finds_nothing_stops_the_saga_unless_it_may(string path)
    {
        var (strict, optional) = (After(path), After($"{path}?"));

        Assert.Equal(SagaStepStatus.NotStarted, strict.State.Steps[1].Status);
        Assert.Contains($"b: its input is invalid: '{path}'", strict.State.WhyHere(Start), StringComparison.Ordinal);
        Assert.Equal("[null,null]", optional.Call.Input.GetRawText());

        static ScriptedSaga After(string path)
        {
            var definition = Define(Undone, $"{Undone},'input':['$.input.none','{path}']");
            var saga = new ScriptedSaga(definition, """{"discount":20,"lines":[1],"none":null}""");
            saga.Answer(SagaCallStatus.Completed, output: """{"total":1}""");
            return saga;
        }
    }

    [Fact]
    public void A_step_that_lacks_a_signal_does_not_hold_up_its_group_and_begins_when_the_signal_comes()
    {
        var saga = new ScriptedSaga(Define($"{Undone},'group':'g'", $"{Undone},'group':'g','input':'$.signals.go'"));
        saga.Answer(SagaCallStatus.Completed);
        Assert.Equal(("b", new SagaAction.Wait(null)), (saga.State.StuckIn, saga.Next[0]));

        saga.Append(new SagaEvent.SignalReceived(saga.Now, "go", default));

        Assert.Equal((null, "b"), (saga.State.StuckIn, saga.Call.Step));
    }

    [Fact]
    public void An_input_that_gets_too_deep_stops_the_saga()
    {
        var template = $"{new string('[', 30)}'$.input'{new string(']', 30)}";
        var saga = new ScriptedSaga(Define($"{Undone},'input':{template}"), new string('[', 48) + new string(']', 48));

        Assert.Contains("nested deeper", saga.State.WhyHere(Start), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, """{"kind":"rejected","step":"c","reason":"sold out","details":{"missing":["pear"]}}""")]
    [InlineData(false, """{"kind":"failed","step":"c","reason":"422: sold out"}""")]
    public void Only_steps_that_need_it_are_undone_and_they_learn_the_cause(bool isRejected, string cause)
    {
        var saga = new ScriptedSaga(
            Define(Undone, "'needsUndo':false", "'needsUndo':false,'retry':{'forwardAttempts':1}")
        );
        Assert.Null(saga.Call.Cause);
        saga.Answer(SagaCallStatus.Completed);
        saga.Answer(SagaCallStatus.Completed);

        var status = isRejected ? SagaCallStatus.Rejected : SagaCallStatus.Unknown;
        saga.Answer(status, "422: sold out", """{"missing":["pear"]}""");
        saga.Append(new SagaEvent.CancelRequested(saga.Now, "ada", "comes too late to be the cause"));

        Assert.Equal(("a", cause), (saga.Call.Step, JsonSerializer.Serialize(saga.Call.Cause, SagaJson.Options)));
        saga.Answer(SagaCallStatus.Completed);
        Assert.Equal(SagaStatus.Compensated, saga.State.End);
    }

    [Fact]
    public void A_cancellation_waits_for_a_running_call_that_needs_no_undo()
    {
        var saga = new ScriptedSaga(Define(Undone, "'needsUndo':false"));
        saga.Answer(SagaCallStatus.Completed);

        var cancelled = saga.State.Apply(new SagaEvent.CancelRequested(Start, "ada", "too dear"));

        Assert.Equal([new SagaAction.Wait(null)], SagaMachine.Next(cancelled, Start, new HashSet<string> { "b" }));
        Assert.Equal((SagaCauseKind.Cancelled, "too dear"), (cancelled.Cause!.Kind, cancelled.Cause.Reason));
    }

    [Fact]
    public void A_late_action_that_needs_no_undo_cannot_begin_or_commit_after_a_compensation()
    {
        var saga = new ScriptedSaga(Define(Undone, Undone, "'needsUndo':false"));
        saga.Answer(SagaCallStatus.Completed);
        saga.Answer(SagaCallStatus.Completed);
        var late = StepCallId.Of(saga.Call);
        saga.Answer(SagaCallStatus.Unknown, "no response");
        Assert.NotNull(late.FindIn(saga.State));

        saga.Append(new SagaEvent.CancelRequested(saga.Now, "ada", "too dear"));
        saga.Answer(SagaCallStatus.Completed);

        Assert.Equal([SagaStepStatus.Undoing, SagaStepStatus.Undone, SagaStepStatus.Scheduled], saga.Statuses);
        Assert.Null(late.FindIn(saga.State));
        Assert.Null(StepCallId.FindScheduled(saga.State, "c", "do"));
        Assert.NotNull(StepCallId.FindScheduled(saga.State, "a", "undo"));
    }

    [Theory]
    [InlineData("'needsUndo':false")]
    [InlineData("'kind':'retriable'")]
    public void A_saga_goes_on_after_an_optional_step_unless_that_has_a_bug(string kind)
    {
        var step = $"{kind},'optional':true,'retry':{{'forwardAttempts':1}}";
        var saga = new ScriptedSaga(Define(step, step, step));

        saga.Answer(SagaCallStatus.Rejected, "no address");
        saga.Answer(SagaCallStatus.Unknown, "no answer");
        saga.Answer(SagaCallStatus.Bug, "answered 400");

        Assert.Equal([SagaStepStatus.Rejected, SagaStepStatus.Failed, SagaStepStatus.Scheduled], saga.Statuses);
        Assert.Equal(SagaStatus.StuckForward, saga.State.StatusAt(saga.Now));
    }

    [Theory]
    [InlineData("'timeout':'1s'", "step 'b' has no compensation")]
    [InlineData($"{Undone},'needsUndo':false", "step 'b': needsUndo is false")]
    [InlineData("'kind':'pivot','needsUndo':false", "step 'b': needsUndo is only for")]
    [InlineData($"{Undone},'optional':true", "step 'b': optional is only for")]
    [InlineData($"{Undone},'after':'0s'", "step 'b': after is")]
    [InlineData($"{Undone},'after':'366d'", "step 'b': after is")]
    [InlineData($"{Undone},'after':60", "$.steps[1].after")]
    [InlineData($"{Undone},'if':'$.input.ships'", "$.steps[1].if")]
    [InlineData($"{Undone},'if':{{'path':'$.id','equal':1}}", "equal")]
    [InlineData($"{Undone},'if':{{'path':'ships','equals':1}}", "step 'b': if: path is 'ships'")]
    [InlineData($"{Undone},'if':{{'path':'$.id'}}", "step 'b': if: give exactly one")]
    [InlineData($"{Undone},'if':{{'path':'$.id','equals':'$.input.id'}}", "step 'b': if: '$.input.id' is a path")]
    [InlineData($"{Undone},'if':{{'path':'$.steps.b','exists':true}}", "step 'b': if: 'b' is not an earlier step")]
    [InlineData($"{Undone},'if':{{'path':'$.input.a[*]','exists':true}}", "if: '$.input.a[*]' is not supported")]
    [InlineData($"{Undone},'if':{{'path':'$.steps.a.ok','equals':true}}", "step 'b': if: '$.steps.a.ok' finds nothing")]
    [InlineData($"{Undone},'input':'$.steps.a.id'", "if step 'a' fails; write '$.steps.a.id?'")]
    [InlineData($"{Undone},'after':'1m','waitFor':'go','input':'$.signals.go.by'", "if the timer of step 'b' ends")]
    public void A_wrong_member_is_refused_with_the_reason(string members, string problem)
    {
        Assert.Null(SagaDraft.Read("made", 1, JsonOf("'needsUndo':false,'optional':true", members), out var problems));
        Assert.Contains(problem, Assert.Single(problems), StringComparison.Ordinal);
    }
}
