using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Api.Sagas;

/// <summary>A saga in a list.</summary>
internal sealed record SagaRowDocument(
    string Id,
    string Definition,
    int Version,
    [property: Description(
        "pending, running, waiting, compensating, stuckForward or stuckBackward; ended: "
            + "completed, compensated or closedManually."
    )]
    [property: ClosedSet(SagaWords.Statuses)]
        string Status,
    [property: Description("Whether it is paused, so that it starts no other step.")] bool Paused,
    [property: Description("The current step.")]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        string? Step,
    [property: Description("Why it waits, compensates, is stuck or was closed.")]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        string? Reason,
    string StartedAt,
    [property: Description("When it went on last; its end when it has ended.")] string UpdatedAt
)
{
    internal static SagaRowDocument Of(SagaSummary saga) =>
        new(
            saga.Id,
            saga.Definition,
            saga.Version,
            saga.Status,
            saga.IsPaused,
            saga.Step,
            saga.Reason,
            Rfc3339.Format(saga.StartedAt),
            Rfc3339.Format(saga.UpdatedAt)
        );
}

/// <summary>A page of sagas.</summary>
internal sealed record SagaPageDocument(
    IReadOnlyList<SagaRowDocument> Items,
    [property: Description(
        "Send it as ?cursor= for the next page; absent on the last page. "
            + "A page can be short or empty and still not be the last."
    )]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        string? Cursor
);

/// <summary>A saga.</summary>
internal sealed record SagaDocument(
    string Id,
    string Definition,
    int Version,
    [property: Description(
        "pending, running, waiting, compensating, stuckForward or stuckBackward; ended: "
            + "completed, compensated or closedManually."
    )]
    [property: ClosedSet(SagaWords.Statuses)]
        string Status,
    [property: Description("Whether it is paused, so that it starts no other step.")] bool Paused,
    [property: Description("Whether it has passed its pivot, so that it can only go forward.")] bool PastPivot,
    [property: Description("Whether it reached its deadline before it ended.")] bool Overdue,
    [property: Description("The current step.")]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        string? Step,
    [property: Description("Why it waits, compensates, is stuck or was closed.")]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        string? Reason,
    string StartedAt,
    string UpdatedAt,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? EndedAt,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Deadline,
    JsonElement Input,
    IReadOnlyList<SagaStepDocument> Steps,
    [property: Description("Names of the signals that it has received.")] IReadOnlyList<string> Signals,
    [property: Description("Number of events in its history.")] int Rows
)
{
    [Description("Only in the response to a signal: its value was ignored, or no step uses its name.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Warning { get; init; }

    internal static SagaDocument Of(SagaView saga)
    {
        var summary = saga.Summary;
        return new(
            summary.Id,
            summary.Definition,
            summary.Version,
            summary.Status,
            summary.IsPaused,
            saga.IsPastPivot,
            saga.IsOverdue,
            summary.Step,
            summary.Reason,
            Rfc3339.Format(summary.StartedAt),
            Rfc3339.Format(summary.UpdatedAt),
            summary.HasEnded ? Rfc3339.Format(summary.UpdatedAt) : null,
            saga.Deadline is { } deadline ? Rfc3339.Format(deadline) : null,
            SagaStepDocument.Parse(saga.Input) ?? default,
            [.. saga.Steps.Select(SagaStepDocument.Of)],
            saga.Signals,
            saga.Rows
        );
    }
}

/// <summary>One step of a saga.</summary>
internal sealed record SagaStepDocument(
    string Name,
    [property: Description("compensatable, pivot or retriable.")]
    [property: ClosedSet(SagaWords.StepKinds)]
        string Kind,
    [property: Description("notStarted, scheduled, completed, rejected, skipped, undoing, undone, leftOut or failed.")]
    [property: ClosedSet(SagaWords.StepStatuses)]
        string Status,
    string Service,
    [property: Description("Failed attempts in the current direction, forward or undoing.")] int FailedAttempts,
    [property: Description("When the saga tries it again.")]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        string? RetryAt,
    [property: Description("The signal that it waits for.")]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        string? WaitsFor,
    [property: Description("The service's last reason for not completing it.")]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        string? Reason,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] JsonElement? Input,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] JsonElement? Output
)
{
    [Description("When its timer ends, while the saga waits for that.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? BeginsAt { get; init; }

    internal static SagaStepDocument Of(SagaStepView step) =>
        new(
            step.Name,
            step.Kind,
            step.Status,
            step.Service,
            step.FailedAttempts,
            step.RetryAt is { } retryAt ? Rfc3339.Format(retryAt) : null,
            step.WaitsFor,
            step.Reason,
            Parse(step.Input),
            Parse(step.Output)
        )
        {
            BeginsAt = step.BeginsAt is { } beginsAt ? Rfc3339.Format(beginsAt) : null,
        };

    internal static JsonElement? Parse(ReadOnlyMemory<byte> json) => json.IsEmpty ? null : JsonElement.Parse(json.Span);
}

/// <summary>Events of a saga's history, in order.</summary>
internal sealed record SagaHistoryDocument(
    [property: Description("Each with sequence, event, at, and further members by its name.")]
        IReadOnlyList<SagaEventDocument> Events,
    [property: Description("Send it as ?from= for the events that follow.")] int Next,
    [property: Description("Whether the saga has ended and no event follows.")] bool Complete
);

/// <summary>One event of a saga, with further members by its name.</summary>
[OmitsNulls]
internal sealed record SagaEventDocument(
    [property: Description("0, 1, ….")] int Sequence,
    [property: Description(
        "started, stepScheduled, attemptFailed, stepCompleted, stepRejected, stepLeftOut, undoScheduled, "
            + "undoCompleted, pivotPassed, signalReceived, cancelRequested, deadlinePassed, stuck, failedOver, "
            + "operator, moved or ended."
    )]
    [property: ClosedSet(SagaWords.Events)]
        string Event,
    [property: Description("When it happened, by the clock of the node that recorded it.")] string At,
    string? Step
)
{
    [Description("Of started: the saga.")]
    public string? Id { get; init; }

    [Description("Of started: the name of its definition.")]
    public string? Definition { get; init; }

    [Description("Of started and moved: the version of its definition.")]
    public int? Version { get; init; }

    [Description("Of started: the trace of the request.")]
    public string? TraceParent { get; init; }

    [Description("Of started: whether paths in inputs can name elements of arrays.")]
    public bool? HasExtendedPaths { get; init; }

    [Description("Of started: whether an undo over HTTP has the output of its step.")]
    public bool? SendsOutputs { get; init; }

    [Description("Of started and stepScheduled.")]
    public JsonElement? Input { get; init; }

    [Description("Of stepCompleted, undoCompleted and operator.")]
    public JsonElement? Output { get; init; }

    [Description("Of attemptFailed, stepRejected, cancelRequested, stuck, operator and moved.")]
    public string? Reason { get; init; }

    [Description("Of stepRejected: the JSON with which the service rejected the step.")]
    public JsonElement? Details { get; init; }

    [Description("Of attemptFailed: its number.")]
    public int? Attempt { get; init; }

    [Description("Of attemptFailed: when the next attempt is due.")]
    public string? RetryAt { get; init; }

    [Description("Of attemptFailed: true for a compensation.")]
    public bool? IsUndo { get; init; }

    [Description("Of attemptFailed: true if the attempts are used up.")]
    public bool? IsExhausted { get; init; }

    [Description("Of attemptFailed: true if the step is wrong in itself.")]
    public bool? IsBug { get; init; }

    [Description("Of signalReceived: the signal.")]
    public string? Name { get; init; }

    [Description("Of signalReceived: its body.")]
    public JsonElement? Payload { get; init; }

    [Description("Of cancelRequested, operator and moved: who did it.")]
    public string? Actor { get; init; }

    [Description("Of operator: what was done.")]
    [ClosedSet(SagaWords.Actions)]
    public string? Action { get; init; }

    [Description("Of ended: how the saga ended.")]
    [ClosedSet(SagaWords.Statuses)]
    public string? Status { get; init; }
}

/// <summary>A stored definition with all defaults, and its name, version and hash.</summary>
[OmitsNulls]
internal sealed record SagaDefinitionDocument(
    string Name,
    int Version,
    [property: Description("SHA-256 in hex. Definitions with the same hash do the same.")] string Hash,
    IReadOnlyList<SagaStepBody> Steps,
    string? Deadline,
    [property: Description(
        "2; absent if a release up to 0.7.0 was in the cluster when it was stored. "
            + "Then a path that finds nothing gives null, and a compensation gets no cause."
    )]
        int? Format
);

/// <summary>A page of definitions, by name and version.</summary>
[OmitsNulls]
internal sealed record SagaDefinitionPageDocument(
    IReadOnlyList<SagaDefinitionDocument> Items,
    [property: Description("Send it as ?cursor= for the next page; absent on the last page.")] string? Cursor
);
