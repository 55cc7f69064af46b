using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// The catalog for requests of users, who would see a 503 whenever its leader changes, as in every rolling restart.
/// What certainly did not happen because it has no leader is tried again, as <c>RangeRouter</c> does for
/// keys, until the caller's time or <see cref="RetryTimeout"/> is over. The node's own loops use
/// <see cref="ICatalog"/>: they come again anyway.
/// </summary>
internal sealed class MetaRequests(ICatalog catalog, TimeProvider time)
{
    /// <summary>
    /// Most time of one step, however late the caller's deadline is. An election takes a second or two.
    /// </summary>
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Writes without an answer after which an update is given up.</summary>
    internal const int MaxUnanswered = 5;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <inheritdoc cref="ICatalog.RefreshAsync"/>
    public Task<CatalogSnapshot> RefreshAsync(CancellationToken cancellationToken) =>
        RunAsync(() => catalog.RefreshAsync(cancellationToken), cancellationToken, isRead: true);

    /// <summary>The same, but in a region that is cut off from the catalog it returns the last known view.</summary>
    public async Task<CatalogSnapshot> RefreshUnlessCutOffAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await RefreshAsync(cancellationToken);
        }
        catch (GrainDbException exception)
            when (exception.Failure.Code == ErrorCode.RegionUnreachable && catalog.Current is { } last)
        {
            return last;
        }
    }

    /// <summary>Refreshes the view, and returns whether the catalog has answered in time.</summary>
    public Task<bool> TryRefreshAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        CatalogCalls.TryAsync(RefreshAsync, timeout, time, cancellationToken);

    /// <summary>
    /// Finds an active keyspace. This node's view may be older than the keyspace: then the catalog tells.
    /// </summary>
    /// <returns>Null if there is none.</returns>
    /// <exception cref="GrainDbException">The catalog did not answer in time.</exception>
    public async ValueTask<KeyspaceMap?> FindKeyspaceAsync(
        string name,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (catalog.Current?.FindActive(name) is { } known)
            return known;
        var isNew = await TryRefreshAsync(timeout, cancellationToken);
        return catalog.Current?.FindActive(name) is { } map ? map
            : isNew ? null
            : throw new GrainDbException(
                catalog.CutOffFailure
                    ?? Failure.NotApplied(
                        ErrorCode.Unavailable,
                        $"this node does not know keyspace '{name}' and cannot look it up, "
                            + "because the catalog does not respond"
                    )
            );
    }

    /// <summary>
    /// Decides from a fresh view and writes, until a write succeeds or the decision has no rows. It goes on after a
    /// write without an answer, so a decision must recognize its own earlier write in the view. That write cannot take
    /// effect later, because it is conditional on a view that the next write or another change has replaced.
    /// </summary>
    /// <exception cref="GrainDbException">
    /// The decision refuses, or the catalog fails. After a write without an answer the outcome is always unknown.
    /// </exception>
    public Task<T> UpdateAsync<T>(Func<CatalogSnapshot, MetaUpdate<T>> decide, CancellationToken cancellationToken) =>
        UpdateAsync(decide, idempotency: null, static _ => default!, cancellationToken);

    /// <summary>The same for a decision without an answer of its own.</summary>
    /// <returns>False if the last decision had no rows.</returns>
    public Task<bool> UpdateAsync(
        Func<CatalogSnapshot, IEnumerable<MetaChange>> decide,
        CancellationToken cancellationToken
    ) =>
        UpdateAsync<bool>(
            snapshot => decide(snapshot).ToList() is [_, ..] rows ? new(true, rows) : new(false),
            cancellationToken
        );

    /// <summary>The same for a request that its caller may repeat.</summary>
    /// <param name="decide">Gets each view.</param>
    /// <param name="idempotency">Stored with the rows; null for none.</param>
    /// <param name="repeated">Gets the stored answer if the idempotency key has taken effect before.</param>
    /// <param name="cancellationToken">The caller gives up. A write may still take effect.</param>
    public async Task<T> UpdateAsync<T>(
        Func<CatalogSnapshot, MetaUpdate<T>> decide,
        IdempotencyStamp? idempotency,
        Func<ReadOnlyMemory<byte>, T> repeated,
        CancellationToken cancellationToken
    )
    {
        var (doubt, unanswered) = (default(Failure), 0);
        while (true)
        {
            try
            {
                var snapshot = await RefreshAsync(cancellationToken);
                var update = decide(snapshot);
                if (update.Rows is not { } rows)
                    return update.Answer;
                var row = update.Catalog ?? snapshot.Catalog;
                var change = await TryChangeAsync(snapshot, row, [.. rows], idempotency, cancellationToken);
                if (change.Repeated is { } stored)
                    return repeated(stored);
                if (change.IsDone)
                    return update.Answer;
            }
            catch (GrainDbException exception)
                when (exception.Failure.Outcome == Outcome.Unknown
                    && unanswered < MaxUnanswered
                    && !cancellationToken.IsCancellationRequested
                )
            {
                (doubt, unanswered) = (exception.Failure, unanswered + 1);
            }
            catch (GrainDbException exception)
                when (exception.Failure.Outcome == Outcome.NotApplied && doubt is not null)
            {
                throw new GrainDbException(doubt);
            }
        }
    }

    /// <inheritdoc cref="ICatalog.TryChangeAsync"/>
    public async Task<bool> TryChangeAsync(
        CatalogSnapshot based,
        CatalogRow row,
        IEnumerable<MetaChange> changes,
        CancellationToken cancellationToken
    ) => (await TryChangeAsync(based, row, changes, idempotency: null, cancellationToken)).IsDone;

    /// <inheritdoc cref="ICatalog.TryChangeAsync"/>
    public Task<MetaChangeResult> TryChangeAsync(
        CatalogSnapshot based,
        CatalogRow row,
        IEnumerable<MetaChange> changes,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    ) => RunAsync(() => catalog.TryChangeAsync(based, row, changes, idempotency, cancellationToken), cancellationToken);

    /// <inheritdoc cref="ICatalog.FindRepeatedAsync"/>
    public Task<ReadOnlyMemory<byte>?> FindRepeatedAsync(
        IdempotencyStamp idempotency,
        CancellationToken cancellationToken
    ) => RunAsync(() => catalog.FindRepeatedAsync(idempotency, cancellationToken), cancellationToken);

    /// <summary>
    /// The same for a step of several reads and conditional writes, which can be run again from its beginning.
    /// </summary>
    public Task RepeatAsync(Func<Task> step, CancellationToken cancellationToken) =>
        RunAsync(
            async () =>
            {
                await step();
                return true;
            },
            cancellationToken
        );

    private async Task<T> RunAsync<T>(Func<Task<T>> attempt, CancellationToken cancellationToken, bool isRead = false)
    {
        var budget = new TimeBudget(time, RetryTimeout);
        GrainDbException? failed = null;
        while (true)
        {
            try
            {
                return await attempt();
            }
            catch (GrainDbException exception)
                when (exception.Failure is { Outcome: Outcome.NotApplied, Code: ErrorCode.Unavailable })
            {
                failed = catalog.MissingVoters is { } loss
                    ? new(exception.Failure with { Detail = $"{exception.Failure.Detail}; {loss}" })
                    : exception;
            }
            catch (OperationCanceledException) when (isRead && failed is not null)
            {
                throw failed;
            }

            await Task.Delay(Pause, time, cancellationToken).Quietly();
            if (cancellationToken.IsCancellationRequested || budget.IsOver)
                throw failed; // why, rather than that the time is over
        }
    }
}
