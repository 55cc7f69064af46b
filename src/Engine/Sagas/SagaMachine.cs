using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// Decides what a saga does next, from its log and the time. The driver appends the requested rows by compare-and-set
/// before it does anything else. It makes the calls, converts each answer to a row with <see cref="Judge"/>, and asks
/// again. After a crash it reads the log and gets the same decision, so it repeats calls without a recorded outcome,
/// with the same key.
/// <para>
/// Invariants: a step is called only after its <see cref="SagaEvent.StepScheduled"/> is durable, so no possible effect
/// is ever forgotten. Before the pivot, a saga that turns back undoes every scheduled step that needs it, in reverse
/// order. After the pivot it cannot turn back. It ends as <see cref="SagaStatus.Compensated"/> only when each of those
/// steps has a recorded outcome.
/// </para>
/// </summary>
internal static class SagaMachine
{
    private static readonly HashSet<string> NothingInFlight = [];

    /// <summary>Returns the next actions. If a row must be appended, that is the only action.</summary>
    /// <param name="state">The saga.</param>
    /// <param name="now">The time.</param>
    /// <param name="inFlight">The steps whose calls are under way in this activation.</param>
    public static IReadOnlyList<SagaAction> Next(SagaState state, DateTimeOffset now, IReadOnlySet<string> inFlight)
    {
        if (state.End is not null)
            return [];
        if (state.IsHeld)
            return [new SagaAction.Wait(null)];
        if (state.IsLogFull)
            return NextWithFullLog(state, now);
        if (state.Definition.Deadline is { } deadline && !state.IsOverdue && now >= state.StartedAt + deadline)
            return [new SagaAction.Append(new SagaEvent.DeadlinePassed(now))];
        var actions = state.IsBackward ? Backward(state, now, inFlight) : Forward(state, now, inFlight);
        return actions.Count > 0 ? actions : [new SagaAction.Wait(NextMoment(state, now, inFlight))];
    }

    /// <summary>Converts a service's answer to a row.</summary>
    /// <param name="state">The saga's present state. It may have changed since the call.</param>
    /// <param name="result">The answer.</param>
    /// <param name="now">The time.</param>
    /// <param name="jitter">Uniform in [0, 1).</param>
    /// <returns>
    /// Null if the answer no longer matters, because the step already has its outcome or is being undone.
    /// </returns>
    public static SagaEvent? Judge(
        SagaState state,
        SagaAction.Call call,
        SagaCallResult result,
        DateTimeOffset now,
        double jitter
    )
    {
        var step = state.Find(call.Step.Step.Name);
        if (state.End is not null || step.Status != (call.IsUndo ? SagaStepStatus.Undoing : SagaStepStatus.Scheduled))
            return null;
        var reason = SagaLimits.Shorten(result.Reason);
        return result.Status switch
        {
            SagaCallStatus.Completed when call.IsUndo => new SagaEvent.UndoCompleted(
                now,
                step.Step.Name,
                result.Output
            ),
            SagaCallStatus.Completed => new SagaEvent.StepCompleted(now, step.Step.Name, result.Output),
            SagaCallStatus.Rejected when !call.IsUndo && MayBeRejected(step.Step) => new SagaEvent.StepRejected(
                now,
                step.Step.Name,
                reason
            )
            {
                Details = state.Definition.HasCauses ? result.Output : default,
            },
            SagaCallStatus.Bug or SagaCallStatus.Rejected => Failed(
                step,
                call.IsUndo,
                reason,
                now,
                jitter,
                isBug: true
            ),
            _ => Postponed(Failed(step, call.IsUndo, reason, now, jitter, isBug: false), result.RetryAfter),
        };
    }

    /// <summary>
    /// The steps that an operator's decision settles, each with the direction of the call that must have no effect from
    /// now on. <c>close</c> settles every step whose outcome is open, <c>skip</c> and <c>markUndone</c> their target.
    /// Empty if the saga would refuse the decision.
    /// </summary>
    internal static IReadOnlyList<(SagaStepState Step, bool IsUndo)> ToSettle(
        SagaState state,
        SagaOperatorAction action,
        string? target
    )
    {
        if (SagaFaults.SettleNothing || WhyNot(state, action, target) is not null)
            return [];
        return
        [
            .. state
                .Steps.Where(step =>
                    action == SagaOperatorAction.Close
                        ? step.Status is SagaStepStatus.Scheduled or SagaStepStatus.Undoing
                            || step is { Status: SagaStepStatus.Rejected, IsRefusalOpen: true }
                        : step.Step.Name == target
                )
                .Select(step => (step, step.Status == SagaStepStatus.Undoing)),
        ];
    }

    /// <summary>Returns why a person cannot do this action now; null if it is possible.</summary>
    public static Failure? WhyNot(SagaState state, SagaOperatorAction action, string? step)
    {
        if (state.End is { } end)
            return Refused($"the saga has ended: {SagaJson.NameOf(end)}");
        if (state.IsLogFull && action != SagaOperatorAction.Close)
            return LogFull(state);
        if (action is SagaOperatorAction.Retry or SagaOperatorAction.Skip or SagaOperatorAction.MarkUndone)
        {
            if (step is null || state.Steps.FirstOrDefault(each => each.Step.Name == step) is not { } found)
                return Failure.NotApplied(ErrorCode.InvalidRequest, $"saga {state.Id} has no step '{step}'");
            return (action, found.Status) switch
            {
                (SagaOperatorAction.Retry, SagaStepStatus.Scheduled or SagaStepStatus.Undoing) => null,
                (SagaOperatorAction.Skip, SagaStepStatus.Scheduled) when !state.IsBackward => null,
                (SagaOperatorAction.Retry or SagaOperatorAction.Skip, SagaStepStatus.NotStarted)
                    when state.StuckIn == step && !state.IsBackward => null, // the saga could not build its input
                (SagaOperatorAction.MarkUndone, SagaStepStatus.Undoing) => null,
                (
                    SagaOperatorAction.MarkUndone,
                    SagaStepStatus.Scheduled
                        or SagaStepStatus.Completed
                        or SagaStepStatus.Skipped
                ) when state.IsBackward => null,
                (SagaOperatorAction.MarkUndone, SagaStepStatus.Rejected) when found.IsRefusalOpen => null,
                _ => Refused(
                    $"step '{step}' is {SagaJson.NameOf(found.Status)}, "
                        + $"and the saga is going {(state.IsBackward ? "back" : "forward")}"
                ),
            };
        }

        return action switch
        {
            SagaOperatorAction.Pause when state.IsPaused => Refused("the saga is already paused"),
            SagaOperatorAction.Resume when !state.IsPaused => Refused("the saga is not paused"),
            SagaOperatorAction.Compensate => WhyNotCancel(state),
            _ => null,
        };
    }

    /// <summary>
    /// Returns why the saga cannot turn back now; null if it can. A repeated cancellation is not an error.
    /// </summary>
    public static Failure? WhyNotCancel(SagaState state)
    {
        if (state.End is { } end)
            return end == SagaStatus.Completed
                ? PastPivot(state)
                : Refused($"the saga has ended: {SagaJson.NameOf(end)}");
        return !state.CanTurnBack ? PastPivot(state)
            : state.IsLogFull ? LogFull(state)
            : null;
    }

    /// <summary>
    /// Starts nothing new because the log is full. A saga that needs only its last row gets it. Any other saga becomes
    /// stuck, and a person must close it.
    /// </summary>
    private static List<SagaAction> NextWithFullLog(SagaState state, DateTimeOffset now)
    {
        if (SagaIndexRow.StepOf(state) is not { } step)
            return state.IsBackward ? Backward(state, now, NothingInFlight) : Forward(state, now, NothingInFlight);
        return state.StuckIn is null
            ? [new SagaAction.Append(new SagaEvent.Stuck(now, step.Step.Name, LogFullReason(state)))]
            : [new SagaAction.Wait(null)];
    }

    private static List<SagaAction> Forward(SagaState state, DateTimeOffset now, IReadOnlySet<string> inFlight)
    {
        if (FindExhausted(state) is { } stuck)
            return [new SagaAction.Append(new SagaEvent.Stuck(now, stuck.Step.Name, stuck.Reason ?? ""))];
        if (
            !state.IsPastPivot
            && state.Steps.Any(step => step.Step.Kind != SagaStepKind.Compensatable)
            && state.Steps.All(step => step.IsDone || step.Step.Kind == SagaStepKind.Retriable)
        )
            return [new SagaAction.Append(new SagaEvent.PivotPassed(now))];
        var next = state.Steps.ToList().FindIndex(step => !step.IsDone);
        if (next < 0)
            return [new SagaAction.Append(new SagaEvent.Ended(now, SagaStatus.Completed))];
        var (first, last) = state.Definition.GroupOf(next);
        var actions = new List<SagaAction>();
        for (var i = first; i <= last; i++)
        {
            var step = state.Steps[i];
            if (step.Status == SagaStepStatus.NotStarted && !state.IsPaused && Begin(state, step, now) is { } row)
                return [new SagaAction.Append(row)];
            if (step.Status == SagaStepStatus.Scheduled && MayCall(state, step, now, inFlight))
                actions.Add(new SagaAction.Call(step, IsUndo: false, step.Failed + 1));
        }

        return actions;
    }

    /// <summary>
    /// Returns the row that schedules a step which the saga has reached, leaves it out, or says why neither is
    /// possible. Null while the step waits, or the saga is stuck already.
    /// </summary>
    private static SagaEvent? Begin(SagaState state, SagaStepState reached, DateTimeOffset now)
    {
        var step = reached.Step;
        var waits = state.Waits(reached, now);

        // A step that is left out does not wait, unless its condition asks what came of the wait.
        if (step.Condition is { } condition && !(waits && condition.Subject!.IsOfSignal))
        {
            var holds = condition.Holds(state, out var problem);
            if (problem is not null)
                return Stuck($"its condition cannot be decided: {problem}");
            if (!holds)
                return new SagaEvent.StepLeftOut(now, step.Name);
        }

        if (waits)
            return null;
        if (state.Definition.IsStrict && SagaTemplate.FindMissing(step.Input, state).FirstOrDefault() is { } missing)
            return Stuck($"its input is invalid: {missing.NotFound}");
        var input = step.InputFor(state);
        return SagaJson.WhyNot(input) is { } why
            ? Stuck($"its input is invalid: {why}")
            : new SagaEvent.StepScheduled(now, step.Name, input);

        SagaEvent? Stuck(string reason) =>
            state.StuckIn is null ? new SagaEvent.Stuck(now, step.Name, SagaLimits.Shorten(reason)) : null;
    }

    private static List<SagaAction> Backward(SagaState state, DateTimeOffset now, IReadOnlySet<string> inFlight)
    {
        if (FindExhausted(state) is { } stuck)
            return [new SagaAction.Append(new SagaEvent.Stuck(now, stuck.Step.Name, stuck.Reason ?? ""))];

        // A running call that needs no undo must not land after the compensations, as a change of status could.
        if (state.Steps.Any(step => !step.Step.NeedsUndo && inFlight.Contains(step.Step.Name)))
            return [];
        var next = state.Steps.ToList().FindLastIndex(MustBeUndone);
        if (next < 0)
            return EndBackward(state, now);
        var (first, last) = state.Definition.GroupOf(next);
        var actions = new List<SagaAction>();
        for (var i = last; i >= first; i--)
        {
            var step = state.Steps[i];
            if (!MustBeUndone(step) || (inFlight.Contains(step.Step.Name) && step.Status != SagaStepStatus.Undoing))
                // Wait for the running call: it must not overlap with the undo, and its answer may make the undo
                // unnecessary.
                continue;
            if (step.Status != SagaStepStatus.Undoing && !state.IsPaused)
                return [new SagaAction.Append(new SagaEvent.UndoScheduled(now, step.Step.Name))];
            if (step.Status == SagaStepStatus.Undoing && MayCall(state, step, now, inFlight))
                actions.Add(new SagaAction.Call(step, IsUndo: true, step.Failed + 1));
        }

        return actions;
    }

    /// <summary>
    /// Ends a saga that has turned back. If a step may have an effect and has no compensation, a person must act.
    /// </summary>
    private static List<SagaAction> EndBackward(SagaState state, DateTimeOffset now) =>
        state.Steps.FirstOrDefault(step => step.HasObligation) is not { } left
            ? [new SagaAction.Append(new SagaEvent.Ended(now, SagaStatus.Compensated))]
        : state.StuckIn is null
            ?
            [
                new SagaAction.Append(
                    new SagaEvent.Stuck(now, left.Step.Name, "the step may have had an effect and has no compensation")
                ),
            ]
        : [];

    private static bool MustBeUndone(SagaStepState step) => step.HasObligation && step.Step.Compensation is not null;

    private static bool MayBeRejected(SagaStep step) => step.Kind != SagaStepKind.Retriable || step.IsOptional;

    private static bool MayCall(
        SagaState state,
        SagaStepState step,
        DateTimeOffset now,
        IReadOnlySet<string> inFlight
    ) => !state.IsPaused && step.RetryAt <= now && !inFlight.Contains(step.Step.Name);

    /// <summary>
    /// Returns a step that has used all attempts in the present direction, unless the saga is already marked as stuck.
    /// </summary>
    private static SagaStepState? FindExhausted(SagaState state) =>
        state.StuckIn is not null
            ? null
            : state.Steps.FirstOrDefault(step =>
                step.IsExhausted
                && step.Status == (state.IsBackward ? SagaStepStatus.Undoing : SagaStepStatus.Scheduled)
            );

    private static DateTimeOffset? NextMoment(SagaState state, DateTimeOffset now, IReadOnlySet<string> inFlight)
    {
        var moments = state.IsPaused
            ? []
            : state
                .Steps.Where(step =>
                    step.Status == (state.IsBackward ? SagaStepStatus.Undoing : SagaStepStatus.Scheduled)
                    && !inFlight.Contains(step.Step.Name)
                )
                .Select(step => step.RetryAt)
                .Concat(state.Steps.Select(state.TimerOf).OfType<DateTimeOffset>().Where(end => end > now))
                .ToList();
        if (state.Definition.Deadline is { } deadline && !state.IsOverdue)
            moments.Add(state.StartedAt + deadline);
        return moments.Count == 0 ? null : moments.Min();
    }

    private static SagaEvent.AttemptFailed Failed(
        SagaStepState step,
        bool isUndo,
        string reason,
        DateTimeOffset now,
        double jitter,
        bool isBug
    )
    {
        var attempt = step.Failed + 1;
        var retry = step.Step.Retry;
        var isExhausted = isBug || attempt >= (isUndo ? retry.BackwardAttempts : retry.ForwardAttempts);
        return new SagaEvent.AttemptFailed(
            now,
            step.Step.Name,
            isUndo,
            attempt,
            reason,
            now + (isExhausted ? SagaLimits.StuckRetry : retry.PauseAfter(attempt, jitter)),
            isExhausted,
            isBug
        );
    }

    /// <summary>Keeps the pause that a service has asked for, up to the longest that a definition may have.</summary>
    private static SagaEvent.AttemptFailed Postponed(SagaEvent.AttemptFailed failed, TimeSpan retryAfter)
    {
        var earliest = failed.At + (retryAfter < SagaLimits.MaxTimeout ? retryAfter : SagaLimits.MaxTimeout);
        return earliest > failed.RetryAt ? failed with { RetryAt = earliest } : failed;
    }

    internal static string LogFullReason(SagaState state) =>
        $"the saga's log has {state.Rows} rows, and the limit is {SagaLimits.MaxLogRows}; close the saga";

    private static Failure LogFull(SagaState state) => Refused(LogFullReason(state));

    private static Failure PastPivot(SagaState state) =>
        Failure.NotApplied(ErrorCode.SagaPastPivot, $"saga {state.Id} is past the point of no return");

    private static Failure Refused(string why) => Failure.NotApplied(ErrorCode.SagaStateConflict, why);
}
