using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Keyspaces;
using GrainDb.Engine.Jobs.Splits;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Routing;

/// <summary>
/// Takes requests to the leaders of ranges. All kinds pass one loop of attempts, and <see cref="Retries"/> decides what
/// follows a failure. Each attempt finds its route anew, because the catalog and the leader may have changed.
/// </summary>
internal sealed partial class RangeRouter(
    ICatalog catalog,
    LeaderRoutes routes,
    INodes nodes,
    TimeProvider time,
    ILogger<RangeRouter> logger
) : IRangeCloser, IRangeProbe
{
    private static readonly Backoff Pauses = new(TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(250));

    /// <summary>
    /// A retry wants a newer view, and does not depend on it: the range may be led again while the catalog is not.
    /// </summary>
    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromMilliseconds(200);

    /// <summary>Most requests that fail for a moment only wait for an election. They cost no reports.</summary>
    private static readonly TimeSpan ExplainAfter = TimeSpan.FromMilliseconds(400);

    /// <summary>The last bound of a write of the catalog. Its caller usually cancels it sooner.</summary>
    private static readonly TimeSpan CatalogWriteTimeout = TimeSpan.FromMinutes(2);

    private readonly RangeWaits _waits = new(time);

    public RequestProfiler Profiler => routes.Profiler;

    /// <summary>The leader of a range, for one attempt. One on this node is called directly.</summary>
    /// <exception cref="GrainDbException">Most of its voters are in unreachable regions.</exception>
    public IKeyRange Leader(RangeId range) => routes.Find(range, catalog.Find(range));

    /// <inheritdoc cref="LeaderRoutes.GuessOther"/>
    public string? GuessOtherLeader(RangeDescriptor range) => routes.GuessOther(range);

    public ValueTask<Failure?> CloseAsync(RangeId range, TimeSpan timeout, CancellationToken cancellationToken) =>
        RunAsync(RequestKind.Read, _ => Leader(range).CloseAsync(), timeout, cancellationToken);

    public ValueTask<RangeDecision> FindLastCommitAsync(
        RangeId range,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => RunAsync(RequestKind.Read, _ => Leader(range).FindLastCommitAsync(), timeout, cancellationToken);

    public ValueTask<ReadResult> ProbeAsync(
        Func<CatalogSnapshot, RangeDescriptor?> find,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        RunAsync(
            RequestKind.Read,
            view =>
                find(view) is { } range
                    ? Leader(range.Id).ReadAsync(new RangeRead(range.Start, Timestamp.Zero, range.Generation))
                    : new(ReadResult.Failed(RangeFailures.Invalid("there is no such range"))),
            timeout,
            cancellationToken
        );

    /// <summary>Runs a read or a step until it succeeds, fails for good, or the time is up.</summary>
    /// <param name="kind">What it may do.</param>
    /// <param name="attempt">Finds its range in the view, and asks it.</param>
    /// <param name="timeout">Of all attempts together.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    /// <param name="needs">
    /// The ranges that the request needs. If one has lost its majority, the failure names the lost replicas. Only
    /// requests that name their ranges give up early if too many wait (<see cref="RangeWaits"/>).
    /// </param>
    public ValueTask<T> RunAsync<T>(
        RequestKind kind,
        Func<CatalogSnapshot, ValueTask<T>> attempt,
        TimeSpan timeout,
        CancellationToken cancellationToken,
        Func<CatalogSnapshot, IEnumerable<RangeDescriptor?>>? needs = null
    )
        where T : IFailable<T>? =>
        RunAsync(new Retries(kind, default), (view, _) => attempt(view), new(time, timeout), needs, cancellationToken);

    /// <summary>Runs a plain write until its outcome is certain, it cannot be repeated, or the time is up.</summary>
    /// <param name="write">How the range recognizes it.</param>
    /// <param name="attempt">Finds its range in the view, and gives the request the id of the attempts.</param>
    /// <param name="budget">Of all attempts together.</param>
    /// <param name="cancellationToken">The caller gave up.</param>
    /// <param name="needs">As for a read.</param>
    /// <param name="spareId">See <see cref="Retries"/>.</param>
    public ValueTask<WriteResult> WriteAsync(
        WriteAttempts write,
        Func<CatalogSnapshot, WriteAttempts, ValueTask<WriteResult>> attempt,
        TimeBudget budget,
        CancellationToken cancellationToken,
        Func<CatalogSnapshot, IEnumerable<RangeDescriptor?>>? needs = null,
        WriteId spareId = default
    ) => RunAsync(new Retries(RequestKind.Write, write, spareId), attempt, budget, needs, cancellationToken);

    /// <summary>Writes rows of the catalog, also before this node has a view of it.</summary>
    public ValueTask<WriteResult> WriteCatalogAsync(
        KeyWrite[] rows,
        WriteId id,
        IdempotencyStamp? idempotency,
        bool mayUseReserve,
        CancellationToken cancellationToken
    ) =>
        RunAsync(
            new Retries(RequestKind.CatalogWrite, new WriteAttempts(id, HasKey: false)),
            (_, sent) =>
                Leader(RangeId.Meta)
                    .WriteAsync(
                        new RangeWrite(rows, catalog.Find(RangeId.Meta)!.Generation)
                        {
                            Idempotency = idempotency,
                            Id = sent.Id,
                            IsRepetition = sent.IsRepetition,
                            MayUseReserve = mayUseReserve,
                        }
                    ),
            new TimeBudget(time, CatalogWriteTimeout),
            needs: null,
            cancellationToken
        );

    private async ValueTask<T> RunAsync<T>(
        Retries retries,
        Func<CatalogSnapshot, WriteAttempts, ValueTask<T>> attempt,
        TimeBudget budget,
        Func<CatalogSnapshot, IEnumerable<RangeDescriptor?>>? needs,
        CancellationToken cancellationToken
    )
        where T : IFailable<T>?
    {
        RangeWaits.Outage? outage = null;
        var isServed = false;
        try
        {
            for (var failed = 1; ; failed++)
            {
                T result;
                var end = AttemptEnd.Failed;
                try
                {
                    if (catalog.Current is null && retries.Kind != RequestKind.CatalogWrite)
                        await FetchViewAsync(budget.Left, cancellationToken);
                    var running = attempt(catalog.Current!, retries.Write);
                    result = running.IsCompleted
                        ? await running
                        : await running.AsTask().WaitAsync(budget.Left, time, cancellationToken);
                }
                catch (Exception exception) when (exception is not OperationCanceledException)
                {
                    result = T.Failed(Translate(exception, retries.Kind, retries.HasEffect, out end));
                    if (end == AttemptEnd.LeaderReplaced && budget.IsOver)
                        end = AttemptEnd.Failed;
                }

                if (result?.Failure is not { } found)
                {
                    isServed = true;
                    return result;
                }

                var failure = budget.IsOver || budget.Elapsed >= ExplainAfter ? Explain(found, needs) : found;
                var next = retries.After(failure, end, result is WriteResult { IsIdUnusable: true }, budget.Elapsed);
                if (
                    next == NextStep.LookUpKeyspace
                    && !await catalog.TryRefreshAsync(budget.Left, time, cancellationToken)
                )
                {
                    retries.ForgetLookUp();
                    failure = NotLookedUp(failure);
                    next = retries.After(failure, end, isIdUnusable: false, budget.Elapsed);
                }

                if (next == NextStep.Return)
                    return ReferenceEquals(failure, found) ? result : T.Failed(failure);

                // A write that may have had an effect goes on, because only its next attempts can tell its outcome.
                if (next == NextStep.PauseAndRefresh && retries.Write.Unanswered is null && needs is not null)
                {
                    outage ??= catalog.Current is { } view ? _waits.Enter(needs(view)) : null;
                    if (outage is not null && !_waits.MayWait(outage, failure.RetryAfter))
                        return T.Failed(retries.GiveUp(TooManyWait(Explain(found, needs))));
                }

                if (next == NextStep.GiveUp || !await TryWaitAsync(next, outage, failed, budget, cancellationToken))
                    return T.Failed(retries.GiveUp(failure));
            }
        }
        finally
        {
            if (outage is not null)
                _waits.Leave(outage, isServed);
        }
    }

    private static Failure TooManyWait(Failure last) =>
        last with
        {
            Detail = $"{last.Detail}; too many requests already wait at this node",
            RetryAfter = last.RetryAfter > RangeWaits.RetryAfter ? last.RetryAfter : RangeWaits.RetryAfter,
        };

    /// <summary>Waits as the next step asks. Returns false if no time is left for an attempt after that.</summary>
    private async ValueTask<bool> TryWaitAsync(
        NextStep next,
        RangeWaits.Outage? outage,
        int failed,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        if (next is not (NextStep.Pause or NextStep.PauseAndRefresh))
            return true;
        var failedAt = time.GetTimestamp();
        do
        {
            if (!await budget.TryPauseAsync(Pauses.After(failed++, nodes.Random.NextDouble()), cancellationToken))
                return false;
        } while (outage is not null && !_waits.MayAttempt(outage, failedAt));

        if (next == NextStep.PauseAndRefresh)
            await catalog.TryRefreshAsync(budget.AtMost(RefreshTimeout), time, cancellationToken);
        return !budget.IsOver;
    }

    /// <summary>Nothing was proposed yet, so running out of time here is no unknown outcome.</summary>
    private async Task FetchViewAsync(TimeSpan left, CancellationToken cancellationToken)
    {
        try
        {
            await catalog.RefreshAsync(cancellationToken).WaitAsync(left, time, cancellationToken);
        }
        catch (Exception exception) when (exception is not (OperationCanceledException or GrainDbException))
        {
            throw new GrainDbException(
                Failure.NotApplied(ErrorCode.Unavailable, $"the catalog cannot be read: {exception.Message}")
            );
        }
    }

    private Failure NotLookedUp(Failure missing) =>
        catalog.CutOffFailure
        ?? Failure.NotApplied(
            ErrorCode.Unavailable,
            $"{missing.Detail} in this node's view, which may be outdated, and the catalog does not respond"
        );

    private Failure Explain(Failure failure, Func<CatalogSnapshot, IEnumerable<RangeDescriptor?>>? needs) =>
        failure.Code is ErrorCode.Unavailable or ErrorCode.RangeMoved or ErrorCode.OutcomeUnknown
        && catalog.Current is { } snapshot
        && needs
            ?.Invoke(snapshot)
            .OfType<RangeDescriptor>()
            .Select(range => routes.Finder.FindMissingVoters(range, snapshot))
            .FirstOrDefault(found => found is not null)
            is { } loss
            ? failure with
            {
                Detail = $"{failure.Detail}; {loss}",
            }
            : failure;

    /// <summary>The failure of an attempt that ended in an exception.</summary>
    private Failure Translate(Exception exception, RequestKind kind, bool hasEffect, out AttemptEnd end)
    {
        end =
            exception is LeaderReplacedException ? AttemptEnd.LeaderReplaced
            : exception is NoNodeException || nodes.FindsNoNode(exception) ? AttemptEnd.NoNode
            : AttemptEnd.Failed;
        var silent = kind == RequestKind.CatalogWrite ? "the catalog" : "the leader";
        var unanswered = hasEffect
            ? Failure.Unknown(
                ErrorCode.OutcomeUnknown,
                $"{silent} did not respond in time; the write may have happened"
            )
            : Failure.NotApplied(ErrorCode.Unavailable, $"{silent} did not respond in time");
        if (routes.ToFailure(exception, unanswered) is { } failure)
            return failure;
        Unexpected(logger, exception);
        if (routes.IsLeaving)
        {
            end = AttemptEnd.NodeStopping;
            return unanswered with { Detail = "this node is stopping" };
        }

        return hasEffect
            ? Failure.Unknown(ErrorCode.Internal, "an unexpected error; the write may have happened")
            : Failure.NotApplied(ErrorCode.Internal, "an unexpected error");
    }

    [LoggerMessage(1314, LogLevel.Error, "a request to a range failed unexpectedly. Report it")]
    private static partial void Unexpected(ILogger logger, Exception exception);
}
