using System.Text.Json;
using GrainDb.Engine.Time;

namespace GrainDb.Engine.Sagas;

/// <summary>Whether and how a step can be undone. In a definition the kinds appear in this order.</summary>
internal enum SagaStepKind
{
    /// <summary>The step has a compensation, or says that it needs none.</summary>
    Compensatable,

    /// <summary>
    /// The point of no return. Once it is completed, the saga only goes forward. A definition has at most one.
    /// </summary>
    Pivot,

    /// <summary>Comes after the pivot, and is repeated until it succeeds.</summary>
    Retriable,
}

/// <summary>
/// When failed attempts are repeated: exponential backoff with full jitter, and a limit for each direction.
/// </summary>
/// <param name="FirstPause">The upper bound of the first pause.</param>
/// <param name="Factor">The growth of the bound, at least 1.</param>
/// <param name="LongestPause">The maximum of the bound.</param>
/// <param name="ForwardAttempts">The attempts of the step.</param>
/// <param name="BackwardAttempts">The attempts of its compensation.</param>
internal sealed record SagaRetry(
    TimeSpan FirstPause,
    double Factor,
    TimeSpan LongestPause,
    int ForwardAttempts,
    int BackwardAttempts
)
{
    /// <summary>
    /// The attempts forward take about an hour, so that an outage of a service undoes no saga. Fewer will do backward,
    /// because a compensation is tried on while its saga is stuck.
    /// </summary>
    public static readonly SagaRetry Default = new(
        TimeSpan.FromMilliseconds(200),
        Factor: 2,
        TimeSpan.FromSeconds(30),
        ForwardAttempts: 250,
        BackwardAttempts: 20
    );

    /// <summary>The default of releases up to 0.7.0, which their stored definitions contain.</summary>
    public static readonly SagaRetry FirstDefault = Default with { ForwardAttempts = 8 };

    /// <summary>
    /// Returns the pause after a failed attempt: uniform between zero and the bound (Brooker, "Exponential Backoff And
    /// Jitter", 2015).
    /// </summary>
    /// <param name="failed">The number of failed attempts, at least 1.</param>
    /// <param name="jitter">Uniform in [0, 1).</param>
    public TimeSpan PauseAfter(int failed, double jitter) =>
        new Backoff(FirstPause, LongestPause, Factor).After(failed) * jitter;
}

/// <summary>A step of a definition.</summary>
/// <param name="Name">The step's name, unique in the definition.</param>
/// <param name="Service">The service that carries out the step.</param>
/// <param name="Action">The service's action.</param>
/// <param name="Compensation">
/// The service's action that undoes the step; null for none.
/// </param>
/// <param name="Kind">Whether and how the step can be undone.</param>
/// <param name="Group">Neighbouring steps with the same group run in parallel; null for a step that runs alone.</param>
/// <param name="Timeout">How long an attempt may take before its outcome counts as unknown.</param>
/// <param name="Retry">When failed attempts are repeated.</param>
/// <param name="WaitFor">The signal that the step waits for; null for none.</param>
/// <param name="Input">
/// The template of the service's input (<see cref="SagaTemplate"/>). If it is undefined, <see cref="DefaultInput"/> is
/// used.
/// </param>
internal sealed record SagaStep(
    string Name,
    string Service,
    string Action,
    string? Compensation,
    SagaStepKind Kind,
    string? Group,
    TimeSpan Timeout,
    SagaRetry Retry,
    string? WaitFor,
    JsonElement Input
)
{
    /// <summary>
    /// The step begins this long after the saga has reached it, or at its signal if that comes first; null for no
    /// timer.
    /// </summary>
    public TimeSpan? After { get; init; }

    /// <summary>The step is left out unless this holds; null for a step that always runs.</summary>
    public SagaCondition? Condition { get; init; }

    /// <summary>False if the author says that a step before the pivot needs no compensation.</summary>
    public bool NeedsUndo { get; init; } = true;

    /// <summary>Whether the saga goes on after the step was rejected, or has used all of its attempts.</summary>
    public bool IsOptional { get; init; }

    /// <summary>
    /// Builds the service's input if <see cref="Input"/> is undefined; null for the saga's unchanged input. It comes
    /// from the service and is not part of the definition.
    /// </summary>
    public Func<SagaState, JsonElement>? DefaultInput { get; init; }

    internal JsonElement InputFor(SagaState saga) =>
        Input.ValueKind == JsonValueKind.Undefined && DefaultInput is { } make
            ? make(saga)
            : SagaTemplate.Fill(Input, saga);
}
