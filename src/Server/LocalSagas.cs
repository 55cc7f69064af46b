using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Client.Core.Values;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Server;

#pragma warning disable RS0026 // Overloads with optional parameters: their required parameters tell them apart.

/// <summary>
/// Business processes that the database runs to their end, whichever node dies. All methods throw a
/// <see cref="GrainDbException"/> when the database refuses the request, or does not answer in time. After an unknown
/// outcome you can repeat a definition, start, signal or cancellation. Read the saga before you repeat anything else.
/// </summary>
public sealed class LocalSagas
{
    /// <summary>As the HTTP API names a caller who gives no name.</summary>
    private const string Actor = "unnamed";

    private static readonly TimeSpan MaxAge = TimeSpan.FromDays(3650);

    /// <summary>The length of one wait. A longer one is made of several.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(60);

    private readonly NodeAccess _node;

    internal LocalSagas(NodeAccess node) => _node = node;

    /// <summary>
    /// Stores a version of a definition. Storing the same again changes nothing, so a program can do that at every
    /// start.
    /// </summary>
    /// <param name="definition">Its name.</param>
    /// <param name="version">Its version, from 1.</param>
    /// <param name="json">The definition with its steps, as the HTTP API takes it.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task DefineAsync(
        string definition,
        int version,
        [StringSyntax(StringSyntaxAttribute.Json)] string json,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(definition);
        ArgumentNullException.ThrowIfNull(json);
        var bytes = Encoding.UTF8.GetBytes(json);
        return AskAsync(
            sagas => sagas.PutDefinitionAsync(definition, version, bytes, null, _node.Timeout, cancellationToken),
            cancellationToken
        );
    }

    /// <summary>
    /// Starts a saga. Starting it again with the same id, definition and input changes nothing, so a program can do
    /// that after a crash.
    /// </summary>
    /// <typeparam name="T">Type of the input.</typeparam>
    /// <param name="definition">Name of its definition. It gets the newest version.</param>
    /// <param name="id">
    /// Its id: 1 to 128 letters, digits and <c>. _ -</c>. <c>us:NAME</c> is at home in region <c>us</c>.
    /// </param>
    /// <param name="input">Its input.</param>
    /// <param name="type">Describes the type of the input.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The saga, whose start is durable.</returns>
    public Task<LocalSaga> StartAsync<T>(
        string definition,
        string id,
        T input,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => BeginAsync(definition, id, ToJson(input, type), cancellationToken);

    /// <summary>Starts a saga, once for its id. The input becomes JSON as the value of a keyspace does.</summary>
    public Task<LocalSaga> StartAsync<T>(
        string definition,
        string id,
        T input,
        CancellationToken cancellationToken = default
    ) => BeginAsync(definition, id, ToJson(input), cancellationToken);

    /// <summary>Starts a saga whose input is null, once for its id.</summary>
    public Task<LocalSaga> StartAsync(string definition, string id, CancellationToken cancellationToken = default) =>
        BeginAsync(definition, id, [.. "null"u8], cancellationToken);

    /// <summary>Reads a saga.</summary>
    public Task<LocalSaga> GetAsync(string id, CancellationToken cancellationToken = default) =>
        FindAsync(id, TimeSpan.Zero, cancellationToken);

    /// <summary>
    /// Waits until a saga has ended. That can take days, for example when it waits for a signal or a person. A grain
    /// that is not reentrant takes no other call meanwhile.
    /// </summary>
    /// <param name="id">Its id.</param>
    /// <param name="cancellationToken">Ends the waiting, and not the saga.</param>
    /// <returns>The saga: <see cref="LocalSaga.IsCompleted"/>, undone, or closed by a person.</returns>
    public async Task<LocalSaga> WaitAsync(string id, CancellationToken cancellationToken = default)
    {
        LocalSaga saga;
        do saga = await FindAsync(id, LongestWait, cancellationToken);
        while (saga.EndedAt is null);
        return saga;
    }

    /// <summary>Lists sagas in no particular order. One that ends meanwhile can appear twice.</summary>
    /// <param name="filter">Null for all sagas, running and ended.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async IAsyncEnumerable<SagaSummary> ListAsync(
        LocalSagaFilter? filter = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        var query = ToQuery(filter ?? new());
        do
        {
            var page = await AskAsync(
                sagas => sagas.ListAsync(query, _node.Timeout, cancellationToken),
                cancellationToken
            );
            foreach (var saga in page.Items)
                yield return saga;
            query = query with { Cursor = page.Cursor };
        } while (query.Cursor is not null);
    }

    /// <summary>Returns the events of a saga so far, the oldest first.</summary>
    public async IAsyncEnumerable<LocalSagaHistoryEvent> HistoryAsync(
        string id,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        var page = new SagaHistory();
        do
        {
            var from = page.Next;
            page = await AskAsync(
                sagas =>
                    sagas.HistoryAsync(id, from, SagaQuery.MaxLimit, TimeSpan.Zero, _node.Timeout, cancellationToken),
                cancellationToken
            );
            foreach (var row in page.Rows)
                yield return new(row);
        } while (page is { IsComplete: false, Rows.Count: > 0 });
    }

    /// <summary>Sends a signal for which a step may wait. Only the first signal of a name counts.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="id">The saga's id.</param>
    /// <param name="name">The signal's name.</param>
    /// <param name="value">A value for later steps.</param>
    /// <param name="type">Describes the type of the value.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task<LocalSaga> SignalAsync<T>(
        string id,
        string name,
        T value,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => ActAsync(id, Signal(name, ToJson(value, type)), cancellationToken);

    /// <summary>Sends a signal. Its value becomes JSON as the value of a keyspace does.</summary>
    public Task<LocalSaga> SignalAsync<T>(
        string id,
        string name,
        T value,
        CancellationToken cancellationToken = default
    ) => ActAsync(id, Signal(name, ToJson(value)), cancellationToken);

    /// <summary>Sends a signal without a value.</summary>
    public Task<LocalSaga> SignalAsync(string id, string name, CancellationToken cancellationToken = default) =>
        ActAsync(id, Signal(name, []), cancellationToken);

    /// <summary>
    /// Lets the saga undo all its steps. After its point of no return that is refused with
    /// <see cref="ErrorCode.SagaPastPivot"/>.
    /// </summary>
    public Task<LocalSaga> CancelAsync(string id, CancellationToken cancellationToken = default) =>
        ActAsync(id, new(SagaCommandKind.Cancel, null, Actor, "", default), cancellationToken);

    /// <summary>Lets the saga begin no new calls. Those under way continue.</summary>
    public Task<LocalSaga> PauseAsync(string id, CancellationToken cancellationToken = default) =>
        ActAsync(id, new(SagaCommandKind.Pause, null, Actor, "", default), cancellationToken);

    /// <summary>Continues a paused saga.</summary>
    public Task<LocalSaga> ResumeAsync(string id, CancellationToken cancellationToken = default) =>
        ActAsync(id, new(SagaCommandKind.Resume, null, Actor, "", default), cancellationToken);

    /// <summary>Tries a step or its compensation again, with all its attempts. The history keeps the reason.</summary>
    public Task<LocalSaga> RetryStepAsync(
        string id,
        string step,
        string reason,
        CancellationToken cancellationToken = default
    ) => ActAsync(id, OfStep(SagaCommandKind.Retry, step, reason, []), cancellationToken);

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
    public Task<LocalSaga> SkipStepAsync<T>(
        string id,
        string step,
        string reason,
        T output,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => ActAsync(id, OfStep(SagaCommandKind.Skip, step, reason, ToJson(output, type)), cancellationToken);

    /// <summary>Treats a step as completed. Its output becomes JSON as the value of a keyspace does.</summary>
    public Task<LocalSaga> SkipStepAsync<T>(
        string id,
        string step,
        string reason,
        T output,
        CancellationToken cancellationToken = default
    ) => ActAsync(id, OfStep(SagaCommandKind.Skip, step, reason, ToJson(output)), cancellationToken);

    /// <summary>Treats a step as completed, without an output.</summary>
    public Task<LocalSaga> SkipStepAsync(
        string id,
        string step,
        string reason,
        CancellationToken cancellationToken = default
    ) => ActAsync(id, OfStep(SagaCommandKind.Skip, step, reason, []), cancellationToken);

    /// <summary>Treats a step as undone, after you have undone it yourself. The history keeps the reason.</summary>
    public Task<LocalSaga> MarkUndoneAsync(
        string id,
        string step,
        string reason,
        CancellationToken cancellationToken = default
    ) => ActAsync(id, OfStep(SagaCommandKind.MarkUndone, step, reason, []), cancellationToken);

    /// <summary>Ends a saga as it is, after you have taken care of the rest. The history keeps the reason.</summary>
    public Task<LocalSaga> CloseAsync(string id, string reason, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(reason);
        return ActAsync(id, new(SagaCommandKind.Close, null, Actor, reason, default), cancellationToken);
    }

    private static byte[] ToJson<T>(T value) => ToJson(value, ValueJson.Reflect<T>());

    private static byte[] ToJson<T>(T value, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        return ValueJson.Write(value, type);
    }

    private static SagaCommand Signal(string name, byte[] value)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return new(SagaCommandKind.Signal, name, Actor, "", value);
    }

    private static SagaCommand OfStep(SagaCommandKind kind, string step, string reason, byte[] output)
    {
        ArgumentException.ThrowIfNullOrEmpty(step);
        ArgumentException.ThrowIfNullOrWhiteSpace(reason);
        return new(kind, step, Actor, reason, output);
    }

    private SagaQuery ToQuery(LocalSagaFilter filter) =>
        filter.OlderThan < TimeSpan.Zero || filter.OlderThan > MaxAge
            ? throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.InvalidRequest,
                    $"OlderThan is {filter.OlderThan}; it must be from zero to {MaxAge.TotalDays} days"
                )
            )
            : new()
            {
                Statuses = SagaQuery.ParseStatuses(filter.Status),
                Definition = filter.Definition,
                Step = filter.Step,
                Region = filter.Region,
                StartedBefore = _node.Time.GetUtcNow() - filter.OlderThan,
            };

    private Task<LocalSaga> BeginAsync(string definition, string id, byte[] input, CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(definition);
        var start = new SagaStart(id, definition, Version: null, input);
        return AskAboutAsync(id, sagas => sagas.StartAsync(start, _node.Timeout, cancellationToken), cancellationToken);
    }

    private Task<LocalSaga> FindAsync(string id, TimeSpan wait, CancellationToken cancellationToken) =>
        AskAboutAsync(id, sagas => sagas.FindAsync(id, wait, _node.Timeout, cancellationToken), cancellationToken);

    private Task<LocalSaga> ActAsync(string id, SagaCommand command, CancellationToken cancellationToken) =>
        AskAboutAsync(
            id,
            sagas => sagas.ActAsync(id, command, idempotency: null, _node.Timeout, cancellationToken),
            cancellationToken
        );

    private async Task<LocalSaga> AskAboutAsync(
        string id,
        Func<ISagaStore, Task<SagaAnswer>> ask,
        CancellationToken cancellationToken
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        var answer = await AskAsync(ask, cancellationToken);
        return new(answer.Saga!) { Warning = answer.Warning };
    }

    private async Task<T> AskAsync<T>(Func<ISagaStore, Task<T>> ask, CancellationToken cancellationToken)
        where T : IFailable<T> =>
        NodeAccess.Require(await _node.RunAsync(async () => await ask(_node.Sagas), cancellationToken));
}
