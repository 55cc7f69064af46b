using GrainDb.Engine.Replication;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Reads the applied state of a replica without asking its leader. Record timestamps grow along the log. So the state
/// at the largest applied or closed timestamp is a snapshot that later commits never change. If there is an undecided
/// intent below it, the snapshot ends before the intent. The reader refuses what it cannot serve, and the caller then
/// asks the leader.
/// </summary>
/// <param name="acceptor">The replica.</param>
/// <param name="descriptor">Its range.</param>
/// <param name="partitioning">The partitioning of its keyspace.</param>
/// <param name="node">The node's stable name.</param>
/// <param name="region">The node's region.</param>
internal sealed class FollowerReader(
    ReplicaAcceptor acceptor,
    RangeDescriptor descriptor,
    KeyspacePartitioning partitioning,
    string node,
    string region
)
{
    private readonly ServedBy _servedBy = new(
        region,
        descriptor.Id,
        node,
        descriptor.ReaderOn(node) is null ? ReplicaRole.Follower : ReplicaRole.Reader
    );

    /// <summary>
    /// Whether the range was filled from a backup. Imports change the past, so the replica has no snapshot before the
    /// last one sets its GC threshold.
    /// </summary>
    public bool IsImported { get; init; }

    /// <summary>Reads a key.</summary>
    public async ValueTask<ReadResult> ReadAsync(RangeRead request)
    {
        for (FetchedAnswers? fetched = null; ; )
        {
            if (TryRead(request, fetched, out var missing) is { } result)
                return result;
            if (await acceptor.Replica.FetchAsync(fetched ??= new(), [missing!]) is { } unread)
                return ReadResult.Failed(unread);
        }
    }

    private ReadResult? TryRead(RangeRead request, FetchedAnswers? fetched, out LayerQuery? missing)
    {
        missing = null;
        lock (acceptor.Replica.Gate)
        {
            if (
                CheckReadable(
                    request.Generation,
                    request.Key.Span,
                    request.AsOf,
                    request.Consistency,
                    request.Reader,
                    out var at,
                    out var staleness
                ) is
                { } failure
            )
                return ReadResult.Failed(failure);
            if (!descriptor.Contains(request.Key.Span))
                return ReadResult.Failed(
                    Failure.NotApplied(ErrorCode.RangeMoved, $"the key is not in range {descriptor.Id}")
                );
            using (acceptor.Replica.Store.Using(fetched))
                return
                    SnapshotReading.TryGet(acceptor.Replica.Store, request.Key, at, _servedBy, out missing) is { } read
                    ? read with
                    {
                        Staleness = staleness,
                    }
                    : null;
        }
    }

    /// <summary>Reads a page.</summary>
    public async ValueTask<ScanResult> ScanAsync(RangeScan request)
    {
        var page = new ScanPage(request, descriptor, partitioning, acceptor.Replica.Options.Capacity, acceptor.Time);
        var at = request.AsOf;
        if (request.MayReadEarlier && acceptor.Applier.NewestSnapshot < at)
            at = Timestamp.Zero;
        await using var walk = new SlicedWalk(acceptor.Replica, page.SlicesAtOnce);
        while (true)
        {
            await walk.NextTurnAsync();
            TimeSpan? staleness;
            var isMore = false;
            lock (acceptor.Replica.Gate)
            {
                if (
                    CheckReadable(
                        request.Generation,
                        page.Start,
                        at,
                        request.Consistency,
                        request.Reader,
                        out at,
                        out staleness
                    ) is
                    { } failure
                )
                    return ScanResult.Failed(failure);
                page.BeginSlice(walk, at, versions => isMore = page.ReadSlice(versions, at));
            }

            if (await walk.EndAsync() is { } unread)
                return ScanResult.Failed(unread);
            if (!isMore)
            {
                return new ScanResult
                {
                    Items = page.Items,
                    Counted = page.Counted,
                    ResumeKey = page.ResumeKey,
                    Figures = page.Figures,
                    Digest = page.ToDigest(),
                    ReadTimestamp = at,
                    ServedBy = _servedBy,
                    Staleness = staleness,
                };
            }
        }
    }

    /// <summary>
    /// Chooses the timestamp to read, and computes the maximum age of the state. Returns why the replica cannot serve
    /// the request; null if it can.
    /// </summary>
    private Failure? CheckReadable(
        long generation,
        ReadOnlySpan<byte> lowest,
        Timestamp asOf,
        ReadConsistency consistency,
        TransactionReader? reader,
        out Timestamp at,
        out TimeSpan? staleness
    )
    {
        var replica = acceptor.Replica;
        (at, staleness) = (asOf, null);
        if (acceptor.IsPaused)
            return Unavailable("its node has no memory to apply records");
        if (!replica.IsLoaded || !replica.Clock.IsSettled)
            return Unavailable("it is still starting");
        var newest = acceptor.Applier.NewestSnapshot;
        at = asOf.IsZero ? newest : asOf;
        staleness =
            newest.IsZero || acceptor.Options.ClocksMayFreeze ? null
            : ReplicationFaults.HalfStaleness ? AgeOf(newest, replica.Clock) / 2
            : AgeOf(newest, replica.Clock);
        if (generation != descriptor.Generation || replica.Bound?.Generation > generation)
            return Failure.NotApplied(ErrorCode.RangeMoved, $"range {descriptor.Id} has changed its descriptor");
        if (replica.Seal is not null && !MergingFaults.FollowAfterSeal)
            return RangeFailures.Sealed(descriptor.Id);
        if (acceptor.IsUnfilled)
            return Failure.NotApplied(ErrorCode.RangeMoved, $"range {descriptor.Id} is being split off");
        if (acceptor.IsRecovering)
            return Unavailable("it is being restored");
        if (replica.IsGivingUp)
            return Unavailable("it is erasing keys that were given up");
        if (IsImported && replica.Store.GcThreshold.IsZero)
            return Unavailable("it does not have the whole backup yet");
        if (newest.IsZero)
            return Unavailable("it has not heard from a leader yet");
        if (at > newest)
            return Unavailable($"its state ends at {newest}, before {at}");
        if (newest < TakenKeys.ThresholdOf(descriptor, lowest))
            return Unavailable($"its state ends at {newest}, before the range took these keys");
        if (reader is { UncertainUntil.IsZero: false })
            return Unavailable("only the leader knows the latest writes");
        if (consistency.Level == ReadLevel.Linearizable && asOf.IsZero)
            return Unavailable("only the leader serves linearizable reads");
        if (consistency.Level == ReadLevel.Session && consistency.Seen > at)
            return Unavailable($"its state ends at {newest}, but the session has seen {consistency.Seen}");
        if (consistency.Level == ReadLevel.Bounded && (staleness is not { } age || age > consistency.MaxStaleness))
            return Unavailable(
                $"its state may be {(staleness is { } old ? $"{old.TotalMilliseconds:0} ms" : "arbitrarily")} old"
            );
        return replica.Store.CanReadAt(at)
            ? TakenKeys.CheckPast(descriptor, lowest, at)
            : RangeFailures.TooOld(at, replica.Store);
    }

    /// <summary>
    /// Returns the maximum age of the state that ends at a timestamp. It is rounded up and includes the maximum offset,
    /// because the leader's clock may be ahead of this node's. Timestamps ahead of the wall clocks advance more slowly
    /// than time does.
    /// </summary>
    internal static TimeSpan AgeOf(Timestamp known, HybridLogicalClock clock)
    {
        var age =
            TimeSpan.FromMilliseconds(Math.Max(0, clock.Now().Milliseconds - known.Milliseconds) + 1) + clock.MaxOffset;
        return clock.Lead is { Ticks: > 0 } lead ? age / DatabaseTime.SpeedAt(lead) : age;
    }

    private Failure Unavailable(string why) =>
        Failure.NotApplied(
            ErrorCode.Unavailable,
            $"range {descriptor.Id}: the replica on {node} cannot serve this read: {why}"
        );
}
