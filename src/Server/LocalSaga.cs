using System.Text.Json;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Server;

/// <summary>A saga as it was when the database answered.</summary>
public sealed class LocalSaga
{
    private readonly SagaSummary _summary;

    internal LocalSaga(SagaView view)
    {
        _summary = view.Summary;
        Steps = Array.ConvertAll(view.Steps, step => new LocalSagaStepProgress(step));
    }

    /// <summary>Its id.</summary>
    public string Id => _summary.Id;

    /// <summary>Name of its definition.</summary>
    public string Definition => _summary.Definition;

    /// <summary>Version of its definition.</summary>
    public int Version => _summary.Version;

    /// <summary>
    /// <c>pending</c>, <c>running</c>, <c>waiting</c>, <c>compensating</c>, <c>stuckForward</c> or
    /// <c>stuckBackward</c>; when it has ended <c>completed</c>, <c>compensated</c> or <c>closedManually</c>.
    /// </summary>
    public string Status => _summary.Status;

    /// <summary>The current step; null if there is none.</summary>
    public string? Step => _summary.Step;

    /// <summary>Why it waits, compensates, is stuck or was closed; null if it is none of that.</summary>
    public string? Reason => _summary.Reason;

    /// <summary>When it ended; null while it goes on.</summary>
    public DateTimeOffset? EndedAt => _summary.HasEnded ? _summary.UpdatedAt : null;

    /// <summary>Whether every step had its effect.</summary>
    public bool IsCompleted => Status == "completed";

    /// <summary>Whether it begins no new calls until it is resumed.</summary>
    public bool IsPaused => _summary.IsPaused;

    /// <summary>In the answer to a signal: that its value was ignored, or no step uses its name. Else null.</summary>
    public string? Warning { get; internal init; }

    /// <summary>Its steps, in the order of the definition.</summary>
    public IReadOnlyList<LocalSagaStepProgress> Steps { get; }
}

/// <summary>One step of a saga, as it was when the database answered.</summary>
public sealed class LocalSagaStepProgress
{
    private readonly SagaStepView _step;

    internal LocalSagaStepProgress(SagaStepView step) => _step = step;

    /// <summary>Its name in the definition.</summary>
    public string Name => _step.Name;

    /// <summary>
    /// <c>notStarted</c>, <c>scheduled</c>, <c>completed</c>, <c>rejected</c>, <c>skipped</c>, <c>undoing</c> or
    /// <c>undone</c>.
    /// </summary>
    public string Status => _step.Status;

    /// <summary>The failed attempts in the present direction, forward or undoing.</summary>
    public int FailedAttempts => _step.FailedAttempts;

    /// <summary>Why its last attempt failed, or why a person settled it; otherwise null.</summary>
    public string? Reason => _step.Reason;

    /// <summary>What its service gets; null before it is scheduled, and for the JSON value null.</summary>
    public JsonElement? Input => Parse(_step.Input);

    /// <summary>What its service answered, or the output of a skip; null for none.</summary>
    public JsonElement? Output => Parse(_step.Output);

    private static JsonElement? Parse(ReadOnlyMemory<byte> json) =>
        !json.IsEmpty && JsonElement.Parse(json.Span) is { ValueKind: not JsonValueKind.Null } value ? value : null;
}

/// <summary>One event of a saga's history.</summary>
public sealed class LocalSagaHistoryEvent
{
    internal LocalSagaHistoryEvent(SagaRow row) =>
        (Sequence, Event, Json) = (row.Sequence, row.Event, JsonElement.Parse(row.Row.Span));

    /// <summary>Its place in the history, from 0.</summary>
    public int Sequence { get; }

    /// <summary>What happened, such as <c>started</c>, <c>stepCompleted</c>, <c>operator</c> or <c>ended</c>.</summary>
    public string Event { get; }

    /// <summary>When it happened.</summary>
    public DateTimeOffset At => Json.GetProperty("at").GetDateTimeOffset();

    /// <summary>Its step; null if it concerns the whole saga.</summary>
    public string? Step => Text("step");

    /// <summary>The reason that a service or a person gave; null for none.</summary>
    public string? Reason => Text("reason");

    /// <summary>The whole event, with the members of its kind, such as <c>input</c> or <c>actor</c>.</summary>
    public JsonElement Json { get; }

    private string? Text(string name) =>
        Json.TryGetProperty(name, out var member) && member.GetString() is { Length: > 0 } text ? text : null;
}
