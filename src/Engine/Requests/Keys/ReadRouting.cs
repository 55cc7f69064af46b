using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Records;
using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Keys;

/// <summary>
/// Who serves a read. A linearizable one is the leader's. Any other is asked of the nearest replica first
/// (<see cref="NearestReplicas"/>), voter or reader. A replica that cannot serve it (too stale for what is asked,
/// recovering, broken, silent) leaves it to the leader, unless the read is for replicas only.
/// </summary>
internal sealed class ReadRouting(
    INodes nodes,
    ILeaderHost host,
    ICatalog catalog,
    RangeRouter router,
    Func<RangeId, RangeScan, ValueTask<ScanResult>> scanOwn,
    TimeProvider time
) : IRangeScans
{
    /// <summary>How long to wait for a replica before asking the leader. Unused if no leader can be asked.</summary>
    private static readonly TimeSpan ReplicaTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// A snapshot that the request names itself reads the same wherever it can be read at all, so neither a session nor
    /// a bound on staleness has a say about it.
    /// </summary>
    public static ReadConsistency For(Timestamp asOf, ReadConsistency consistency) =>
        asOf.IsZero || consistency.Level == ReadLevel.Linearizable
            ? consistency
            : new ReadConsistency(ReadLevel.Eventual, MaxStaleness: default, Seen: default, consistency.LocalOnly);

    public ValueTask<ReadResult> ReadAsync(RangeDescriptor range, RangeRead request) =>
        IsForLeader(range, request.Consistency, request.AsOf, request.Reader)
            ? router.Leader(range.Id).ReadAsync(request)
            : RouteAsync(
                range,
                request.Consistency,
                node => nodes.ReadReplicaAsync(node, range.Id, request),
                leader => leader.ReadAsync(request)
            );

    public ValueTask<ScanResult> ScanAsync(RangeDescriptor range, RangeScan request, Timestamp present)
    {
        if (!request.MayReadEarlier && !request.AsOf.IsZero)
            request = request with { Consistency = For(request.AsOf, request.Consistency) };
        var ofLeader = request.AsOf.IsZero ? request with { AsOf = present } : request;
        if (IsForLeader(range, request.Consistency, request.AsOf, request.Reader))
            return router.Leader(range.Id).ScanAsync(ofLeader);

        // A replica whose lane is busy must answer before the leader is asked, or both would do the same long work.
        if (request.Patience > ReplicaTimeout / 2)
            request = request with { Patience = ReplicaTimeout / 2 };
        return RouteAsync(
            range,
            request.Consistency,
            node =>
                node == nodes.Self && IsOfIndex(range, request)
                    ? scanOwn(range.Id, request)
                    : nodes.ScanReplicaAsync(node, range.Id, request),
            leader => leader.ScanAsync(ofLeader)
        );
    }

    /// <summary>
    /// A snapshot of the past is the same on every replica that has it, so it need not be fetched from another region.
    /// </summary>
    private bool IsForLeader(
        RangeDescriptor range,
        ReadConsistency consistency,
        Timestamp asOf,
        TransactionReader? reader
    ) =>
        consistency.Level == ReadLevel.Linearizable
        && (
            asOf.IsZero
            || reader is not null
            || !NearestReplicas.IsNearerThanLeader(catalog.Current!, range, nodes.Self)
        );

    /// <summary>
    /// These reads are so small that a call of this node's own replica grain would cost more than they do.
    /// </summary>
    private static bool IsOfIndex(RangeDescriptor range, RangeScan request) =>
        request.Keys is not null || SystemNames.HasEntries(range.Keyspace);

    private async ValueTask<TResult> RouteAsync<TResult>(
        RangeDescriptor range,
        ReadConsistency consistency,
        Func<string, ValueTask<TResult>> ask,
        Func<IKeyRange, ValueTask<TResult>> askLeader
    )
        where TResult : IFailable<TResult>
    {
        // A leader on this node is no other replica to fall back to.
        var mayAskLeader = !consistency.LocalOnly || host.FindLeader(range.Id) is not null;
        var nearest = NearestReplicas.First(catalog.Current!, range, nodes.Self, nodes.IsUp);
        var (answer, wasSlow) = await AskAsync(range, nearest, ask, mayAskLeader);
        if (answer.Failure is not { } why)
            return answer;
        if (nodes.FindCutOff(range) is not { } home)
            return mayAskLeader ? await askLeader(router.Leader(range.Id)) : TResult.Failed(WithoutLeader(why));

        // No leader can be asked. A third region may still hear it.
        if (
            !consistency.LocalOnly
            && NearestReplicas.Live(range, nodes.IsUp).FirstOrDefault(name => name != nearest) is { } other
            && await AskAsync(range, other, ask, isBounded: true) is { Result: { Failure: null } second }
        )
        {
            return second;
        }

        // Nobody can answer in place of a slow replica, so it gets the rest of the request's time.
        if (mayAskLeader && wasSlow)
        {
            (answer, _) = await AskAsync(range, nearest, ask, isBounded: false);
            if (answer.Failure is not { } last)
                return answer;
            why = last;
        }

        return TResult.Failed(
            why.Code is ErrorCode.SnapshotTooOld or ErrorCode.InvalidRequest
                ? why
                : Failure.NotApplied(
                    ErrorCode.RegionUnreachable,
                    $"no node of region {home} responds, and {why.Detail}"
                )
        );
    }

    private async ValueTask<ReplicaAnswer<TResult>> AskAsync<TResult>(
        RangeDescriptor range,
        string? name,
        Func<string, ValueTask<TResult>> ask,
        bool isBounded
    )
        where TResult : IFailable<TResult>
    {
        if (name is null)
            return new(Unavailable($"no node with a replica of range {range.Id} is up"));
        try
        {
            return new(await WithinAsync(ask(name), isBounded));
        }
        catch (TimeoutException)
        {
            return new(Unavailable($"the replica of range {range.Id} did not respond in time"), WasSlow: true);
        }
        catch (Exception exception) when (exception is not OperationCanceledException)
        {
            // Whatever kept the replica from answering, a read left no trace, and the leader has the last word.
            return new(Unavailable($"the replica of range {range.Id} cannot be reached: {exception.AsDetail()}"));
        }

        static TResult Unavailable(string why) => TResult.Failed(Failure.NotApplied(ErrorCode.Unavailable, why));
    }

    private ValueTask<TResult> WithinAsync<TResult>(ValueTask<TResult> running, bool isBounded) =>
        running.IsCompleted || !isBounded ? running : new(running.AsTask().WaitAsync(ReplicaTimeout, time));

    /// <summary>
    /// A replica that is broken or behind is a reason to ask elsewhere; what is wrong with the request, or with the
    /// route, stays what it is.
    /// </summary>
    private static Failure WithoutLeader(Failure failure) =>
        failure.Code is ErrorCode.RangeMoved or ErrorCode.SnapshotTooOld or ErrorCode.InvalidRequest
            ? failure
            : Failure.NotApplied(ErrorCode.Unavailable, failure.Detail) with
            {
                RetryAfter = failure.RetryAfter,
            };

    private readonly record struct ReplicaAnswer<TResult>(TResult Result, bool WasSlow = false);
}
