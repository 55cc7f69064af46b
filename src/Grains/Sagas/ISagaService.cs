using System.Text.Json;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Grains.Sagas;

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

    /// <summary>What carries out a step, and so how many of its calls may run at once.</summary>
    SagaCallKind KindOf(SagaStep step) => SagaCallKind.BuiltIn;

    /// <summary>Carries out an action.</summary>
    Task<SagaCallResult> CallAsync(SagaCall call, CancellationToken cancellationToken);

    /// <summary>
    /// Records an operator's decision at the step's service, so that later calls of it have no effect. If <paramref
    /// name="isDone"/>, the step counts as done with <paramref name="output"/>, otherwise as undone. An existing record
    /// stays. Returns null once the step is durably settled, otherwise the reason why not.
    /// </summary>
    Task<string?> SettleAsync(SagaCall call, bool isDone, JsonElement output, CancellationToken cancellationToken);

    /// <summary>
    /// Deletes the effect records of at most <see cref="Participant.MaxForgottenAtOnce"/> steps. Their
    /// sagas ended before the retention began, so no call can need the records. Records written after
    /// <paramref name="cutoff"/> stay. Returns null once the records are durably deleted.
    /// </summary>
    Task<Failure?> ForgetAsync(
        IReadOnlyList<(string Saga, string Step)> steps,
        Timestamp cutoff,
        CancellationToken cancellationToken
    );
}
