using GrainDb.Engine.Eventual;
using GrainDb.Engine.Hosting;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Grains.Hosting;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Eventual;

/// <summary>
/// Requests that this node's replicas coordinate, by the newest configuration that this node or the sender knows.
/// </summary>
internal sealed class EventualCoordinator(
    NodeOptions node,
    EventualHost host,
    EventualPartitions partitions,
    EventualTransport transport,
    CatalogCache meta,
    EventualOptions options,
    HybridLogicalClock clock,
    TimeProvider time
)
{
    /// <summary>How long to wait for a newer view of the catalog.</summary>
    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    public async Task<EventualWriteResult> WriteAsync(RangeId partition, CoordinateWrite request)
    {
        var budget = new TimeBudget(time, request.Patience);
        var (replica, found, failure) = await FindAsync(partition, request.Configuration, request.Patience);
        if (failure is not null)
            return EventualWriteResult.Failed(failure) with
            {
                Coordinator = node.Name,
                Partition = partition,
                Region = node.Region,
            };
        var coordination = NewWrite(found!);
        var result = await coordination.RunAsync(request.Write, request.Idempotency, budget.Left);
        while (
            result.Failure is { Outcome: Outcome.Unknown }
            && coordination is { IsOutdated: true, Local: { } local }
            && await FindAgainAsync(found!, budget) is { } newest
        )
        {
            found = newest;
            coordination = NewWrite(newest);
            result = await coordination.SpreadAsync(request.Write, local, budget.Left);
        }

        return result with
        {
            Region = node.Region,
            Failure = RepeatIfUnloaded(result.Failure, replica!),
        };

        WriteCoordination NewWrite(EventualPartition by) =>
            new(replica!, node.Name, transport, options, time, by.Configuration, request.Level, by.Keyspace.Sloppy);
    }

    public async Task<EventualReadResult> ReadAsync(RangeId partition, CoordinateRead request)
    {
        var budget = new TimeBudget(time, request.Patience);
        var (replica, found, failure) = await FindAsync(partition, request.Configuration, request.Patience);
        if (failure is not null)
            return EventualReadResult.Failed(failure) with
            {
                Coordinator = node.Name,
                Partition = partition,
                Region = node.Region,
            };
        while (true)
        {
            var coordination = new ReadCoordination(
                replica!,
                node.Name,
                transport,
                options,
                clock,
                time,
                found!.Configuration,
                request.Level
            );
            var result = await coordination.RunAsync(request.Key, budget.Left);
            if (result.Failure is not { Code: ErrorCode.Unavailable })
                return result with { Region = node.Region };
            if (await FindNewerAsync(found, budget.Left) is not { } newer)
                return result with
                {
                    Region = node.Region,
                    Failure = coordination.IsOutdated ? Behind(partition) : RepeatIfUnloaded(result.Failure, replica!),
                };
            found = newer;
        }
    }

    /// <summary>A replica that leaves the memory refuses what waits in it. The next attempt opens it again.</summary>
    private Failure? RepeatIfUnloaded(Failure? failure, EventualReplica replica) =>
        failure is { Code: ErrorCode.Unavailable, Outcome: Outcome.NotApplied }
        && host.FindSlot(replica.Partition)?.Replica != replica
            ? failure with
            {
                Code = ErrorCode.RangeMoved,
            }
            : failure;

    /// <summary>The caller tries again after this refusal: the catalog may only be changing its leader.</summary>
    private Failure Behind(RangeId partition) =>
        Failure.NotApplied(
            ErrorCode.RangeMoved,
            $"node {node.Name} does not know the newest configuration of partition {partition}"
        );

    /// <summary>
    /// The partition by a newer configuration than the one that was refused; null when there is no time left, or this
    /// node's replica was replaced.
    /// </summary>
    private async Task<EventualPartition?> FindNewerAsync(EventualPartition than, TimeSpan left)
    {
        await meta.TryRefreshAsync(left < RefreshTimeout ? left : RefreshTimeout, CancellationToken.None);
        return
            left > TimeSpan.Zero
            && partitions.Find(than.Range.Id) is { } newer
            && newer.Configuration.Version > than.Configuration.Version
            && newer.On(node.Name) == than.On(node.Name)
            ? newer
            : null;
    }

    /// <summary>
    /// The partition by a newer configuration. After a pause also by the same one: the catalog may be unreachable,
    /// or a replica is only being opened. Null when there is no time left, or this node's replica was replaced.
    /// </summary>
    private async Task<EventualPartition?> FindAgainAsync(EventualPartition than, TimeBudget budget)
    {
        if (await FindNewerAsync(than, budget.Left) is { } newer)
            return newer;
        await Task.Delay(Pause, time);
        return
            budget.Left > TimeSpan.Zero
            && partitions.Find(than.Range.Id) is { } newest
            && newest.On(node.Name) == than.On(node.Name)
            ? newest
            : null;
    }

    private async Task<(EventualReplica? Replica, EventualPartition? Partition, Failure? Failure)> FindAsync(
        RangeId partition,
        long configuration,
        TimeSpan timeout
    )
    {
        var found = partitions.Find(partition);
        if (found is null || found.Configuration.Version < configuration)
        {
            await meta.TryRefreshAsync(timeout < RefreshTimeout ? timeout : RefreshTimeout, CancellationToken.None);
            found = partitions.Find(partition);
        }

        if (found is null || found.Configuration.Version < configuration)
            return (null, null, Behind(partition));
        if (found.On(node.Name) is not { } own)
            return (
                null,
                null,
                Failure.NotApplied(ErrorCode.RangeMoved, $"partition {partition} has no replica on node {node.Name}")
            );
        return await host.FindAsync(partition, own.Id) is { } replica
            ? (replica, found, null)
            : (
                null,
                null,
                Failure.NotApplied(
                    ErrorCode.Unavailable,
                    $"the replica of partition {partition} on node {node.Name} cannot be used "
                        + $"now{(host.FindSlot(partition)?.Problem is { } reason ? $": {reason}" : "")}"
                )
            );
    }
}
