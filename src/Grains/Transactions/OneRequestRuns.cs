using GrainDb.Engine.Catalog;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Ranges;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Transactions;

/// <summary>
/// Runs transactions that came whole. One that lies in one range is handed to its leader, which evaluates it against
/// its newest state in one round; any other is coordinated here (<see cref="OneRequestTransaction"/>).
/// </summary>
internal sealed class OneRequestRuns(CoordinatorContext context, CatalogCache meta, RangeCalls calls, TimeProvider time)
{
    private const string Late = "was not answered in time";

    private static readonly Backoff Pauses = new(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(250));

    public async ValueTask<TransactResult> RunAsync(
        TransactRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (OneRequestTransaction.WhyNot(request, context) is { } invalid)
            return TransactResult.Failed(invalid);
        var (fence, writes) = (new WriteFence(meta), request.Writes.Count > 0);
        if (writes && fence.Refusal is { } fenced)
            return TransactResult.Failed(fenced);
        var budget = new TimeBudget(time, timeout);

        // A view that is older than a keyspace would not see in how many ranges the transaction lies.
        foreach (var keyspace in TransactRoute.Keyspaces(request))
        {
            if ((await context.FindKeyspaceAsync(keyspace, budget.Left, cancellationToken)).Failure is { } missing)
                return TransactResult.Failed(missing);
        }

        if (request.Idempotency is not null)
            request = request with { StoresDetails = true };
        var result =
            meta.Current is { } snapshot && TransactRoute.Find(snapshot, request) is not null
                ? await RunInOneRangeAsync(request, budget.Left, cancellationToken)
                : null;
        result ??= await new OneRequestTransaction(context, request).RunAsync(budget.Left, cancellationToken);
        if (writes && result.Committed)
            result = fence.Confirm(result);
        TransactionInstruments.Answered(budget.Elapsed, result.Failure);
        return result;
    }

    /// <summary>
    /// The same attempt is made again after one without an answer: the range knows it by its id. What it refuses then
    /// says nothing of the one that may still be on its way; so the range is told of an abort first, and what it says
    /// after that holds for both.
    /// </summary>
    /// <returns>Null: it lies in one range no more.</returns>
    private async Task<TransactResult?> RunInOneRangeAsync(
        TransactRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        var id = context.NewId(context.Clock.Now(), request.Owner);
        RangeId? uncertain = null;
        TransactResult? refused = null;
        for (var failed = 1; ; failed++)
        {
            (KeyspaceMap Map, RangeDescriptor Range)? route = null;
            var result = await calls.RunAsync(
                snapshot =>
                    (route = TransactRoute.Find(snapshot, request)) is var (map, range)
                        ? calls
                            .Leader(range.Id)
                            .TransactAsync(
                                new RangeTransact(
                                    TransactRoute.ToRange(request, map),
                                    id,
                                    TransactionDeadline.Of(id),
                                    range.Generation
                                )
                            )
                        : new(new TransactResult()),
                isWrite: request.Writes.Count > 0,
                waitsForLeader: true,
                budget.Left,
                cancellationToken,
                _ => [route?.Range]
            );
            if (result.Failure is { Outcome: Outcome.Applied })
                return result;
            if (route is null && result.Failure is null && uncertain is null)
                return null;
            if (route is null && uncertain is { } divided)
            {
                // Its range was split, and the attempt that is still on its way can only have reached the old one.
                var decide = new RangeDecide(id, TransactionDeadline.Of(id), Aborts: true, IsPrepared: false);
                if (
                    await context.Ranges.DecideAsync(divided, decide, budget.Left) is
                    { Failure: null, Outcome: { } outcome }
                )
                    return outcome.IsZero
                        ? null
                        : Answered(
                            request,
                            new TransactResult
                            {
                                Committed = true,
                                CommitTimestamp = outcome,
                                Transaction = id,
                            }
                        );
            }

            var isAnswered = route is not null && result.Failure is null;
            if (isAnswered && (result.Committed || uncertain is null))
                return Answered(request, result);

            // A check that does not hold is a refusal like others: it may have held for the attempt that is still on
            // its way.
            var failure = isAnswered ? null : ToUser(result.Failure ?? RangesChanged, route?.Map.Keyspace);
            if (failure is not null && failure.Outcome != Outcome.NotApplied)
                uncertain = route?.Range.Id ?? uncertain;
            else if (uncertain is null && failure!.Code == ErrorCode.TransactionExpired)
                // The range's timestamps are far ahead, as after all clocks were: this node's soon follow, and nothing
                // was applied.
                id = context.NewId(context.Clock.Now(), request.Owner);
            else if (uncertain is null && !IsWorthAnother(failure!))
                return TransactResult.Failed(failure!);
            else if (uncertain is { } cutOff && context.UnreachableRegionOf(cutOff) is { } region)
                return GiveUp(id, cutOff, $"may be committed, and no node of region {region} answers");
            else if (uncertain is { } range && (failure is null || !IsWorthAnother(failure)))
            {
                if (failure?.Code == ErrorCode.TransactionExpired)
                {
                    // Nobody aborted it, and it is not over by this node's clock. So the range's timestamps are far
                    // ahead, and it may have forgotten the commit.
                    if (refused is null && context.Clock.Now() <= TransactionDeadline.Of(id))
                        return TransactResult.Failed(UnknownOf(id, Late));
                    return refused ?? TransactResult.Failed(failure);
                }

                refused ??= failure is null ? Answered(request, result) : TransactResult.Failed(failure);
                await ((Task)AbortAsync(id, route?.Range.Id ?? range))
                    .WaitAsync(budget.Left, time, cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            if (!await budget.TryPauseAsync(Pauses.After(failed, context.Jitter()), cancellationToken))
                return uncertain is { } open ? GiveUp(id, open, Late) : TransactResult.Failed(failure!);
        }
    }

    /// <summary>
    /// Answers that the outcome is unknown. The range is told of an abort, so a client that asks for the transaction
    /// need not wait for its deadline.
    /// </summary>
    private TransactResult GiveUp(TransactionId id, RangeId range, string why)
    {
        _ = AbortAsync(id, range);
        return TransactResult.Failed(UnknownOf(id, why));
    }

    private Task<bool> AbortAsync(TransactionId id, RangeId range) =>
        context.Resolutions.ResolveAsync(new Resolution(id, Timestamp.Zero), [range]);

    /// <summary>What the same attempt may not meet in a moment.</summary>
    private static bool IsWorthAnother(Failure failure) =>
        failure.Code is ErrorCode.TransactionConflict or ErrorCode.IdempotencyInProgress;

    /// <summary>A range that is asked again tells when it committed, and nearly always what was read.</summary>
    private TransactResult Answered(TransactRequest request, TransactResult result)
    {
        context.Clock.TryReceive(result.CommitTimestamp);
        if (
            !result.Committed
            || (result.Reads.Count == request.Reads.Count && result.Increments.Count == request.Writes.Count)
        )
            return result;
        return request.Reads.Count == 0 && request.Writes.All(write => write.Increment is null)
            ? result with
            {
                Increments = new long?[request.Writes.Count],
            }
            : TransactResult.Failed(Lost(result));
    }

    private static Failure Lost(TransactResult result) =>
        new(
            ErrorCode.OutcomeUnknown,
            Outcome.Applied,
            $"the transaction is committed at {result.CommitTimestamp}; what it read was lost on the way"
        )
        {
            Transaction = result.Transaction,
        };

    private static Failure RangesChanged =>
        Failure.NotApplied(ErrorCode.Unavailable, "the ranges of the keyspace are changing");

    private static Failure ToUser(Failure failure, KeyspaceDescriptor? keyspace) =>
        keyspace is null ? failure : ConflictKeys.ToUser(failure, keyspace);

    private static Failure UnknownOf(TransactionId id, string why) =>
        Failure.Unknown(ErrorCode.OutcomeUnknown, $"transaction {id} {why}; ask for it") with
        {
            Transaction = id,
        };
}
