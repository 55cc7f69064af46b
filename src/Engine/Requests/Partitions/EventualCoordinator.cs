using System.Diagnostics.CodeAnalysis;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Partitions;

/// <summary>
/// Requests that this node's replicas coordinate, by the newest configuration that this node or the sender knows.
/// </summary>
internal sealed class EventualCoordinator(
    INodes nodes,
    EventualHost host,
    EventualPartitions partitions,
    EventualTransport transport,
    ICatalog catalog,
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
        var own = await FindAsync(partition, request.Configuration, budget);
        if (own.IsRefused)
            return EventualWriteResult.Failed(own.Refusal) with
            {
                Coordinator = nodes.Self,
                Partition = partition,
                Region = nodes.Region,
            };
        var (replica, found) = (own.Replica, own.Partition);
        var coordination = NewWrite(found);
        var result = await coordination.RunAsync(request.Write, request.Idempotency, budget.Left, request.Further);

        // The write has its dot, so no other attempt may follow. Only its state goes to the replicas of a newer row.
        while (
            result.Failure is { Outcome: Outcome.Unknown }
            && coordination is { IsOutdated: true, Local: { } local }
            && await FindAgainAsync(found, budget) is { } newest
        )
        {
            found = newest;
            coordination = NewWrite(newest);
            result = await coordination.SpreadAsync(request.Write, local, budget.Left);
        }

        return result with
        {
            Region = nodes.Region,
            Failure = RepeatIfUnloaded(result.Failure, replica),
        };

        WriteCoordination NewWrite(EventualPartition by)
        {
            var sloppy = by.Keyspace.Sloppy && request.Further is null; // a load leaves no hints
            return new(replica, nodes.Self, transport, options, time, by.Configuration, request.Level, sloppy);
        }
    }

    public async Task<EventualReadResult> ReadAsync(RangeId partition, CoordinateRead request)
    {
        var budget = new TimeBudget(time, request.Patience);
        var own = await FindAsync(partition, request.Configuration, budget);
        if (own.IsRefused)
            return EventualReadResult.Failed(own.Refusal) with
            {
                Coordinator = nodes.Self,
                Partition = partition,
                Region = nodes.Region,
            };
        var (replica, by) = (own.Replica, own.Partition.Configuration);
        var read = new ReadCoordination(replica, nodes.Self, transport, options, clock, time, by, request.Level);
        var result = await read.RunAsync(request.Key, budget.Left) with { Region = nodes.Region };
        if (result.Failure is not { Code: ErrorCode.Unavailable } failure)
            return result;
        if (await FindNewerAsync(own.Partition, budget) is not null)
            return result with { Failure = Repeatable($"the replicas of partition {partition} have changed") };
        return result with { Failure = read.IsOutdated ? Behind(partition) : RepeatIfUnloaded(failure, replica) };
    }

    /// <summary>The one refusal after which the router of every release tries again.</summary>
    private static Failure Repeatable(string why) => Failure.NotApplied(ErrorCode.RangeMoved, why);

    /// <summary>A replica that leaves the memory refuses what waits in it. The next attempt opens it again.</summary>
    private Failure? RepeatIfUnloaded(Failure? failure, EventualReplica replica) =>
        failure is { Code: ErrorCode.Unavailable, Outcome: Outcome.NotApplied }
        && host.FindSlot(replica.Partition)?.Replica != replica
            ? failure with
            {
                Code = ErrorCode.RangeMoved,
            }
            : failure;

    private Failure Behind(RangeId partition) =>
        Repeatable($"node {nodes.Self} does not know the newest configuration of partition {partition}");

    /// <summary>
    /// The partition by a newer configuration than the one that was refused; null when there is no time left, or this
    /// node's replica was replaced.
    /// </summary>
    private async Task<EventualPartition?> FindNewerAsync(EventualPartition than, TimeBudget budget)
    {
        await catalog.TryRefreshAsync(budget.AtMost(RefreshTimeout), time, CancellationToken.None);
        return
            !budget.IsOver
            && partitions.Find(than.Range.Id) is { } newer
            && newer.Configuration.Version > than.Configuration.Version
            && newer.On(nodes.Self) == than.On(nodes.Self)
            ? newer
            : null;
    }

    /// <summary>
    /// The partition by a newer configuration. After a pause also by the same one: the catalog may be unreachable,
    /// or a replica is only being opened. Null when there is no time left, or this node's replica was replaced.
    /// </summary>
    private async Task<EventualPartition?> FindAgainAsync(EventualPartition than, TimeBudget budget)
    {
        if (await FindNewerAsync(than, budget) is { } newer)
            return newer;
        await Task.Delay(Pause, time);
        return
            budget.Left > TimeSpan.Zero
            && partitions.Find(than.Range.Id) is { } newest
            && newest.On(nodes.Self) == than.On(nodes.Self)
            ? newest
            : null;
    }

    private async ValueTask<OwnReplica> FindAsync(RangeId partition, long configuration, TimeBudget budget)
    {
        var found = partitions.Find(partition);
        if (found is null || found.Configuration.Version < configuration)
        {
            await catalog.TryRefreshAsync(budget.AtMost(RefreshTimeout), time, CancellationToken.None);
            found = partitions.Find(partition);
        }

        if (found is null || found.Configuration.Version < configuration)
            return new() { Refusal = Behind(partition) };
        if (catalog.Current?.FindActive(found.Keyspace.Name) is null) // its last backup may have read it already
            return new() { Refusal = Repeatable($"the keyspace of partition {partition} is deleted") };
        if (found.On(nodes.Self) is not { } own)
            return new() { Refusal = Repeatable($"partition {partition} has no replica on node {nodes.Self}") };
        if (await host.FindAsync(partition, own.Id) is { } replica)
            return new() { Replica = replica, Partition = found };
        var why =
            $"the replica of partition {partition} on node {nodes.Self} cannot be used "
            + $"now{(host.FindSlot(partition)?.Problem is { } reason ? $": {reason}" : "")}";
        return new() { Refusal = Failure.NotApplied(ErrorCode.Unavailable, why) };
    }

    /// <summary>This node's open replica with its partition, or why the node cannot coordinate.</summary>
    private readonly record struct OwnReplica(EventualReplica? Replica, EventualPartition? Partition, Failure? Refusal)
    {
        [MemberNotNullWhen(true, nameof(Refusal))]
        [MemberNotNullWhen(false, nameof(Replica), nameof(Partition))]
        public bool IsRefused => Refusal is not null;
    }
}
