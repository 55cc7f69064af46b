using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using GrainDb.Client;
using GrainDb.Client.Core.Steps;

namespace GrainDb.Server;

/// <summary>One attempt of a saga's step.</summary>
/// <param name="sagaId">The saga's id.</param>
/// <param name="step">The step's name in the definition.</param>
/// <param name="attempt">The number of the attempt.</param>
/// <param name="idempotencyKey">The key of all attempts in this direction.</param>
/// <param name="cancellationToken">Ends with the attempt's time.</param>
public sealed class StepContext(
    string sagaId,
    string step,
    int attempt,
    string idempotencyKey,
    CancellationToken cancellationToken
)
{
    /// <summary>The saga's id.</summary>
    public string SagaId => sagaId;

    /// <summary>The step's name in the definition.</summary>
    public string Step => step;

    /// <summary>
    /// The number of the attempt, from 1, for logs. It starts again for the undo, and can repeat after a crash.
    /// </summary>
    public int Attempt => attempt;

    /// <summary>
    /// <c>{saga}/{step}/do</c> or <c>{saga}/{step}/undo</c>: the same for all attempts, silos and restarts.
    /// </summary>
    public string IdempotencyKey => idempotencyKey;

    /// <summary>Is cancelled after the step's <c>timeout</c>, or when the saga leaves this silo.</summary>
    public CancellationToken CancellationToken => cancellationToken;

    /// <summary>
    /// In an undo, the output of the step. Null if the saga has none, for example because the response was lost. The
    /// step may have had its effect even so.
    /// </summary>
    public JsonElement? Output { get; init; }

    /// <summary>In an undo, why the saga has turned back. Null under a definition that 0.7.0 has stored.</summary>
    public CompensationCause? Cause { get; init; }

    /// <summary>Reads <see cref="Output"/>, if there is one. JSON that does not fit makes the saga stuck.</summary>
    public bool TryGetOutput<T>([MaybeNullWhen(false)] out T output)
    {
        output = Output is { } json ? StepJson.ReadOutput<T>(json) : default;
        return Output is not null;
    }
}
