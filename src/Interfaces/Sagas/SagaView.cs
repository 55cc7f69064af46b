using GrainDb.Interfaces.Errors;

namespace GrainDb.Interfaces.Sagas;

/// <summary>The result of a request for one saga.</summary>
[GenerateSerializer, Immutable, Alias("graindb.saga-answer")]
public sealed record SagaAnswer : IFailable<SagaAnswer>
{
    /// <summary>Null on success.</summary>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>The saga; null after a failure.</summary>
    [Id(1)]
    public SagaView? Saga { get; init; }

    /// <summary>Whether the same request took effect earlier, so that this one changed nothing.</summary>
    [Id(2)]
    public bool IsRepeated { get; init; }

    /// <summary>Why a signal that was accepted has no effect; otherwise null.</summary>
    [Id(3)]
    public string? Warning { get; init; }

    /// <summary>A failed request.</summary>
    public static SagaAnswer Failed(Failure failure) => new() { Failure = failure };
}

/// <summary>One saga.</summary>
/// <param name="Summary">The part that lists show.</param>
/// <param name="Input">Its input, JSON.</param>
/// <param name="Steps">Its steps in order.</param>
[GenerateSerializer, Immutable, Alias("graindb.saga-view")]
public sealed record SagaView(
    [property: Id(0)] SagaSummary Summary,
    [property: Id(1)] ReadOnlyMemory<byte> Input,
    [property: Id(2)] SagaStepView[] Steps
)
{
    /// <summary>Whether it has passed its pivot, so that it can only go forward.</summary>
    [Id(3)]
    public bool IsPastPivot { get; init; }

    /// <summary>Whether it reached its deadline before it ended.</summary>
    [Id(4)]
    public bool IsOverdue { get; init; }

    /// <summary>Names of the signals that it has received.</summary>
    [Id(5)]
    public string[] Signals { get; init; } = [];

    /// <summary>Number of rows of its log.</summary>
    [Id(6)]
    public int Rows { get; init; }

    /// <summary>When it must have ended; null without a deadline.</summary>
    [Id(7)]
    public DateTimeOffset? Deadline { get; init; }
}

/// <summary>The part of a saga that lists show.</summary>
[GenerateSerializer, Immutable, Alias("graindb.saga-summary")]
public sealed record SagaSummary
{
    /// <summary>Its id.</summary>
    [Id(0)]
    public required string Id { get; init; }

    /// <summary>Name of its definition.</summary>
    [Id(1)]
    public required string Definition { get; init; }

    /// <summary>Version of its definition.</summary>
    [Id(2)]
    public required int Version { get; init; }

    /// <summary>
    /// <c>pending running waiting compensating stuckForward stuckBackward completed compensated closedManually</c>.
    /// </summary>
    [Id(3)]
    public required string Status { get; init; }

    /// <summary>Whether it has ended, for good.</summary>
    [Id(4)]
    public bool HasEnded { get; init; }

    /// <summary>Whether it is paused.</summary>
    [Id(5)]
    public bool IsPaused { get; init; }

    /// <summary>Its current step; null before the first and at the end.</summary>
    [Id(6)]
    public string? Step { get; init; }

    /// <summary>Why it waits, compensates, is stuck or was closed; null otherwise.</summary>
    [Id(7)]
    public string? Reason { get; init; }

    /// <summary>When it was started.</summary>
    [Id(8)]
    public required DateTimeOffset StartedAt { get; init; }

    /// <summary>When the last row was appended to its log. For an ended saga this is its end.</summary>
    [Id(9)]
    public required DateTimeOffset UpdatedAt { get; init; }
}

/// <summary>One step of a saga.</summary>
[GenerateSerializer, Immutable, Alias("graindb.saga-step-view")]
public sealed record SagaStepView
{
    /// <summary>Its name.</summary>
    [Id(0)]
    public required string Name { get; init; }

    /// <summary><c>compensatable pivot retriable</c>.</summary>
    [Id(1)]
    public required string Kind { get; init; }

    /// <summary><c>notStarted scheduled completed rejected skipped undoing undone leftOut failed</c>.</summary>
    [Id(2)]
    public required string Status { get; init; }

    /// <summary>The service that carries it out.</summary>
    [Id(3)]
    public required string Service { get; init; }

    /// <summary>Number of failed attempts in the current direction, forward or undoing.</summary>
    [Id(4)]
    public int FailedAttempts { get; init; }

    /// <summary>When the saga tries it again; null when no retry is planned.</summary>
    [Id(5)]
    public DateTimeOffset? RetryAt { get; init; }

    /// <summary>The signal that it waits for; null when it waits for none.</summary>
    [Id(6)]
    public string? WaitsFor { get; init; }

    /// <summary>The service's last reason for not completing it; null once it is completed.</summary>
    [Id(7)]
    public string? Reason { get; init; }

    /// <summary>The input for the service, JSON; empty before the step is scheduled.</summary>
    [Id(8)]
    public ReadOnlyMemory<byte> Input { get; init; }

    /// <summary>The output of the service, JSON; empty for none.</summary>
    [Id(9)]
    public ReadOnlyMemory<byte> Output { get; init; }

    /// <summary>When its timer ends; null unless the saga waits for that.</summary>
    [Id(10)]
    public DateTimeOffset? BeginsAt { get; init; }
}
