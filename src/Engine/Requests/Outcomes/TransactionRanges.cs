using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>
/// The ranges as this node reaches them: routes by its view of the catalog, and tries again as every request does
/// (<see cref="RangeRouter"/>).
/// </summary>
internal sealed class TransactionRanges(
    ICatalog catalog,
    MetaRequests requests,
    INodes nodes,
    ILeaderHost host,
    RangeRouter router,
    FailoverFence fence
) : ITransactionRanges
{
    public async ValueTask<IKeyspaceRoutes?> FindKeyspaceAsync(
        string keyspace,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (catalog.Current?.FindActive(keyspace) is { } known)
            return known;
        await nodes.LeaveSocketThreadAsync();
        return await requests.FindKeyspaceAsync(keyspace, timeout, cancellationToken);
    }

    /// <summary>
    /// The API leaves the get of a transaction in the thread that serves its socket. It stays there only if a leader on
    /// this node answers from memory. After an uncertain version it leaves too, because all earlier reads must then be
    /// checked again.
    /// </summary>
    public async ValueTask<ReadResult> ReadAsync(
        string keyspace,
        RangeRead request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (TryRead(keyspace, request) is { } atOnce)
            return atOnce;
        await nodes.LeaveSocketThreadAsync();
        return await RunAsync(
            snapshot => snapshot.FindActive(keyspace)?.Find(request.Key.Span),
            range => router.Leader(range.Id).ReadAsync(request with { Generation = range.Generation }),
            RequestKind.Read,
            timeout,
            cancellationToken,
            request.Reader?.Transaction ?? default
        );
    }

    private ReadResult? TryRead(string keyspace, RangeRead request)
    {
        var timing = router.Profiler.Begin(RangeRole.Leader, nameof(IKeyRange.ReadAsync));
        if (
            catalog.Current is not { } view
            || fence.CheckTransaction(view, request.Reader?.Transaction ?? default) is not null
            || view.FindActive(keyspace)?.Find(request.Key.Span) is not { } range
            || host.FindLeader(range.Id)?.TryRead(request with { Generation = range.Generation }) is not { } result
            || !result.UncertainAt.IsZero
        )
            return null;
        timing.End();
        return result;
    }

    public ValueTask<ScanResult> ScanAsync(
        string keyspace,
        RangeScan request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        RunAsync(
            snapshot =>
                snapshot.FindActive(keyspace) is { } map
                    ? map.Ranges[request.Reverse ? map.LastIndexBelow(request.End) : map.IndexOf(request.Start)]
                    : null,
            range => ScanAsync(range, request),
            RequestKind.Read,
            timeout,
            cancellationToken,
            request.Reader?.Transaction ?? default
        );

    public async ValueTask<Failure?> RefreshAsync(
        RangeId range,
        RangeRefresh request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        await RunAsync(
            snapshot => snapshot.FindRange(range),
            found => router.Leader(range).RefreshAsync(request with { Generation = found.Generation }),
            RequestKind.Read,
            timeout,
            cancellationToken,
            ifMissing: snapshot => RefusalOfMissing(snapshot, range, request.After)
        );

    public ValueTask<RangeCommitResult> CommitAsync(RangeId range, RangeCommit request, TimeSpan timeout) =>
        RunAsync(
            snapshot => snapshot.FindRange(range),
            found =>
                router
                    .Leader(range)
                    .CommitAsync(AdaptWork(found, request.Work) is { } work ? request with { Work = work } : request),
            RequestKind.Step,
            timeout,
            CancellationToken.None,
            request.Work.Transaction,
            isShared: request.Others.Length > 0,
            snapshot => RangeCommitResult.Failed(RefusalOfMissing(snapshot, range, request.Work.Transaction.Began))
        );

    public ValueTask<PrepareResult> PrepareAsync(RangeId range, RangePrepare request, TimeSpan timeout) =>
        RunAsync(
            snapshot => snapshot.FindRange(range),
            found =>
                router
                    .Leader(range)
                    .PrepareAsync(AdaptWork(found, request.Work) is { } work ? request with { Work = work } : request),
            RequestKind.Step,
            timeout,
            CancellationToken.None,
            request.Work.Transaction,
            isShared: true,
            snapshot => PrepareResult.Failed(RefusalOfMissing(snapshot, range, request.Work.Transaction.Began))
        );

    /// <summary>Returns the work as a range must get it; null if it needs no change, as nearly always.</summary>
    private TransactionWork? AdaptWork(RangeDescriptor range, TransactionWork work)
    {
        var stamp = catalog.GuardRepetition(work.Idempotency, range.Keyspace);
        return work.Generation == range.Generation && ReferenceEquals(stamp, work.Idempotency)
            ? null
            : work with
            {
                Generation = range.Generation,
                Idempotency = stamp,
            };
    }

    public async ValueTask<RangeDecision> DecideAsync(RangeId range, RangeDecide request, TimeSpan timeout)
    {
        var decision = await RunAsync(
            snapshot => snapshot.FindSuccessor(range),
            successor => router.Leader(successor.Id).DecideAsync(request),
            RequestKind.Step,
            timeout,
            CancellationToken.None,
            isShared: true,
            ifMissing: snapshot =>
                IsMerged(snapshot, range, request.Transaction.Began) && !MayBeForgotten(snapshot, request.Transaction)
                    ? new RangeDecision { Outcome = Timestamp.Zero }
                    : RangeDecision.Failed(NoRange)
        );
        return decision.Failure is not null && request.IsPrepared && IsGone(range)
            ? new RangeDecision { Outcome = Timestamp.Zero }
            : decision;
    }

    /// <summary>
    /// Sends decisions to a range. One that is gone for good has nothing left to decide.
    /// </summary>
    public async ValueTask<Failure?> ResolveAsync(RangeId range, Resolution[] resolutions, TimeSpan timeout)
    {
        var failure = await RunAsync(
            snapshot => snapshot.FindSuccessor(range),
            successor => router.Leader(successor.Id).ResolveAsync(resolutions),
            RequestKind.Step,
            timeout,
            CancellationToken.None,
            isShared: true
        );
        return failure is not null && IsGone(range) ? null : failure;
    }

    /// <summary>
    /// Whether a range was there, and is gone for good, with its keyspace or empty: numbers are not used twice.
    /// </summary>
    private bool IsGone(RangeId range) =>
        catalog.Current is { } snapshot
        && range.Value < snapshot.Catalog.NextRangeId
        && snapshot.FindSuccessor(range) is null;

    /// <summary>
    /// Whether an empty range may have committed a transaction, forgotten that, and gone since.
    /// </summary>
    public static bool MayBeForgotten(CatalogSnapshot snapshot, TransactionId transaction) =>
        snapshot.LastSeal > TransactionDeadline.RememberedUntil(transaction);

    /// <summary>
    /// Whether a range is gone, and remembered no commit of a transaction that began at some time. So it is with an
    /// empty range. For the ranges of deleted keyspaces, the catalog tells.
    /// </summary>
    private static bool IsMerged(CatalogSnapshot snapshot, RangeId range, Timestamp began) =>
        !snapshot.LastSeal.IsZero
        && snapshot.IsDeleted(range)
        && snapshot.FindSuccessor(range) is null
        && !snapshot.DeletedCommits.MayInclude(began, static _ => true);

    /// <summary>The refusal of work for a range that is missing. After a merge, it is that of a split.</summary>
    private static Failure RefusalOfMissing(CatalogSnapshot snapshot, RangeId range, Timestamp began) =>
        IsMerged(snapshot, range, began)
            ? TransactionConflicts.Refuse(
                ConflictReason.Split,
                $"range {range} was empty, and has gone while the transaction was working; try again",
                []
            )
            : NoRange;

    private async ValueTask<ScanResult> ScanAsync(RangeDescriptor range, RangeScan request)
    {
        var page = await router.Leader(range.Id).ScanAsync(request with { Generation = range.Generation });
        if (page.Failure is not null || !page.UncertainAt.IsZero || page.ResumeKey is not null)
            return page;
        var border = request.Reverse ? range.Start : range.End;
        var isMore = request.Reverse
            ? border is { Length: > 0 } && border.AsSpan().SequenceCompareTo(request.Start) > 0
            : border is not null && (request.End is null || border.AsSpan().SequenceCompareTo(request.End) < 0);
        return isMore ? page with { ResumeKey = border } : page;
    }

    private ValueTask<T> RunAsync<T>(
        Func<CatalogSnapshot, RangeDescriptor?> route,
        Func<RangeDescriptor, ValueTask<T>> ask,
        RequestKind kind,
        TimeSpan timeout,
        CancellationToken cancellationToken,
        TransactionId transaction = default,
        bool isShared = false,
        Func<CatalogSnapshot, T>? ifMissing = null
    )
        where T : IFailable<T>? =>
        timeout <= TimeSpan.Zero
            ? new(T.Failed(Failure.NotApplied(ErrorCode.Unavailable, "no time is left")))
            : router.RunAsync(
                kind,
                snapshot =>
                    fence.CheckTransaction(snapshot, transaction) is { } outdated ? new(T.Failed(outdated))
                    : route(snapshot) is not { } range
                        ? new(ifMissing is null ? T.Failed(NoRange) : ifMissing(snapshot))
                    : isShared && fence.CheckSharing(snapshot, range) is { } unsure ? new(T.Failed(unsure))
                    : ask(range),
                timeout,
                cancellationToken,
                snapshot => [route(snapshot)]
            );

    private static Failure NoRange =>
        Failure.NotApplied(ErrorCode.RangeMoved, "this node does not see the range any more");
}
