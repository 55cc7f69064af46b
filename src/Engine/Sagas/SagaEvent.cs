using System.Text.Json;
using System.Text.Json.Serialization;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// A row of a saga's log. The next action depends only on the log. Rows are appended by compare-and-set on their
/// sequence number, so only one of two activations can continue. The names of events are stored: never change or reuse
/// one.
/// </summary>
/// <param name="At">When the row was appended, by the database's time.</param>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "event")]
[JsonDerivedType(typeof(Started), "started")]
[JsonDerivedType(typeof(StepScheduled), "stepScheduled")]
[JsonDerivedType(typeof(AttemptFailed), "attemptFailed")]
[JsonDerivedType(typeof(StepCompleted), "stepCompleted")]
[JsonDerivedType(typeof(StepRejected), "stepRejected")]
[JsonDerivedType(typeof(StepLeftOut), "stepLeftOut")]
[JsonDerivedType(typeof(UndoScheduled), "undoScheduled")]
[JsonDerivedType(typeof(UndoCompleted), "undoCompleted")]
[JsonDerivedType(typeof(PivotPassed), "pivotPassed")]
[JsonDerivedType(typeof(SignalReceived), "signalReceived")]
[JsonDerivedType(typeof(CancelRequested), "cancelRequested")]
[JsonDerivedType(typeof(DeadlinePassed), "deadlinePassed")]
[JsonDerivedType(typeof(Stuck), "stuck")]
[JsonDerivedType(typeof(Operator), "operator")]
[JsonDerivedType(typeof(Moved), "moved")]
[JsonDerivedType(typeof(FailedOver), "failedOver")]
[JsonDerivedType(typeof(Ended), "ended")]
internal abstract record SagaEvent(DateTimeOffset At)
{
    /// <summary>The saga began. This is the first row.</summary>
    /// <param name="At">When the row was appended.</param>
    /// <param name="Id">The saga's id.</param>
    /// <param name="Definition">The definition's name.</param>
    /// <param name="Version">The definition's version, until a row <see cref="Moved"/> names another.</param>
    /// <param name="Input">The saga's input.</param>
    public sealed record Started(DateTimeOffset At, string Id, string Definition, int Version, JsonElement Input)
        : SagaEvent(At)
    {
        /// <summary>The trace of the request that started the saga (W3C <c>traceparent</c>); null for none.</summary>
        public string? TraceParent { get; init; }

        /// <summary>
        /// See <see cref="SagaState.HasExtendedPaths"/>. Releases up to 0.2.0 cannot read a row in which it is true.
        /// </summary>
        public bool HasExtendedPaths { get; init; }

        /// <summary>
        /// See <see cref="SagaState.SendsOutputs"/>. Releases up to 0.4.0 cannot read a row in which it is true.
        /// </summary>
        public bool SendsOutputs { get; init; }
    }

    /// <summary>
    /// A step is about to be called. From now on it may have an effect, so it must be undone if the saga turns back.
    /// </summary>
    /// <param name="At">When the row was appended.</param>
    /// <param name="Input">The service's input, the same for every attempt.</param>
    public sealed record StepScheduled(DateTimeOffset At, string Step, JsonElement Input) : SagaEvent(At);

    /// <summary>An attempt of a step or its compensation failed or has an unknown outcome.</summary>
    /// <param name="At">When the row was appended.</param>
    /// <param name="IsUndo">Whether the compensation was attempted.</param>
    /// <param name="Attempt">The number of the attempt, from 1 in each direction.</param>
    /// <param name="Reason">The service's reason.</param>
    /// <param name="RetryAt">When the next attempt is due.</param>
    /// <param name="IsExhausted">Whether this was the last attempt that the step's retry settings allow.</param>
    /// <param name="IsBug">
    /// Whether no attempt can succeed, because the definition or the service is wrong. The saga then waits for a
    /// person, because turning back would hide the mistake.
    /// </param>
    public sealed record AttemptFailed(
        DateTimeOffset At,
        string Step,
        bool IsUndo,
        int Attempt,
        string Reason,
        DateTimeOffset RetryAt,
        bool IsExhausted,
        bool IsBug
    ) : SagaEvent(At);

    /// <summary>A step had its effect.</summary>
    /// <param name="At">When the row was appended.</param>
    /// <param name="Output">The service's output.</param>
    public sealed record StepCompleted(DateTimeOffset At, string Step, JsonElement Output) : SagaEvent(At);

    /// <summary>The service refused a step for a business reason. The step has no effect, and never will.</summary>
    /// <param name="At">When the row was appended.</param>
    /// <param name="Reason">The service's reason.</param>
    public sealed record StepRejected(DateTimeOffset At, string Step, string Reason) : SagaEvent(At)
    {
        /// <summary>The JSON of the rejection; undefined for none. Releases up to 0.7.0 cannot read it.</summary>
        public JsonElement Details { get; init; }
    }

    /// <summary>The condition of a step was false. The step is never called.</summary>
    /// <param name="At">When the row was appended.</param>
    public sealed record StepLeftOut(DateTimeOffset At, string Step) : SagaEvent(At);

    /// <summary>A step is about to be undone.</summary>
    /// <param name="At">When the row was appended.</param>
    public sealed record UndoScheduled(DateTimeOffset At, string Step) : SagaEvent(At);

    /// <summary>A step was undone, or never had an effect and never will.</summary>
    /// <param name="At">When the row was appended.</param>
    /// <param name="Output">The service's output.</param>
    public sealed record UndoCompleted(DateTimeOffset At, string Step, JsonElement Output) : SagaEvent(At);

    /// <summary>
    /// The saga has passed the point of no return and only goes forward from now on. This is after the pivot or,
    /// without one, before the first retriable step.
    /// </summary>
    /// <param name="At">When the row was appended.</param>
    public sealed record PivotPassed(DateTimeOffset At) : SagaEvent(At);

    /// <summary>A signal arrived. Only the first one with a name counts.</summary>
    /// <param name="At">When the row was appended.</param>
    /// <param name="Name">The signal's name.</param>
    /// <param name="Payload">The signal's payload.</param>
    public sealed record SignalReceived(DateTimeOffset At, string Name, JsonElement Payload) : SagaEvent(At);

    /// <summary>A caller asked to cancel the saga.</summary>
    /// <param name="At">When the row was appended.</param>
    /// <param name="Actor">Who asked.</param>
    /// <param name="Reason">The caller's reason.</param>
    public sealed record CancelRequested(DateTimeOffset At, string Actor, string Reason) : SagaEvent(At);

    /// <summary>
    /// The saga's deadline passed. Before the pivot the saga turns back. After it, a person must act.
    /// </summary>
    /// <param name="At">When the row was appended.</param>
    public sealed record DeadlinePassed(DateTimeOffset At) : SagaEvent(At);

    /// <summary>The saga cannot continue without a person.</summary>
    /// <param name="At">When the row was appended.</param>
    /// <param name="Step">The step in which it is stuck.</param>
    /// <param name="Reason">The cause.</param>
    public sealed record Stuck(DateTimeOffset At, string Step, string Reason) : SagaEvent(At);

    /// <summary>A person changed the saga.</summary>
    /// <param name="At">When the row was appended.</param>
    /// <param name="Action">The person's action.</param>
    /// <param name="Step">The step; null if the action concerns the whole saga.</param>
    /// <param name="Actor">The person.</param>
    /// <param name="Reason">The person's reason.</param>
    /// <param name="Output">For <see cref="SagaOperatorAction.Skip"/>: replaces the service's output.</param>
    public sealed record Operator(
        DateTimeOffset At,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] SagaOperatorAction Action,
        string? Step,
        string Actor,
        string Reason,
        JsonElement Output
    ) : SagaEvent(At);

    /// <summary>A person moved the saga to a later version of its definition. See <see cref="SagaMove"/>.</summary>
    /// <param name="At">When the row was appended.</param>
    /// <param name="Version">That version.</param>
    /// <param name="Actor">The person.</param>
    /// <param name="Reason">The person's reason.</param>
    public sealed record Moved(DateTimeOffset At, int Version, string Actor, string Reason) : SagaEvent(At);

    /// <summary>
    /// A forced failover may have lost rows before this one, whose calls were made. The saga does nothing until a
    /// person resumes it.
    /// </summary>
    /// <param name="At">When the row was appended; not before the failover.</param>
    public sealed record FailedOver(DateTimeOffset At) : SagaEvent(At);

    /// <summary>The saga ended. This is the last row.</summary>
    /// <param name="At">When the row was appended.</param>
    /// <param name="Status">The final status.</param>
    public sealed record Ended(DateTimeOffset At, SagaStatus Status) : SagaEvent(At);
}

/// <summary>What a person can do with a saga.</summary>
internal enum SagaOperatorAction
{
    /// <summary>Start no new calls.</summary>
    Pause,

    /// <summary>Continue after a pause.</summary>
    Resume,

    /// <summary>Try a stuck step again, with all of its attempts.</summary>
    Retry,

    /// <summary>Treat a step as completed, with the given output.</summary>
    Skip,

    /// <summary>Treat a step as undone.</summary>
    MarkUndone,

    /// <summary>Turn back, before the pivot.</summary>
    Compensate,

    /// <summary>End the saga as it is. The person has taken care of the rest.</summary>
    Close,
}
