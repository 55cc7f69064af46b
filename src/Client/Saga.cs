using System.Text.Json;
using System.Text.Json.Serialization;

namespace GrainDb.Client;

/// <summary>A saga as it was when the database responded.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Definition">Name of its definition.</param>
/// <param name="Version">Version of its definition.</param>
/// <param name="Status">
/// <c>pending</c>, <c>running</c>, <c>waiting</c>, <c>compensating</c>, <c>stuckForward</c> or <c>stuckBackward</c>;
/// when it has ended <c>completed</c>, <c>compensated</c> or <c>closedManually</c>.
/// </param>
/// <param name="Step">The current step; null if there is none.</param>
/// <param name="Reason">Why it waits, compensates, is stuck or was closed; null if it is none of that.</param>
/// <param name="EndedAt">When it ended; null while it goes on.</param>
public sealed record Saga(
    string Id,
    string Definition,
    int Version,
    string Status,
    string? Step,
    string? Reason,
    DateTimeOffset? EndedAt
)
{
    /// <summary>Whether every step had its effect.</summary>
    [JsonIgnore]
    public bool IsCompleted => Status == "completed";

    /// <summary>When it was started.</summary>
    public DateTimeOffset StartedAt { get; init; }

    /// <summary>The input with which it was started; null for none, and for the JSON value null.</summary>
    public JsonElement? Input { get; init; }

    /// <summary>Whether it begins no new calls until it is resumed.</summary>
    [JsonPropertyName("paused")]
    public bool IsPaused { get; init; }

    /// <summary>In the response to a signal: that its value was ignored, or no step uses its name. Else null.</summary>
    public string? Warning { get; init; }

    /// <summary>Its steps, in the order of the definition.</summary>
    public IReadOnlyList<SagaStepProgress> Steps
    {
        get => field ?? [];
        init;
    }

    /// <summary>Compares the members that the constructor takes, so two reads of an unchanged saga are equal.</summary>
    public bool Equals(Saga? other) =>
        other is not null
        && (Id, Definition, Version, Status, Step, Reason, EndedAt)
            == (other.Id, other.Definition, other.Version, other.Status, other.Step, other.Reason, other.EndedAt);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Id, Definition, Version, Status, Step, Reason, EndedAt);
}

/// <summary>One step of a saga, as it was when the database responded.</summary>
/// <param name="Name">Its name in the definition.</param>
/// <param name="Status">
/// <c>notStarted</c>, <c>scheduled</c>, <c>completed</c>, <c>rejected</c>, <c>skipped</c>, <c>undoing</c> or
/// <c>undone</c>; <c>leftOut</c> if its condition was false; <c>failed</c> if it is optional and has used its attempts.
/// </param>
/// <param name="FailedAttempts">The failed attempts in the present direction, forward or undoing.</param>
/// <param name="Reason">Why its last attempt failed, or why a person settled it; otherwise null.</param>
/// <param name="Input">What its service gets; null before it is scheduled, and for the JSON value null.</param>
/// <param name="Output">What its service returned, or the output of a skip; null for none.</param>
public sealed record SagaStepProgress(
    string Name,
    string Status,
    int FailedAttempts,
    string? Reason,
    JsonElement? Input,
    JsonElement? Output
);
