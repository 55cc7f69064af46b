using System.Text.Json;

namespace GrainDb.Engine.Sagas;

/// <summary>The state of one step of a saga.</summary>
/// <param name="Step">The step's definition.</param>
internal sealed record SagaStepState(SagaStep Step)
{
    /// <summary>The step's status.</summary>
    public SagaStepStatus Status { get; init; }

    /// <summary>The service's input; undefined before the step is scheduled.</summary>
    public JsonElement Input { get; init; }

    /// <summary>The service's output; undefined before the step is completed.</summary>
    public JsonElement Output { get; init; }

    /// <summary>The number of failed attempts in the present direction.</summary>
    public int Failed { get; init; }

    /// <summary>The step is not tried again before this time.</summary>
    public DateTimeOffset RetryAt { get; init; }

    /// <summary>
    /// Whether all attempts in the present direction are used. Further attempts follow at long intervals.
    /// </summary>
    public bool IsExhausted { get; init; }

    /// <summary>Why the last attempt failed or was refused; otherwise null.</summary>
    public string? Reason { get; init; }

    /// <summary>When the step became <see cref="IsDone"/>. The timers of the next steps count from here.</summary>
    public DateTimeOffset DoneAt { get; init; }

    /// <summary>Whether the saga can go on to the next step.</summary>
    public bool IsDone =>
        Status is SagaStepStatus.Completed or SagaStepStatus.Skipped or SagaStepStatus.LeftOut or SagaStepStatus.Failed
        || (Status == SagaStepStatus.Rejected && Step.IsOptional);

    /// <summary>
    /// Whether an HTTP service answered 409, which releases up to 0.1.0 logged as a refusal. But 409 may mean that an
    /// earlier call is still being processed, so the effect may exist or still appear.
    /// </summary>
    public bool IsRefusalOpen { get; init; }

    /// <summary>
    /// Whether the step may have an effect that must be undone when the saga turns back. This includes a step that a
    /// person skipped after it was scheduled, because the call may have had its effect. A step that was skipped earlier
    /// was never called.
    /// </summary>
    public bool HasObligation =>
        Step.NeedsUndo
        && (
            Status is SagaStepStatus.Scheduled or SagaStepStatus.Completed or SagaStepStatus.Undoing
            || (Status == SagaStepStatus.Skipped && Input.ValueKind != JsonValueKind.Undefined)
            || (Status == SagaStepStatus.Rejected && IsRefusalOpen)
        );
}
