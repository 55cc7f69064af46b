using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Values;

namespace GrainDb.Client;

#pragma warning disable RS0026 // Overloads with optional parameters: their required parameters tell them apart.

// These calls send nothing. The commit brings their changes, and the node decides them against the saga as it is then.
public sealed partial class Transaction
{
    /// <summary>Stands for the keyspace of these calls, so that they keep their order among each other.</summary>
    private const string SagaCallOrder = "system.sagas";

    /// <summary>Only calls in <see cref="SagaCallOrder"/> add to it, one after the other.</summary>
    private readonly List<PendingSagaChange> _sagaChanges = [];

    /// <summary>
    /// Starts a saga at the commit: the transaction's writes and the saga both exist, or neither. If the saga exists
    /// with the same definition and input, only the writes commit. Otherwise, and if the definition does not exist, the
    /// commit fails as <c>StartAsync</c> of <see cref="SagaClient"/> does, and nothing is written.
    /// </summary>
    /// <typeparam name="T">Type of the input.</typeparam>
    /// <param name="definition">Name of its definition. It gets the same version as outside a transaction.</param>
    /// <param name="id">
    /// Its id: 1 to 128 letters, digits and <c>. _ -</c>. <c>us:NAME</c> is at home in region <c>us</c>.
    /// </param>
    /// <param name="input">Its input.</param>
    /// <param name="type">Describes the type of the input.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task StartSagaAsync<T>(
        string definition,
        string id,
        T input,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => ChangeSagaAsync(() => StartOf(definition, id, SagaClient.ToJson(input, type)), cancellationToken);

    /// <summary>Starts a saga at the commit. The input becomes JSON by reflection, as in a keyspace.</summary>
    [RequiresUnreferencedCode(ValueJson.NeedsReflection)]
    [RequiresDynamicCode(ValueJson.NeedsReflection)]
    public Task StartSagaAsync<T>(
        string definition,
        string id,
        T input,
        CancellationToken cancellationToken = default
    ) => StartSagaAsync(definition, id, input, _calls.Prepare(() => ValueJson.Reflect<T>()), cancellationToken);

    /// <summary>Starts a saga whose input is null, at the commit.</summary>
    public Task StartSagaAsync(string definition, string id, CancellationToken cancellationToken = default) =>
        ChangeSagaAsync(() => StartOf(definition, id, input: []), cancellationToken);

    /// <summary>
    /// Sends a signal at the commit. Only the first signal of a name counts, and a later one does not stop the commit.
    /// The commit fails with <c>saga_not_found</c>, or with <c>saga_state_conflict</c> if the saga has ended without
    /// this signal.
    /// </summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="id">The saga's id. This transaction may have started it.</param>
    /// <param name="name">The signal's name.</param>
    /// <param name="value">A value for later steps.</param>
    /// <param name="type">Describes the type of the value.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task SignalSagaAsync<T>(
        string id,
        string name,
        T value,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => ChangeSagaAsync(() => SignalOf(id, name, SagaClient.ToJson(value, type)), cancellationToken);

    /// <summary>Sends a signal at the commit. Its value becomes JSON by reflection, as in a keyspace.</summary>
    [RequiresUnreferencedCode(ValueJson.NeedsReflection)]
    [RequiresDynamicCode(ValueJson.NeedsReflection)]
    public Task SignalSagaAsync<T>(string id, string name, T value, CancellationToken cancellationToken = default) =>
        SignalSagaAsync(id, name, value, _calls.Prepare(() => ValueJson.Reflect<T>()), cancellationToken);

    /// <summary>Sends a signal without a value, at the commit.</summary>
    public Task SignalSagaAsync(string id, string name, CancellationToken cancellationToken = default) =>
        ChangeSagaAsync(() => SignalOf(id, name, value: []), cancellationToken);

    /// <summary>
    /// Cancels a saga at the commit, so that it undoes all its steps. If it is past its point of no return by then, the
    /// commit fails with <c>saga_past_pivot</c>, and nothing is written.
    /// </summary>
    /// <param name="id">The saga's id.</param>
    /// <param name="reason">Why; null for no reason. The history keeps it.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task CancelSagaAsync(string id, string? reason = null, CancellationToken cancellationToken = default) =>
        ChangeSagaAsync(() => new PendingSagaChange.Cancel(SagaClient.Require(id), reason), cancellationToken);

    /// <summary>Lets the commit record that this transaction has carried out a call of a step.</summary>
    internal Task CompleteStepAsync(string call, JsonElement output, CancellationToken cancellationToken)
    {
        var json = output.ValueKind == JsonValueKind.Undefined ? [] : JsonMarshal.GetRawUtf8Value(output).ToArray();
        return ChangeSagaAsync(() => new PendingSagaChange.Step(call, json), cancellationToken);
    }

    private static PendingSagaChange.Signal SignalOf(string id, string name, byte[] value) =>
        new(SagaClient.Require(id), SagaClient.Require(name), value);

    private PendingSagaChange.Start StartOf(string definition, string id, byte[] input) =>
        new(SagaClient.Require(id), SagaClient.Require(definition), _backend.Sagas.Versions.Find(definition), input);

    /// <summary>It counts as a write, so that nothing commits if the delegate catches its failure.</summary>
    private async Task ChangeSagaAsync(Func<PendingSagaChange> encode, CancellationToken cancellationToken)
    {
        var change = _calls.Prepare(() =>
        {
            cancellationToken.ThrowIfCancellationRequested();
            _outer?.RefuseWrite(_backend);
            return encode();
        });
        await _calls.WriteAsync(SagaCallOrder, key: null, () =>
        {
            _sagaChanges.Add(change);
            return Task.CompletedTask;
        });
    }
}
