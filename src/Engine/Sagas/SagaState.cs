using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// The state of a saga, computed from its log. Immutable: <see cref="Apply(SagaEvent)"/> returns the next state.
/// Activations that have read the same rows have the same state.
/// </summary>
/// <remarks>
/// A timer has no row. Its end follows from the time of the row that ended the step before it, so it costs no write,
/// and every node computes the same time.
/// </remarks>
internal sealed record SagaState
{
    private const string FailoverReason =
        "a forced failover may have lost the last rows of its log, whose calls were made; "
        + "check its services, then resume it";

    private static readonly JsonElement Null = JsonElement.Parse("null");

    private SagaState(SagaDefinition definition, SagaEvent.Started started)
    {
        Definition = definition;
        Id = started.Id;
        Input = started.Input;
        StartedAt = started.At;
        TraceParent = started.TraceParent;
        HasExtendedPaths = started.HasExtendedPaths;
        SendsOutputs = started.SendsOutputs;
        Steps = [.. definition.Steps.Select(step => new SagaStepState(step))];
    }

    /// <summary>The definition with which the saga began, or to which it has moved.</summary>
    public SagaDefinition Definition { get; private init; }

    /// <summary>The saga's id.</summary>
    public string Id { get; }

    /// <summary>The saga's input.</summary>
    public JsonElement Input { get; }

    /// <summary>When the saga was started.</summary>
    public DateTimeOffset StartedAt { get; }

    /// <summary>The trace of the request that started the saga; null for none.</summary>
    public string? TraceParent { get; }

    /// <summary>
    /// Whether its paths can have indexes, and name steps and signals with a dot. It is fixed at the start, so that
    /// every node builds the same inputs at any time.
    /// </summary>
    public bool HasExtendedPaths { get; }

    /// <summary>
    /// Whether an undo over HTTP has the output of its step. It is fixed at the start, because a service may refuse an
    /// idempotency key that comes again with another body.
    /// </summary>
    public bool SendsOutputs { get; }

    /// <summary>The number of rows, which is also the sequence number of the next one.</summary>
    public int Rows { get; private init; } = 1;

    /// <summary>The steps in order.</summary>
    public ImmutableArray<SagaStepState> Steps { get; private init; }

    /// <summary>The payloads of the received signals.</summary>
    public ImmutableDictionary<string, JsonElement> Signals { get; private init; } =
        ImmutableDictionary<string, JsonElement>.Empty;

    /// <summary>Whether the saga has turned back.</summary>
    public bool IsBackward { get; private init; }

    /// <summary>Whether the saga has passed the point of no return.</summary>
    public bool IsPastPivot { get; private init; }

    /// <summary>Whether the saga starts no new calls.</summary>
    public bool IsPaused { get; private init; }

    /// <summary>Who paused the saga and why; null if it is not paused.</summary>
    public string? PauseReason { get; private init; }

    /// <summary>
    /// Whether a forced failover has paused the saga. It then shows as stuck, and not even its deadline moves it.
    /// </summary>
    public bool IsHeld { get; private init; }

    /// <summary>Whether the deadline has passed.</summary>
    public bool IsOverdue { get; private init; }

    /// <summary>The step in which the saga is stuck; otherwise null.</summary>
    public string? StuckIn { get; private init; }

    /// <summary>Why the saga turned back or was closed by a person; otherwise null.</summary>
    public string? Reason { get; private init; }

    /// <summary>Why the saga turned back, for its compensations; null while it goes forward.</summary>
    public SagaCause? Cause { get; private init; }

    /// <summary>Why the saga is stuck; otherwise null.</summary>
    private string? StuckReason { get; init; }

    /// <summary>The final status; null while the saga has not ended.</summary>
    public SagaStatus? End { get; private init; }

    /// <summary>Whether every possible effect can still be undone.</summary>
    public bool CanTurnBack =>
        !IsPastPivot
        && (
            Definition.Pivot is not (>= 0 and var pivot)
            || Steps[pivot].Status is SagaStepStatus.NotStarted or SagaStepStatus.Rejected
            || (Steps[pivot].Status == SagaStepStatus.Scheduled && Steps[pivot].Step.Compensation is not null)
            || IsBackward
        );

    /// <summary>Whether the log has reached its limit. The saga then starts nothing new.</summary>
    public bool IsLogFull => Rows >= SagaLimits.MaxLogRows;

    /// <summary>When the last row was appended.</summary>
    public DateTimeOffset UpdatedAt { get; private init; }

    /// <summary>Computes the state from a whole log.</summary>
    /// <param name="definition">The version of the last move, or else of the start.</param>
    /// <param name="rows">The log.</param>
    /// <exception cref="InvalidDataException">The rows do not fit the definition.</exception>
    public static SagaState Of(SagaDefinition definition, IEnumerable<SagaEvent> rows)
    {
        SagaState? state = null;
        foreach (var row in rows)
            state = state is null ? Begin(definition, row) : state.Apply(row);
        return state ?? throw new InvalidDataException("a saga's log is empty");
    }

    /// <summary>Returns the output of a step; undefined if there is none yet.</summary>
    public JsonElement OutputOf(string step) =>
        Steps.FirstOrDefault(state => state.Step.Name == step)?.Output ?? default;

    /// <summary>Returns the payload of a signal; null if it has none, and undefined if it has not arrived.</summary>
    public JsonElement PayloadOf(string signal)
    {
        if (!Signals.TryGetValue(signal, out var payload))
            return default;
        return payload.ValueKind == JsonValueKind.Undefined ? Null : payload;
    }

    /// <summary>
    /// Returns when the timer of a step ends. Null unless the saga has reached the step, and has neither begun it nor
    /// got its signal.
    /// </summary>
    public DateTimeOffset? TimerOf(SagaStepState step)
    {
        if (step is not { Status: SagaStepStatus.NotStarted, Step.After: { } after } || IsBackward || End is not null)
            return null;
        var earlier = Steps[..Definition.GroupOf(Steps.IndexOf(step)).First];
        if (HasSignalOf(step) || earlier.Any(before => !before.IsDone))
            return null;
        var reachedAt = earlier.IsEmpty || SagaFaults.TimerFromStart ? StartedAt : earlier.Max(before => before.DoneAt);
        return reachedAt + after;
    }

    /// <summary>Whether a step that has not begun must still wait for its signal or its timer.</summary>
    public bool Waits(SagaStepState step, DateTimeOffset now) =>
        (step.Step.WaitFor is not null || step.Step.After is not null) && !HasSignalOf(step) && !(TimerOf(step) <= now);

    /// <summary>Returns the saga on a later version, which <see cref="SagaMove"/> has allowed.</summary>
    public SagaState On(SagaDefinition later) =>
        this with
        {
            Definition = later,
            Steps =
            [
                .. later.Steps.Select(
                    (step, index) => index < Steps.Length ? Steps[index] with { Step = step } : new SagaStepState(step)
                ),
            ],
        };

    /// <summary>Returns a step.</summary>
    /// <exception cref="InvalidDataException">The definition has no such step.</exception>
    public SagaStepState Find(string step) =>
        Steps.FirstOrDefault(state => state.Step.Name == step)
        ?? throw new InvalidDataException($"saga {Id} has no step '{step}'");

    /// <summary>Returns the status to show to people.</summary>
    /// <param name="now">Distinguishes a running attempt from one that is not due yet.</param>
    public SagaStatus StatusAt(DateTimeOffset now)
    {
        if (End is { } end)
            return end;
        if (StuckIn is not null || IsHeld)
            return IsBackward ? SagaStatus.StuckBackward : SagaStatus.StuckForward;
        if (IsBackward)
            return SagaStatus.Compensating;
        if (Steps.All(step => step.Status == SagaStepStatus.NotStarted))
            return Waits(Steps[0], now) ? SagaStatus.Waiting : SagaStatus.Pending;
        var active = Steps.Where(step => step.Status == SagaStepStatus.Scheduled).ToList();
        return active.Count > 0
            ? active.TrueForAll(step => step.RetryAt > now)
                ? SagaStatus.Waiting
                : SagaStatus.Running
            : Steps.FirstOrDefault(step => step.Status == SagaStepStatus.NotStarted) is { } next && Waits(next, now)
                ? SagaStatus.Waiting
                : SagaStatus.Running;
    }

    /// <summary>Returns the state after one more row.</summary>
    /// <exception cref="InvalidDataException">The row cannot follow this state.</exception>
    public SagaState Apply(SagaEvent row)
    {
        if (End is not null)
            throw new InvalidDataException($"saga {Id} has ended, but its log continues with {row.GetType().Name}");
        var next = row switch
        {
            SagaEvent.StepScheduled scheduled => With(scheduled.Step, step =>
                    step with
                    {
                        Status = SagaStepStatus.Scheduled,
                        Input = scheduled.Input,
                    }
                )
                .Unstuck(scheduled.Step), // a signal may have brought what the input lacked
            SagaEvent.StepLeftOut left => Done(left.Step, SagaStepStatus.LeftOut, left.At),
            SagaEvent.AttemptFailed failed => With(failed.Step, step =>
                    step with
                    {
                        Failed = failed.Attempt,
                        RetryAt = failed.RetryAt,
                        IsExhausted = failed.IsExhausted,
                        Reason = failed.Reason,
                    }
                )
                .GivenUpIfExhausted(failed),
            SagaEvent.StepCompleted completed => With(completed.Step, step =>
                    step with
                    {
                        Output = completed.Output,
                        Reason = null,
                    }
                )
                .Done(completed.Step, SagaStepStatus.Completed, completed.At),
            SagaEvent.StepRejected rejected => Apply(rejected),
            SagaEvent.UndoScheduled undo => With(undo.Step, step =>
                step with
                {
                    Status = SagaStepStatus.Undoing,
                    Failed = 0,
                    RetryAt = default,
                    IsExhausted = false,
                    Reason = null,
                }
            ),
            SagaEvent.UndoCompleted undone => With(undone.Step, step =>
                    step with
                    {
                        Status = SagaStepStatus.Undone,
                        Reason = null,
                    }
                )
                .Unstuck(undone.Step),
            SagaEvent.PivotPassed => this with { IsPastPivot = true },
            SagaEvent.SignalReceived signal => Signals.ContainsKey(signal.Name)
                ? this
                : this with
                {
                    Signals = Signals.Add(signal.Name, signal.Payload),
                },
            SagaEvent.CancelRequested cancel => TurnedBack(
                By("cancelled", cancel.Actor, cancel.Reason),
                SagaCause.Cancellation(cancel.Reason)
            ),
            SagaEvent.DeadlinePassed => CanTurnBack
                ? (this with { IsOverdue = true }).TurnedBack("the deadline has passed", new(SagaCauseKind.Deadline))
                : this with
                {
                    IsOverdue = true,
                },
            SagaEvent.Stuck stuck => this with { StuckIn = stuck.Step, StuckReason = stuck.Reason },
            SagaEvent.FailedOver => this with { IsHeld = true, IsPaused = true, PauseReason = FailoverReason },
            SagaEvent.Operator intervened => Apply(intervened),
            SagaEvent.Moved moved when moved.Version <= Definition.Version => StuckIn is { } stuck && !HasBegun(stuck)
                ? Unstuck(stuck)
                : this,
            SagaEvent.Ended ended => this with { End = ended.Status },
            _ => throw new InvalidDataException($"{row.GetType().Name} cannot follow in the log of saga {Id}"),
        };
        return next with { Rows = Rows + 1, UpdatedAt = row.At };
    }

    /// <summary>Returns why the saga does not continue; null if it does.</summary>
    /// <param name="now">Distinguishes a running attempt from one that is not due yet.</param>
    public string? WhyHere(DateTimeOffset now)
    {
        if (End is not null)
            return Reason;
        if (IsPaused)
            return PauseReason;
        if (IsLogFull)
            return SagaMachine.LogFullReason(this);
        if (StuckIn is { } stuck)
            return $"{stuck}: "
                + $"{(Find(stuck) is { Status: not SagaStepStatus.Rejected, Reason: { } last } ? last : StuckReason)}";
        if (
            Steps.FirstOrDefault(step =>
                step.RetryAt > now && step.Status == (IsBackward ? SagaStepStatus.Undoing : SagaStepStatus.Scheduled)
            ) is
            { } retried
        )
            return $"{retried.Step.Name} failed {retried.Failed} times: {retried.Reason}";
        return
            !IsBackward
            && Steps.FirstOrDefault(step => step.Status is SagaStepStatus.NotStarted or SagaStepStatus.Scheduled)
                is { Status: SagaStepStatus.NotStarted } next
            && Waits(next, now)
            ? DescribeWait(next)
            : Reason;
    }

    private string DescribeWait(SagaStepState step)
    {
        var signal = step.Step.WaitFor;
        if (TimerOf(step) is not { } end)
            return $"waits for signal '{signal}'";
        var until = string.Create(CultureInfo.InvariantCulture, $"until {end.UtcDateTime:s}Z");
        return signal is null ? $"waits {until}" : $"waits for signal '{signal}', at most {until}";
    }

    private bool HasSignalOf(SagaStepState step) => step.Step.WaitFor is { } signal && Signals.ContainsKey(signal);

    /// <remarks>Rows before a move can name steps that had not begun, and that the later version lacks.</remarks>
    private bool HasBegun(string name) =>
        Steps.Any(step => step.Step.Name == name && step.Status != SagaStepStatus.NotStarted);

    private static SagaState Begin(SagaDefinition definition, SagaEvent row) =>
        row is SagaEvent.Started started
            ? new SagaState(definition, started) { UpdatedAt = started.At }
            : throw new InvalidDataException($"a saga's log begins with {row.GetType().Name}");

    private SagaState Apply(SagaEvent.StepRejected row)
    {
        var next = With(row.Step, step => step with { Reason = row.Reason, IsRefusalOpen = IsConflict(row.Reason) });
        if (Find(row.Step).Step.IsOptional)
            return next.Done(row.Step, SagaStepStatus.Rejected, row.At);
        return next.With(row.Step, step => step with { Status = SagaStepStatus.Rejected })
            .TurnedBack($"{row.Step} was rejected: {row.Reason}", SagaCause.Of(row));
    }

    private SagaState Apply(SagaEvent.Operator row) =>
        row.Action switch
        {
            SagaOperatorAction.Pause => this with
            {
                IsPaused = true,
                PauseReason = By("paused", row.Actor, row.Reason),
            },
            SagaOperatorAction.Resume => this with { IsHeld = false, IsPaused = false, PauseReason = null },
            SagaOperatorAction.Retry when !HasBegun(row.Step!) => Unstuck(row.Step!),
            SagaOperatorAction.Retry => With(row.Step!, step =>
                    step with
                    {
                        Failed = 0,
                        RetryAt = default,
                        IsExhausted = false,
                    }
                )
                .Unstuck(row.Step!),
            SagaOperatorAction.Skip => With(row.Step!, step => step with { Output = row.Output, Reason = row.Reason })
                .Done(row.Step!, SagaStepStatus.Skipped, row.At),
            SagaOperatorAction.MarkUndone => With(row.Step!, step =>
                    step with
                    {
                        Status = SagaStepStatus.Undone,
                        Reason = row.Reason,
                    }
                )
                .Unstuck(row.Step!),
            SagaOperatorAction.Compensate => TurnedBack(
                By("turned back", row.Actor, row.Reason),
                SagaCause.Cancellation(row.Reason)
            ),
            SagaOperatorAction.Close => this with
            {
                End = SagaStatus.ClosedManually,
                Reason = By("closed", row.Actor, row.Reason),
            },
            _ => throw new InvalidDataException($"unknown action {row.Action} in the log of saga {Id}"),
        };

    private SagaState With(string name, Func<SagaStepState, SagaStepState> change)
    {
        var index = Steps.IndexOf(Find(name));
        return this with { Steps = Steps.SetItem(index, change(Steps[index])) };
    }

    private SagaState Done(string name, SagaStepStatus status, DateTimeOffset at) =>
        With(name, step => step with { Status = status, DoneAt = at }).Unstuck(name);

    /// <summary>
    /// When a step has used all of its attempts, the saga goes on if the step is optional. Otherwise, before the pivot,
    /// it turns back. That step's own compensation comes first, because its outcome is unknown.
    /// </summary>
    private SagaState GivenUpIfExhausted(SagaEvent.AttemptFailed failed)
    {
        var step = Find(failed.Step).Step;
        if (failed is not { IsExhausted: true, IsUndo: false, IsBug: false })
            return this;
        if (step.IsOptional)
            return Done(failed.Step, SagaStepStatus.Failed, failed.At);
        if (IsPastPivot || step is { Compensation: null, NeedsUndo: true })
            return this;
        return TurnedBack(
            $"{failed.Step} failed {failed.Attempt} times: {failed.Reason}",
            new(SagaCauseKind.Failed, failed.Step, failed.Reason)
        );
    }

    /// <summary>A saga that was stuck going forward is no longer stuck when it turns back.</summary>
    private SagaState TurnedBack(string reason, SagaCause cause) =>
        IsBackward
            ? this
            : this with
            {
                IsBackward = true,
                Reason = reason,
                Cause = cause,
                StuckIn = null,
                StuckReason = null,
            };

    /// <summary>
    /// Releases up to 0.1.0 stored such a reason if an HTTP service answered 409. Newer releases never write it.
    /// </summary>
    private static bool IsConflict(string reason) =>
        reason == "answered 409" || reason.StartsWith("409: ", StringComparison.Ordinal);

    private SagaState Unstuck(string step) => StuckIn == step ? this with { StuckIn = null, StuckReason = null } : this;

    private static string By(string what, string actor, string reason) =>
        reason.Length == 0 ? $"{what} by {actor}" : $"{what} by {actor}: {reason}";
}
