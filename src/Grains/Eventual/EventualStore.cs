using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Eventual;

/// <summary>
/// The data operations of eventual keyspaces. Keyspace and key give the partition; one of its replicas coordinates,
/// this node's own if there is one. A write goes to a second replica only if the first certainly did nothing
/// (<see cref="WriteForwarding"/>), a read to any that answers. Replicas of this region come first
/// (<see cref="RegionRouting"/>).
/// </summary>
internal sealed class EventualStore(
    NodeOptions node,
    EventualPartitions partitions,
    EventualCoordinator coordinator,
    EventualTransport transport,
    ConflictSearch conflicts,
    CatalogCache meta,
    MetaRequests requests,
    LiveNodes live,
    RequestProfiler profiler,
    HybridLogicalClock clock,
    TimeProvider time
) : IEventualStore
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// A refused request is repeated while it has more time left than this, or more than a quarter of its time. An
    /// attempt that the deadline cuts off has an unknown outcome.
    /// </summary>
    private static readonly TimeSpan LeastTimeToRepeat = TimeSpan.FromSeconds(1);

    public async ValueTask<EventualWriteResult> WriteAsync(
        string keyspace,
        EventualWrite write,
        EventualLevel level,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var fence = new WriteFence(meta);
        if ((KeyLimits.Check(write.Key) ?? fence.Refusal) is { } refused)
            return EventualWriteResult.Failed(refused);
        var result = await RunAsync(
            keyspace,
            write.Key,
            level,
            (partition, left) => WriteAsync(partition, write, level, idempotency, left, cancellationToken),
            timeout,
            cancellationToken
        );
        clock.TryReceive(result.Version); // refused when the other clock is too far ahead
        return fence.Confirm(result);
    }

    public ValueTask<EventualReadResult> ReadAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        EventualLevel level,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        KeyLimits.Check(key) is { } invalid
            ? new(EventualReadResult.Failed(invalid))
            : new(
                RunAsync(
                    keyspace,
                    key,
                    level,
                    (partition, left) => ReadAsync(partition, key, level, left, cancellationToken),
                    timeout,
                    cancellationToken
                )
            );

    public async Task<ConflictPage> ListConflictsAsync(
        string keyspace,
        ConflictPosition? after,
        int limit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        return
            await FindKeyspaceAsync(keyspace, timeout, cancellationToken) is (var map, var failure)
            && failure is not null
            ? ConflictPage.Failed(failure)
            : await conflicts.RunAsync(map!, after, limit, budget.Left, cancellationToken);
    }

    public async Task<ConflictDismissal> DismissConflictAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        Dot winner,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (KeyLimits.Check(key) is { } invalid)
            return ConflictDismissal.Failed(invalid);
        return await RunAsync(
            keyspace,
            key,
            EventualLevel.One,
            (partition, left) => conflicts.DismissAsync(partition, key, winner, left, cancellationToken),
            timeout,
            cancellationToken
        );
    }

    public async Task<Failure?> RepairAsync(RangeId partition, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (partitions.Find(partition) is null)
            await meta.TryRefreshAsync(new TimeBudget(time, timeout).AtMost(RefreshTimeout), cancellationToken);
        if (partitions.Find(partition) is not { } found)
        {
            return meta.Current?.FindRange(partition) is null
                ? Failure.NotApplied(ErrorCode.RangeNotFound, $"there is no range {partition}")
                : Failure.NotApplied(
                    ErrorCode.UnsupportedForFamily,
                    $"range {partition} belongs to a strong keyspace: its replicas follow one log"
                );
        }

        var asked = await Task.WhenAll(
            found
                .Configuration.All.Where(replica => live.Find(replica.Node) is not null)
                .Select(replica => AskToCompareAsync(partition, replica, timeout, cancellationToken))
                .ToList()
        );
        return asked.Contains(true)
            ? null
            : Failure.NotApplied(ErrorCode.Unavailable, $"no replica of range {partition} answered");
    }

    private async Task<bool> AskToCompareAsync(
        RangeId partition,
        ReplicaDescriptor replica,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await transport
                .On(partition, replica.Node)
                .CompareAsync()
                .WaitAsync(timeout, time, cancellationToken);
        }
        catch (Exception exception) when (GrainCalls.IsCallFailure(exception))
        {
            return false;
        }
    }

    private RequestProfiler.Timing BeginHere() =>
        profiler.Begin(RangeRole.EventualReplica, nameof(IEventualReplicaGrain.CoordinateAsync));

    private async Task<EventualWriteResult> WriteAsync(
        EventualPartition partition,
        EventualWrite write,
        EventualLevel level,
        IdempotencyStamp? idempotency,
        TimeSpan left,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, left);
        var (configuration, region) = (partition.Configuration, ServingRegion(partition));
        if (RegionFailure(configuration, region, level) is { } cutOff)
            return EventualWriteResult.Failed(cutOff);
        configuration = idempotency is null
            ? RegionRouting.Candidates(configuration, region, level)
            : configuration with
            {
                Members = [IdempotencyCoordinator.Of(configuration.Within(region), write.Key.Span)],
                Incoming = [],
            };
        return await new WriteForwarding(transport.IsReachable, PutAsync).RunAsync(configuration, node.Name);

        async Task<EventualWriteResult?> PutAsync(ReplicaDescriptor replica)
        {
            if (budget.IsOver)
                return EventualWriteResult.Failed(
                    Failure.NotApplied(ErrorCode.Unavailable, "no time is left; nothing was written")
                );
            var request = new CoordinateWrite(
                partition.Configuration.Version,
                write,
                level,
                idempotency,
                budget.LeftForCallee
            );
            try
            {
                var running =
                    replica.Node == node.Name
                        ? BeginHere().EndAfterAsync(coordinator.WriteAsync(partition.Range.Id, request))
                        : transport.On(partition.Range.Id, replica.Node).CoordinateAsync(request);
                return await running.WaitAsync(budget.Left, time, cancellationToken);
            }
            catch (Exception exception) when (GrainCalls.IsCallFailure(exception))
            {
                return GrainCalls.RejectionReason(exception) is { } rejected
                    ? EventualWriteResult.Failed(rejected)
                    : null;
            }
        }
    }

    private async Task<EventualReadResult> ReadAsync(
        EventualPartition partition,
        ReadOnlyMemory<byte> key,
        EventualLevel level,
        TimeSpan left,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, left);
        var region = ServingRegion(partition);
        if (RegionFailure(partition.Configuration, region, level) is { } cutOff)
            return EventualReadResult.Failed(cutOff);
        var last = EventualReadResult.Failed(
            Failure.NotApplied(ErrorCode.Unavailable, "no replica of the partition is alive")
        );
        EventualReadResult? moved = null; // goes before other refusals, because another attempt may mend it
        List<ReplicaDescriptor> candidates =
        [
            .. RegionRouting
                .Candidates(partition.Configuration, region, level)
                .All.Where(replica => replica.Node == node.Name || transport.IsReachable(replica.Node))
                .OrderBy(replica => replica.Node == node.Name ? 0 : 1),
        ];
        foreach (var replica in candidates)
        {
            // A silent replica, or one without a quorum, must leave time for another.
            if (budget.IsOver)
                return last;
            var attemptBudget = new TimeBudget(time, replica == candidates[^1] ? budget.Left : budget.Left / 2);
            var request = new CoordinateRead(partition.Configuration.Version, key, level, attemptBudget.LeftForCallee);
            try
            {
                var running =
                    replica.Node == node.Name
                        ? BeginHere().EndAfterAsync(coordinator.ReadAsync(partition.Range.Id, request))
                        : transport.On(partition.Range.Id, replica.Node).CoordinateAsync(request);
                last = await running.WaitAsync(attemptBudget.Left, time, cancellationToken);
            }
            catch (Exception exception) when (GrainCalls.IsCallFailure(exception))
            {
                last = EventualReadResult.Failed(
                    Failure.NotApplied(ErrorCode.Unavailable, $"node {replica.Node} did not answer the read in time")
                );
            }

            if (last.Failure is not { Code: ErrorCode.Unavailable or ErrorCode.RangeMoved })
                return last;
            moved = last.Failure.Code == ErrorCode.RangeMoved ? last : moved;
        }

        return moved ?? last;
    }

    /// <summary>
    /// Finds the partition and tries. Tries again only if this node or a replica had an old configuration, and so
    /// certainly nothing happened.
    /// </summary>
    private async Task<T> RunAsync<T>(
        string keyspace,
        ReadOnlyMemory<byte> key,
        EventualLevel level,
        Func<EventualPartition, TimeSpan, Task<T>> attempt,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
        where T : IFailable<T>
    {
        var budget = new TimeBudget(time, timeout);
        Failure? refusal = null;
        while (refusal is null || budget.Left > LeastTimeToRepeat || budget.Left > timeout / 4)
        {
            var (map, missing) = await FindKeyspaceAsync(keyspace, budget.Left, cancellationToken);
            if (missing is not null)
                return T.Failed(missing);
            if (partitions.Find(map!.Find(map.RoutingKeyOf(key).Span).Id) is { } partition)
            {
                if (LevelFailure(level, partition.Configuration) is { } invalid)
                    return T.Failed(invalid);
                var result = await attempt(partition, budget.Left);
                if (result.Failure is not { Code: ErrorCode.RangeMoved, Outcome: Outcome.NotApplied } moved)
                    return result;
                refusal = moved;
                if (budget.Left <= Pause)
                    break;
            }

            await Task.Delay(Pause, time, cancellationToken);
            await meta.TryRefreshAsync(budget.AtMost(RefreshTimeout), cancellationToken);
        }

        return T.Failed(
            Failure.NotApplied(ErrorCode.Unavailable, refusal.Detail) with
            {
                RetryAfter = TimeSpan.FromSeconds(1),
            }
        );
    }

    private async ValueTask<(KeyspaceMap? Map, Failure? Failure)> FindKeyspaceAsync(
        string keyspace,
        TimeSpan left,
        CancellationToken cancellationToken
    )
    {
        if (left <= TimeSpan.Zero)
            return (null, Failure.NotApplied(ErrorCode.Unavailable, "no time is left"));
        try
        {
            return await requests.FindKeyspaceAsync(keyspace, left, cancellationToken) switch
            {
                null => (null, Failure.NotApplied(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{keyspace}'")),
                { Keyspace.Family: KeyspaceFamily.Strong } => (
                    null,
                    Failure.NotApplied(ErrorCode.UnsupportedForFamily, $"keyspace '{keyspace}' is strong")
                ),
                var map => (map, null),
            };
        }
        catch (GrainDbException exception)
        {
            return (null, exception.Failure);
        }
    }

    private string ServingRegion(EventualPartition partition) =>
        partition.Configuration.Regions is null
            ? node.Region
            : RegionRouting.Choose(
                partition.Configuration,
                node.Region,
                RegionRouting.ByDistance(partition.Keyspace.Regions?.Copies ?? [], RoundTripTo),
                live.UnreachableRegionOf
            );

    private TimeSpan? RoundTripTo(string region) =>
        meta.Current!.Members.Where(member => member.Region == region)
            .Min(member => live.LeastRoundTripTo(member.Name));

    private Failure? RegionFailure(PartitionConfiguration configuration, string region, EventualLevel level) =>
        live.UnreachableRegions.Count == 0
            ? null
            : RegionRouting.Refusal(configuration, region, level, live.UnreachableRegionOf);

    private static Failure? LevelFailure(EventualLevel level, PartitionConfiguration configuration) =>
        level.Kind == EventualLevelKind.Count && (level.Count < 1 || level.Count > configuration.Members.Length)
            ? Failure.NotApplied(
                ErrorCode.InvalidRequest,
                $"{level.Count} replicas: the keyspace has {configuration.Members.Length} of each key"
            )
            : null;
}
