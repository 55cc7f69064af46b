using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Keyspaces;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Ranges;

/// <summary>
/// Calls the leader of a range, in process where it is local, and tries again inside the deadline where that is safe: a
/// read always, a write when its failure says that nothing was proposed and a newer route or a moment may help. A plain
/// write is also repeated after an attempt without an answer, if the range knows it by its id or its idempotency key.
/// Transactions repeat their steps themselves.
/// </summary>
internal sealed class RangeCalls(CatalogCache meta, LeaderRoutes routes, TimeProvider time, ILogger<RangeCalls> logger)
    : IRangeCloser
{
    private static readonly Backoff Pauses = new(TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(250));

    /// <summary>
    /// How long to keep trying while no live node can be asked. One such failure is normal: the leader's node has just
    /// stopped, and another one soon leads.
    /// </summary>
    private static readonly TimeSpan TimeoutWithoutNode = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// A retry wants a newer map, and does not depend on it: the range may be led again while the catalog is not.
    /// </summary>
    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromMilliseconds(200);

    /// <summary>Most requests that fail for a moment only wait for an election. They cost no reports.</summary>
    private static readonly TimeSpan ExplainAfter = TimeSpan.FromMilliseconds(400);

    /// <summary>The leader of a range, by the way that is best now. Within an attempt.</summary>
    /// <exception cref="GrainDbException">
    /// Nothing can be asked at this moment; another attempt may find somebody.
    /// </exception>
    public IKeyRange Leader(RangeId range) => routes.Find(range, meta.Find(range));

    public ValueTask<Failure?> CloseAsync(RangeId range, TimeSpan timeout, CancellationToken cancellationToken) =>
        RunAsync(_ => Leader(range).CloseAsync(), isWrite: false, waitsForLeader: true, timeout, cancellationToken);

    /// <summary>Runs a plain write until its outcome is certain, it cannot be repeated, or the time is up.</summary>
    /// <param name="attempts">The outcomes of the attempts so far.</param>
    /// <param name="attempt">Finds its route anew each time, and gives the request the id of the attempts.</param>
    /// <param name="budget">Of all attempts together.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    /// <param name="needs">As for <see cref="RunAsync"/>.</param>
    public async ValueTask<WriteResult> WriteAsync(
        WriteAttempts attempts,
        Func<CatalogSnapshot, WriteAttempts, ValueTask<WriteResult>> attempt,
        TimeBudget budget,
        CancellationToken cancellationToken,
        Func<CatalogSnapshot, IEnumerable<RangeDescriptor?>>? needs = null
    )
    {
        for (var failed = 1; ; failed++)
        {
            if (
                attempts.Unanswered is { } unanswered
                && !await budget.TryPauseAsync(Pauses.After(failed, Random.Shared.NextDouble()), cancellationToken)
            )
                return WriteResult.Failed(unanswered);
            var result = await RunAsync(
                snapshot => attempt(snapshot, attempts),
                isWrite: true,
                waitsForLeader: true,
                budget.Left,
                cancellationToken,
                needs
            );
            if (attempts.Settle(result, out attempts) is { } settled)
                return settled;
        }
    }

    /// <summary>Runs one operation until it succeeds, fails for good, or the time is up.</summary>
    /// <param name="attempt">Finds its route anew each time, since the map may have changed.</param>
    /// <param name="isWrite">Whether an attempt that ended without an answer may have had an effect.</param>
    /// <param name="waitsForLeader">Whether a failure that a new leader would mend is worth another attempt.</param>
    /// <param name="timeout">Budget of all attempts together.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    /// <param name="needs">
    /// The ranges that the operation needs. If one has lost its majority, the failure names the lost replicas.
    /// </param>
    public async ValueTask<TResult> RunAsync<TResult>(
        Func<CatalogSnapshot, ValueTask<TResult>> attempt,
        bool isWrite,
        bool waitsForLeader,
        TimeSpan timeout,
        CancellationToken cancellationToken,
        Func<CatalogSnapshot, IEnumerable<RangeDescriptor?>>? needs = null
    )
        where TResult : IFailable<TResult>?
    {
        var budget = new TimeBudget(time, timeout);
        var refreshed = false;
        long? withoutNodeSince = null;
        for (var failed = 1; ; failed++)
        {
            Failure failure;
            var nobody = false;
            try
            {
                var result = await AttemptAsync(attempt, budget.Left, cancellationToken);
                if (result?.Failure is not { } found)
                    return result;
                if (found.Code == ErrorCode.KeyspaceNotFound && !refreshed)
                {
                    // The view may be older than the keyspace: look once, at the cost of one small read of the
                    // catalog.
                    refreshed = await meta.TryRefreshAsync(budget.Left, cancellationToken);
                    if (refreshed)
                        continue;
                    found = meta.CutOffFailure
                        ?? Failure.NotApplied(
                            ErrorCode.Unavailable,
                            $"{found.Detail} in this node's view, which may be outdated, "
                                + "and the catalog does not answer"
                        );
                }

                failure = found;
            }
            catch (LeaderReplacedException) when (!isWrite && !budget.IsOver)
            {
                continue; // the successor is known, so neither a pause nor a newer map is needed
            }
            catch (Exception exception) when (exception is not OperationCanceledException)
            {
                failure = Translate(exception, isWrite);
                if (failure.Code == ErrorCode.Internal && exception is not GrainDbException)
                {
                    ReplicaHostLog.Unexpected(logger, exception);
                    if (routes.IsLeaving)
                        return TResult.Failed(
                            failure with
                            {
                                Code = isWrite ? ErrorCode.OutcomeUnknown : ErrorCode.Unavailable,
                                Detail = "this node is stopping",
                            }
                        );
                }

                nobody = exception is PlacementUnavailableException { IsElsewhere: false };
            }

            if (budget.IsOver || budget.Elapsed >= ExplainAfter)
                failure = Explain(failure, needs);

            // Only what certainly did not happen is tried again, and only while there is time for it. That a node is
            // down is known soon, and a caller who waits for its return helps nobody.
            if (!RequestRules.IsWorthAnother(failure, waitsForLeader))
                return TResult.Failed(failure);
            withoutNodeSince = nobody ? withoutNodeSince ?? time.GetTimestamp() : null;
            if (
                (withoutNodeSince is { } since && time.GetElapsedTime(since) > TimeoutWithoutNode)
                || !await budget.TryPauseAsync(Pauses.After(failed, Random.Shared.NextDouble()), cancellationToken)
            )
                return TResult.Failed(Final(failure));
            await meta.TryRefreshAsync(budget.AtMost(RefreshTimeout), cancellationToken);
            if (budget.IsOver)
                return TResult.Failed(Final(failure));
        }
    }

    private async ValueTask<TResult> AttemptAsync<TResult>(
        Func<CatalogSnapshot, ValueTask<TResult>> attempt,
        TimeSpan left,
        CancellationToken cancellationToken
    )
    {
        if (meta.Current is not { } snapshot)
            snapshot = await FetchAsync(left, cancellationToken);
        var running = attempt(snapshot);
        return running.IsCompletedSuccessfully
            ? running.Result
            : await running.AsTask().WaitAsync(left, time, cancellationToken);
    }

    /// <summary>Nothing was proposed yet, so running out of time here is no unknown outcome.</summary>
    private async Task<CatalogSnapshot> FetchAsync(TimeSpan left, CancellationToken cancellationToken)
    {
        try
        {
            return await meta.RefreshAsync(cancellationToken).WaitAsync(left, time, cancellationToken);
        }
        catch (Exception exception) when (exception is not (OperationCanceledException or GrainDbException))
        {
            throw new GrainDbException(
                Failure.NotApplied(ErrorCode.Unavailable, $"the catalog cannot be read: {exception.Message}")
            );
        }
    }

    private Failure Explain(Failure failure, Func<CatalogSnapshot, IEnumerable<RangeDescriptor?>>? needs) =>
        failure.Code is ErrorCode.Unavailable or ErrorCode.RangeMoved or ErrorCode.OutcomeUnknown
        && meta.Current is { } snapshot
        && needs
            ?.Invoke(snapshot)
            .OfType<RangeDescriptor>()
            .Select(range =>
                routes.Finder.FindMissingVoters(range, isNew: snapshot.FindSplitInto(range.Id) is not null)
            )
            .FirstOrDefault(found => found is not null)
            is { } loss
            ? failure with
            {
                Detail = $"{failure.Detail}; {loss}",
            }
            : failure;

    /// <summary>What an attempt that ended in an exception means.</summary>
    private static Failure Translate(Exception exception, bool isWrite) =>
        (exception as GrainDbException)?.Failure
        ?? GrainCalls.ToFailure(
            exception,
            isWrite
                ? Failure.Unknown(
                    ErrorCode.OutcomeUnknown,
                    "the leader did not answer in time; the write may have happened"
                )
                : Failure.NotApplied(ErrorCode.Unavailable, "the leader did not answer in time")
        )
        ?? (
            isWrite
                ? Failure.Unknown(ErrorCode.Internal, "an unexpected error; the write may have happened")
                : Failure.NotApplied(ErrorCode.Internal, "an unexpected error")
        );

    private static Failure Final(Failure failure) =>
        failure.Code == ErrorCode.RangeMoved
            ? Failure.NotApplied(ErrorCode.Unavailable, failure.Detail) with
            {
                RetryAfter = TimeSpan.FromSeconds(1),
            }
            : failure with
            {
                RetryAfter = failure.RetryAfter ?? TimeSpan.FromSeconds(1),
            };
}
