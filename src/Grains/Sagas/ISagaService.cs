using System.Text.Json;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// One call of a service for a step of a saga. Everything except the attempt is the same over all attempts, nodes and
/// restarts.
/// </summary>
/// <param name="Saga">The saga.</param>
/// <param name="Step">The step. <c>{saga}/{step}</c> identifies the effect.</param>
/// <param name="Action">The step's action, or its compensation.</param>
/// <param name="IsUndo">Whether the call undoes the step.</param>
/// <param name="Input">The step's input, also for a compensation.</param>
/// <param name="Attempt">The number of this attempt, from 1, for logs.</param>
/// <param name="Timeout">How long the attempt may take.</param>
internal sealed record SagaCall(
    string Saga,
    string Step,
    string Action,
    bool IsUndo,
    JsonElement Input,
    int Attempt,
    TimeSpan Timeout
)
{
    /// <summary>When the saga was started. It distinguishes the saga from an earlier one with the same id.</summary>
    public DateTimeOffset StartedAt { get; init; }

    /// <summary>The action that this call undoes, or null. Several actions can have the same compensation.</summary>
    public string? Undoes { get; init; }

    /// <summary>What an external service recognizes all attempts by.</summary>
    public string IdempotencyKey => $"{Saga}/{Step}/{(IsUndo ? "undo" : "do")}";

    /// <summary>
    /// The answer of a node that cannot make this call. During a deployment other nodes can, and soon this one.
    /// </summary>
    public SagaCallResult MissingOn(string node, string service) =>
        new(
            SagaCallStatus.Transient,
            default,
            $"step '{Step}': node {node} has no action '{Action}' of service '{service}'"
        );
}

/// <summary>
/// Carries out steps of sagas. Calls may be repeated, late or out of order. The service makes one effect of them by the
/// protocol in docs/protocols/participants.md. It returns failures as results, and throws only if it is cancelled.
/// </summary>
internal interface ISagaService
{
    /// <summary>The service's name in definitions.</summary>
    string Name { get; }

    /// <summary>
    /// The service's actions, each with the action that undoes it, or null if nothing does. A definition that names
    /// other actions is refused.
    /// </summary>
    IReadOnlyDictionary<string, string?> Actions { get; }

    /// <summary>The input of a step whose definition has none. HTTP services get the saga's input unchanged.</summary>
    JsonElement InputOf(SagaState saga) => saga.Input;

    /// <summary>
    /// Whether newly scheduled steps send their idempotency keys in quotes; see <see cref="Http.HttpKeyForms"/>.
    /// </summary>
    bool QuotesKeys => false;

    /// <summary>Carries out an action.</summary>
    Task<SagaCallResult> CallAsync(SagaCall call, CancellationToken cancellationToken);

    /// <summary>
    /// Settles a step on a person's word, so that later calls of it have no effect. If <paramref name="isDone"/>, the
    /// step counts as done with <paramref name="output"/>, otherwise as undone. An existing record stays. Returns null
    /// once the step is durably settled, otherwise the reason why not.
    /// </summary>
    Task<string?> SettleAsync(SagaCall call, bool isDone, JsonElement output, CancellationToken cancellationToken);

    /// <summary>
    /// Deletes the effect records of at most <see cref="Participants.Participant.MaxForgottenAtOnce"/> steps. Their
    /// sagas ended before the retention began, so no call can need the records. Records written after
    /// <paramref name="cutoff"/> stay. Returns null once the records are durably deleted.
    /// </summary>
    Task<Failure?> ForgetAsync(
        IReadOnlyList<(string Saga, string Step)> steps,
        Timestamp cutoff,
        CancellationToken cancellationToken
    );
}
