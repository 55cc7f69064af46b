using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Sagas;

/// <summary>
/// The operations on sagas that a node offers to the API in its process. Any node serves any saga, because a saga's
/// whole state is in its log. Expected failures are results. JSON is UTF-8.
/// </summary>
public interface ISagaStore
{
    /// <summary>
    /// The region for ids that this node draws (<see cref="SagaId.In"/>); null if ids without a region are at home
    /// here, or no sagas are.
    /// </summary>
    string? OwnRegion { get; }

    /// <summary>
    /// Starts a saga, once for its id. Repeated, it returns the same saga (<see cref="SagaAnswer.IsRepeated"/>). With
    /// another definition or input it fails with <see cref="Errors.ErrorCode.IdempotencyMismatch"/>. Returns when the
    /// first row is durable. From then on the saga runs to its end without the caller.
    /// </summary>
    Task<SagaAnswer> StartAsync(SagaStart start, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>
    /// Reads the state of a saga; fails with <see cref="Errors.ErrorCode.SagaNotFound"/> when there is none.
    /// </summary>
    /// <param name="id">The saga.</param>
    /// <param name="wait">How long to wait for the end of the saga; zero returns at once.</param>
    /// <param name="timeout">Limit for everything but the wait.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    Task<SagaAnswer> FindAsync(string id, TimeSpan wait, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>
    /// Carries out a command on a saga. Returns when the command is durable, not when its consequences are complete.
    /// </summary>
    /// <param name="id">The saga.</param>
    /// <param name="command">The command.</param>
    /// <param name="idempotency">Lets a repeated request take effect once; null for none.</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up: the change can still happen.</param>
    Task<SagaAnswer> ActAsync(
        string id,
        SagaCommand command,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Lists sagas, running and ended.</summary>
    Task<SagaPage> ListAsync(SagaQuery query, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>Reads rows of a saga's log, in order.</summary>
    /// <param name="id">The saga.</param>
    /// <param name="from">Sequence number of the first row to return, from 0.</param>
    /// <param name="limit">Most rows, 1 to <see cref="SagaQuery.MaxLimit"/>.</param>
    /// <param name="wait">
    /// How long to wait for a row if there is none yet and the saga has not ended; zero returns at once.
    /// </param>
    /// <param name="timeout">Limit for everything but the wait.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    Task<SagaHistory> HistoryAsync(
        string id,
        int from,
        int limit,
        TimeSpan wait,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Stores a definition, which then never changes. Storing the same one again succeeds. Another one with the same
    /// name and version fails with <see cref="Errors.ErrorCode.SagaDefinitionExists"/>. An invalid one fails with
    /// <see cref="Errors.ErrorCode.InvalidRequest"/>, which lists all errors.
    /// </summary>
    /// <param name="name">Its name.</param>
    /// <param name="version">Its version, at least 1.</param>
    /// <param name="definition">JSON as in docs/sagas.md, without name and version.</param>
    /// <param name="idempotency">Lets a repeated request take effect once; null for none.</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up: the change can still happen.</param>
    Task<SagaDefinitionAnswer> PutDefinitionAsync(
        string name,
        int version,
        ReadOnlyMemory<byte> definition,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Whether storing this JSON would only repeat a definition that exists.</summary>
    bool Repeats(ReadOnlyMemory<byte> requested, StoredSagaDefinition existing);

    /// <summary>
    /// Reads a definition; fails with <see cref="Errors.ErrorCode.SagaDefinitionNotFound"/> when there is none.
    /// </summary>
    Task<SagaDefinitionAnswer> FindDefinitionAsync(
        string name,
        int version,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Lists the definitions by name and version.</summary>
    /// <param name="cursor">The previous page's cursor; null on the first page.</param>
    /// <param name="limit">Most definitions, 1 to <see cref="SagaQuery.MaxLimit"/>.</param>
    /// <param name="timeout">Limit for the whole operation.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    Task<SagaDefinitionPage> ListDefinitionsAsync(
        string? cursor,
        int limit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );
}
