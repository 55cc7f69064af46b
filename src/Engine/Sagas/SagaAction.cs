namespace GrainDb.Engine.Sagas;

/// <summary>What a saga does next.</summary>
internal abstract record SagaAction
{
    /// <summary>Append a row, then ask again.</summary>
    public sealed record Append(SagaEvent Row) : SagaAction;

    /// <summary>
    /// Call the service of a step. The step's schedule is durable. The same call may have been made before.
    /// </summary>
    /// <param name="IsUndo">Whether to call the compensation.</param>
    /// <param name="Attempt">The number of the attempt, from 1.</param>
    public sealed record Call(SagaStepState Step, bool IsUndo, int Attempt) : SagaAction;

    /// <summary>Do nothing before this time. Null: do nothing until a request or an answer arrives.</summary>
    /// <param name="Until">The time.</param>
    public sealed record Wait(DateTimeOffset? Until) : SagaAction;
}

/// <summary>The result of a service call.</summary>
internal enum SagaCallStatus
{
    /// <summary>The call had its effect.</summary>
    Completed,

    /// <summary>The service refused for a business reason. There is no effect, and never will be.</summary>
    Rejected,

    /// <summary>This attempt certainly had no effect. Another one may succeed.</summary>
    Transient,

    /// <summary>The outcome is unknown.</summary>
    Unknown,

    /// <summary>
    /// The call can never succeed as it is, for example because the service, the action or the input is wrong.
    /// </summary>
    Bug,
}

/// <summary>The answer of a service.</summary>
/// <param name="Status">The result.</param>
/// <param name="Output">The service's output, or the JSON of its rejection; undefined if there is none.</param>
/// <param name="Reason">Why the call did not complete; otherwise empty.</param>
internal sealed record SagaCallResult(SagaCallStatus Status, System.Text.Json.JsonElement Output, string Reason)
{
    /// <summary>
    /// With <see cref="SagaCallStatus.Unknown"/>: the service still processes an earlier call with the same key.
    /// </summary>
    public bool IsInProgress { get; init; }

    /// <summary>With <see cref="SagaCallStatus.Transient"/>: how long the service wants no further attempt.</summary>
    public TimeSpan RetryAfter { get; init; }
}
