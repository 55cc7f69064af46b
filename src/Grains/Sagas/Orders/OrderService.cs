using System.Text.Json;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Grains.Sagas.Orders;

/// <summary>
/// A service of the order workflow: one action and its inverse on rows of its own keyspace. Subclasses define the
/// effect; <see cref="Participant"/> makes sure that it happens once.
/// </summary>
/// <typeparam name="TInput">Input of a step.</typeparam>
internal abstract class OrderService<TInput>(
    Participant participant,
    string name,
    KeyspaceRows rows,
    string action,
    string inverse
) : ISagaService
    where TInput : class
{
    public string Name => name;

    public IReadOnlyDictionary<string, string?> Actions { get; } =
        new Dictionary<string, string?> { [action] = inverse };

    public abstract JsonElement InputOf(SagaState saga);

    public Task<SagaCallResult> CallAsync(SagaCall call, CancellationToken cancellationToken) =>
        OrderInput.Read<TInput>(Normalize(call.Input), out var problem) is { } input
            ? participant.CallAsync(rows, call, EffectOf(call, input), cancellationToken)
            : Task.FromResult(new SagaCallResult(SagaCallStatus.Bug, default, problem));

    public Task<string?> SettleAsync(
        SagaCall call,
        bool isDone,
        JsonElement output,
        CancellationToken cancellationToken
    ) => participant.SettleAsync(rows, call, isDone, output, cancellationToken);

    public Task<Failure?> ForgetAsync(
        IReadOnlyList<(string Saga, string Step)> steps,
        Timestamp cutoff,
        CancellationToken cancellationToken
    ) => participant.ForgetAsync(rows, steps, cutoff, cancellationToken);

    /// <summary>Converts the input of steps that earlier versions scheduled.</summary>
    protected virtual JsonElement Normalize(JsonElement input) => input;

    protected abstract IEffect EffectOf(SagaCall call, TInput input);
}
