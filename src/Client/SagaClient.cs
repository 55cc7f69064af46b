using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Steps;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Core.Values;

namespace GrainDb.Client;

#pragma warning disable RS0026 // Overloads with optional parameters: their required parameters tell them apart.

/// <summary>
/// Business processes that the database runs to their end, whichever node dies. All methods throw a
/// <see cref="GrainDbException"/> when the database refuses the request, or nobody responds in time.
/// </summary>
public sealed class SagaClient
{
    private readonly IBackend _client;
    private readonly ISagaBackend _backend;

    internal SagaClient(IBackend client)
    {
        _client = client;
        _backend = client.Sagas;
        Mapped = new(client);
    }

    internal MappedActions Mapped { get; }

    /// <summary>
    /// Tells the database of an action of an HTTP service, so that definitions can name it. No node needs a restart.
    /// Registering the same again changes nothing, so a program can do that at every start. A step of
    /// <c>MapSagaStep</c> registers itself.
    /// </summary>
    /// <param name="service">The service's name in the nodes' setting <c>SagaServices</c>.</param>
    /// <param name="action">The action's name: 1 to 64 letters, digits and <c>. _ -</c>.</param>
    /// <param name="compensation">The action that undoes it; null for none.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task RegisterActionAsync(
        string service,
        string action,
        string? compensation = null,
        CancellationToken cancellationToken = default
    ) =>
        _client.Steps.RegisterAsync(
            new(Require(service), Require(action), compensation, IsTransactional: false),
            cancellationToken
        );

    /// <summary>
    /// Stores a version of a definition. Storing the same again changes nothing, so a program can do that at every
    /// start. From now on this client starts sagas with the highest version that it has defined under this name.
    /// </summary>
    /// <param name="definition">Its name.</param>
    /// <param name="version">Its version, from 1.</param>
    /// <param name="json">The definition with its steps, as the HTTP API takes it.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async Task DefineAsync(
        string definition,
        int version,
        [StringSyntax(StringSyntaxAttribute.Json)] string json,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(definition);
        await Mapped.RegisterAsync(cancellationToken);
        await _backend.DefineAsync(definition, version, Encoding.UTF8.GetBytes(json), cancellationToken);
        _backend.Versions.NoteDefined(definition, version);
    }

    /// <summary>
    /// Names the version with which this client starts the sagas of a definition from now on, whatever it defines. A
    /// program that only starts sagas calls it once, so that a later version does not get inputs of an earlier form.
    /// </summary>
    /// <param name="definition">Name of the definition.</param>
    /// <param name="version">The version, from 1. If it is not stored, a start fails.</param>
    public void UseVersion(string definition, int version)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(version, 1);
        _backend.Versions.Use(Require(definition), version);
    }

    /// <summary>
    /// Starts a saga. Starting it again with the same id, definition and input changes nothing, so a program can do
    /// that after a crash.
    /// </summary>
    /// <typeparam name="T">Type of the input.</typeparam>
    /// <param name="definition">
    /// Name of its definition. It gets the version of <see cref="UseVersion"/>, or else the highest one that this
    /// client has defined, or else the newest.
    /// </param>
    /// <param name="id">
    /// Its id: 1 to 128 letters, digits and <c>. _ -</c>. <c>us:NAME</c> is at home in region <c>us</c>.
    /// </param>
    /// <param name="input">Its input.</param>
    /// <param name="type">Describes the type of the input.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The saga, whose start is durable.</returns>
    public async Task<Saga> StartAsync<T>(
        string definition,
        string id,
        T input,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => await BeginAsync(definition, id, ToJson(input, type), cancellationToken);

    /// <summary>Starts a saga, once for its id. The input becomes JSON by reflection, as in a keyspace.</summary>
    [RequiresUnreferencedCode(ValueJson.NeedsReflection)]
    [RequiresDynamicCode(ValueJson.NeedsReflection)]
    public Task<Saga> StartAsync<T>(
        string definition,
        string id,
        T input,
        CancellationToken cancellationToken = default
    ) => StartAsync(definition, id, input, ValueJson.Reflect<T>(), cancellationToken);

    /// <summary>Starts a saga whose input is null, once for its id.</summary>
    public Task<Saga> StartAsync(string definition, string id, CancellationToken cancellationToken = default) =>
        BeginAsync(definition, id, input: [], cancellationToken);

    /// <summary>Reads a saga.</summary>
    /// <param name="id">Its id.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<Saga> GetAsync(string id, CancellationToken cancellationToken = default) =>
        _backend.GetAsync(Require(id), cancellationToken);

    /// <summary>
    /// Waits until a saga has ended. That can take days, for example when it waits for a signal or a person. A grain
    /// that is not reentrant takes no other call meanwhile.
    /// </summary>
    /// <param name="id">Its id.</param>
    /// <param name="cancellationToken">Ends the waiting, and not the saga.</param>
    /// <returns>The saga: <see cref="Saga.IsCompleted"/>, undone, or closed by a person.</returns>
    public async Task<Saga> WaitAsync(string id, CancellationToken cancellationToken = default)
    {
        Saga saga;
        do saga = await _backend.WaitAsync(Require(id), cancellationToken);
        while (saga.EndedAt is null);
        return saga;
    }

    /// <summary>Lists sagas, newest first by their start.</summary>
    /// <param name="filter">Null for all sagas, running and ended.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async IAsyncEnumerable<SagaListItem> ListAsync(
        SagaFilter? filter = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        string? cursor = null;
        do
        {
            var page = await _backend.ListAsync(filter ?? new(), cursor, cancellationToken);
            foreach (var saga in page.Items)
                yield return saga;
            cursor = page.Cursor;
        } while (cursor is not null);
    }

    /// <summary>Returns the events of a saga so far, the oldest first.</summary>
    public async IAsyncEnumerable<SagaHistoryEvent> HistoryAsync(
        string id,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        SagaHistoryPage? page = null;
        do
        {
            page = await _backend.HistoryAsync(Require(id), page?.Next ?? 0, cancellationToken);
            foreach (var json in page.Events)
                yield return new(json);
        } while (page is { Complete: false, Events.Count: > 0 });
    }

    /// <summary>Sends a signal for which a step may wait. Only the first signal of a name counts.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="id">The saga's id.</param>
    /// <param name="name">The signal's name.</param>
    /// <param name="value">A value for later steps.</param>
    /// <param name="type">Describes the type of the value.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<Saga> SignalAsync<T>(
        string id,
        string name,
        T value,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => ActAsync(id, new(SagaAction.Signal, Require(name), Json: ToJson(value, type)), cancellationToken);

    /// <summary>Sends a signal. Its value becomes JSON by reflection, as a keyspace's values do.</summary>
    [RequiresUnreferencedCode(ValueJson.NeedsReflection)]
    [RequiresDynamicCode(ValueJson.NeedsReflection)]
    public Task<Saga> SignalAsync<T>(string id, string name, T value, CancellationToken cancellationToken = default) =>
        SignalAsync(id, name, value, ValueJson.Reflect<T>(), cancellationToken);

    /// <summary>Sends a signal without a value.</summary>
    public Task<Saga> SignalAsync(string id, string name, CancellationToken cancellationToken = default) =>
        ActAsync(id, new(SagaAction.Signal, Require(name)), cancellationToken);

    /// <summary>
    /// Lets the saga undo all its steps. After its point of no return that is refused with <c>saga_past_pivot</c>.
    /// </summary>
    /// <param name="id">The saga's id.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<Saga> CancelAsync(string id, CancellationToken cancellationToken = default) =>
        ActAsync(id, new("cancel"), cancellationToken);

    /// <summary>Lets the saga undo all its steps. Its history keeps the reason, and its compensations get it.</summary>
    public Task<Saga> CancelAsync(string id, string reason, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(reason);
        return ActAsync(id, new("cancel", Reason: reason), cancellationToken);
    }

    /// <summary>
    /// Lets the saga continue with a later version of its definition. That version must begin with the steps that the
    /// saga has begun, unchanged. Otherwise the move is refused with <c>saga_state_conflict</c>.
    /// </summary>
    /// <param name="id">The saga's id.</param>
    /// <param name="version">The later version. If the saga has it already, nothing changes.</param>
    /// <param name="reason">Why. The history keeps it.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<Saga> MoveAsync(string id, int version, string reason, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(reason);
        return ActAsync(id, new(SagaAction.Move, Reason: reason) { Version = version }, cancellationToken);
    }

    /// <summary>Lets the saga begin no new calls. Those under way continue.</summary>
    public Task<Saga> PauseAsync(string id, CancellationToken cancellationToken = default) =>
        ActAsync(id, new("pause"), cancellationToken);

    /// <summary>Continues a paused saga.</summary>
    public Task<Saga> ResumeAsync(string id, CancellationToken cancellationToken = default) =>
        ActAsync(id, new("resume"), cancellationToken);

    /// <summary>Tries a step or its compensation again, with all its attempts. The history keeps the reason.</summary>
    public Task<Saga> RetryStepAsync(
        string id,
        string step,
        string reason,
        CancellationToken cancellationToken = default
    ) => ActAsync(id, OnStep("retry", step, reason, output: null), cancellationToken);

    /// <summary>
    /// Treats a step as completed. If the saga turns back later, it undoes this step like any other.
    /// </summary>
    /// <typeparam name="T">Type of the output.</typeparam>
    /// <param name="id">The saga's id.</param>
    /// <param name="step">The step's name.</param>
    /// <param name="reason">Why. The history keeps it.</param>
    /// <param name="output">What later steps get as the step's output.</param>
    /// <param name="type">Describes the type of the output.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<Saga> SkipStepAsync<T>(
        string id,
        string step,
        string reason,
        T output,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => ActAsync(id, OnStep("skip", step, reason, ToJson(output, type)), cancellationToken);

    /// <summary>Treats a step as completed. Its output becomes JSON by reflection, as a keyspace's values do.</summary>
    [RequiresUnreferencedCode(ValueJson.NeedsReflection)]
    [RequiresDynamicCode(ValueJson.NeedsReflection)]
    public Task<Saga> SkipStepAsync<T>(
        string id,
        string step,
        string reason,
        T output,
        CancellationToken cancellationToken = default
    ) => SkipStepAsync(id, step, reason, output, ValueJson.Reflect<T>(), cancellationToken);

    /// <summary>Treats a step as completed, without an output.</summary>
    public Task<Saga> SkipStepAsync(
        string id,
        string step,
        string reason,
        CancellationToken cancellationToken = default
    ) => ActAsync(id, OnStep("skip", step, reason, output: null), cancellationToken);

    /// <summary>Treats a step as undone, after you have undone it yourself. The history keeps the reason.</summary>
    public Task<Saga> MarkUndoneAsync(
        string id,
        string step,
        string reason,
        CancellationToken cancellationToken = default
    ) => ActAsync(id, OnStep("mark-undone", step, reason, output: null), cancellationToken);

    /// <summary>Ends a saga as it is, after you have taken care of the rest. The history keeps the reason.</summary>
    public Task<Saga> CloseAsync(string id, string reason, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(reason);
        return ActAsync(id, new("close", Reason: reason), cancellationToken);
    }

    internal static byte[] ToJson<T>(T value, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        return ValueJson.Write(value, type);
    }

    internal static string Require(string name, [CallerArgumentExpression(nameof(name))] string? parameter = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(name, parameter);
        return name;
    }

    private static SagaAction OnStep(string action, string step, string reason, byte[]? output)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(reason);
        return new(action, Require(step), reason, output);
    }

    private Task<Saga> BeginAsync(string definition, string id, byte[] input, CancellationToken cancellationToken)
    {
        RunningDelegate.Current?.RefuseSagaChange(_client);
        return _backend.StartAsync(Require(definition), Require(id), input, cancellationToken);
    }

    private Task<Saga> ActAsync(string id, SagaAction action, CancellationToken cancellationToken)
    {
        RunningDelegate.Current?.RefuseSagaChange(_client);
        return _backend.ActAsync(Require(id), action, cancellationToken);
    }
}
