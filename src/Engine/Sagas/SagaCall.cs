using System.Text.Json;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// One call of a service for a step of a saga. Everything except the attempt is the same over all attempts, nodes and
/// restarts.
/// </summary>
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

    /// <summary>For an undo, the output of its step; undefined if the saga has none.</summary>
    public JsonElement Output { get; init; }

    /// <inheritdoc cref="SagaState.SendsOutputs"/>
    public bool SendsOutput { get; init; }

    /// <summary>For an undo, why the saga has turned back. Null for an action, and in the first format.</summary>
    public SagaCause? Cause { get; init; }

    /// <summary>
    /// Whether the saga keeps the JSON of a rejection. Only then may a record of the call have it, because a node of
    /// 0.7.0 could not read that record.
    /// </summary>
    public bool KeepsDetails { get; init; }

    /// <inheritdoc cref="SagaStep.NeedsUndo"/>
    public bool NeedsUndo { get; init; } = true;

    /// <summary>What an external service recognizes all attempts by.</summary>
    public string IdempotencyKey =>
        $"{Saga}/{(SagaFaults.NewKeyPerAttempt ? $"{Step}#{Attempt}" : Step)}/{(IsUndo ? "undo" : "do")}";

    public static SagaCall Of(SagaState saga, SagaStepState step, bool isUndo, int attempt) =>
        new(
            saga.Id,
            step.Step.Name,
            isUndo ? step.Step.Compensation ?? step.Step.Action : step.Step.Action,
            isUndo,
            step.Input,
            attempt,
            step.Step.Timeout
        )
        {
            StartedAt = saga.StartedAt,
            Undoes = isUndo ? step.Step.Action : null,
            Output = isUndo ? step.Output : default,
            SendsOutput = saga.SendsOutputs,
            Cause = isUndo && saga.Definition.HasCauses ? saga.Cause : null,
            KeepsDetails = saga.Definition.HasCauses,
            NeedsUndo = step.Step.NeedsUndo,
        };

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
