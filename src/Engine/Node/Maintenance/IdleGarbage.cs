using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.State;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Maintenance;

/// <summary>
/// Wakes ranges that have left memory before their garbage could go (<see cref="CollectionWakes"/>). A strong range
/// elects a leader, which collects. An eventual partition is compared, after which its first replica leads a round of
/// forgetting. If that does not end, the replicas note the same time again. Only the loop of
/// <see cref="RangeMaintenance"/> uses it.
/// </summary>
internal sealed class IdleGarbage(
    INodes nodes,
    ReplicaHost host,
    EventualHost eventual,
    NodeStorage storage,
    MemoryGuard memory,
    HybridLogicalClock clock,
    CatalogCache catalog,
    GarbageCollection garbage,
    IStorageSettings options,
    EventualOptions eventualOptions,
    Elections elections,
    Action<RangeId> requestComparison,
    TimeProvider time
)
{
    private readonly CollectionWakes _wakes = new(time);

    /// <summary>Call it before a replica of any family is unloaded.</summary>
    public void NoteUnloading(RangeId range)
    {
        if (eventual.FindOpen(range) is { } partition)
        {
            // The forecast overlooks mortal keys that are a small part of the runs.
            var look = partition.GetFigures().Mortal > 0 ? Erasure.NextAfter(clock.Now()) : default(Timestamp?);
            _wakes.Note(range, new[] { look, partition.ForecastGarbage() }.Min());
            return;
        }

        if (host.FindSlot(range)?.Replica is not { IsLoaded: true } replica)
            return;
        var reached = replica.GetFigures().GcThreshold;
        var erasing = Erasure.NextAfter(reached.IsZero ? clock.Now() : reached);
        _wakes.Note(range, new[] { erasing, replica.FindShrinkingThreshold(), FindLastThreshold(replica) }.Min());
    }

    /// <summary>Call it instead when file descriptors are short, because a forecast may have to open runs.</summary>
    public void NoteHurriedUnloading(RangeId range) => _wakes.DropNote(range);

    /// <summary>Whether a range should stay in memory, because it would forget that it is erasing.</summary>
    public bool HasGarbageToErase(RangeId range) => host.FindSlot(range)?.Replica is { HasGarbageToErase: true };

    /// <summary>Whether a leader should collect now. It may leave memory before its usual interval is over.</summary>
    public bool IsDue(RangeLeader leader) =>
        time.GetElapsedTime(leader.Retention.LastCollected) >= options.ShortestCollectionInterval && IsRipe(leader);

    /// <summary>
    /// Whether a range should stay in memory although that is short. A new leader collects nothing for a minute, so a
    /// range that fills its node would leave each time before it has shrunk.
    /// </summary>
    public bool WaitsToCollect(RangeId range) =>
        host.FindSlot(range)?.Leader is { IsStopped: false } leader && IsRipe(leader);

    /// <summary>Wakes at most one range, and none while it could push others out of memory.</summary>
    public void WakeOne()
    {
        if (catalog.Current is not { } snapshot || !HasRoom())
            return;
        _wakes.IsDiskFull = storage.Room.FullReason is not null;
        var own = snapshot.Ranges.Where(range => range.On(nodes.Self) is not null);
        var strong = own.Where(range => storage.FindReplica(range.Id) is { IsEventual: false, IsOpened: true });
        var unloaded = strong
            .Where(range => host.FindOpen(range.Id) is null)
            .Select(range => (range.Id, garbage.AllowedIn(range)))
            .Concat(
                own.Where(CouldForgetIfWoken)
                    .Select(range => (range.Id, clock.Now().Add(-eventualOptions.TombstoneAge)))
            );
        if (_wakes.TakeDue(unloaded, strong.Select(range => range.Id).Where(IsLeaderless), IsLarge) is not { } due)
            return;
        _wakes.Forget(range => snapshot.FindRange(range) is null);
        if (eventual.IdOf(due) is null)
            elections.Demand(due, ElectionReason.Collection);
        else
            requestComparison(due);
    }

    /// <summary>A round of forgetting needs all nodes of its partition.</summary>
    private bool CouldForgetIfWoken(RangeDescriptor range) =>
        storage.FindReplica(range.Id) is { IsEventual: true, IsOpened: true }
        && eventual.FindOpen(range.Id) is null
        && range.Nodes.All(nodes.IsUp);

    private bool IsLeaderless(RangeId range) =>
        host.FindLeader(range) is null && LeaderHint.Of(host.FindOpen(range)).Serving is null;

    private bool IsLarge(RangeId range) => storage.FileBytes(range) > 2 * options.Wal.MinShrunkBytes;

    /// <summary>The threshold at which a range is empty and may go; null if there is none.</summary>
    private Timestamp? FindLastThreshold(RangeReplica replica) =>
        catalog.Current is { } snapshot
        && MergeRules.FindTaker(snapshot, replica.Range) is { } taker
        && replica.FindEmptyingThreshold() is { } emptying
            ? Timestamp.Later(emptying, MergeRules.ThresholdFor(snapshot, taker))
            : null;

    private bool IsRipe(RangeLeader leader) =>
        _wakes.IsRipe(leader.Range, leader.Replica.GetFigures().GcThreshold, garbage.AllowedIn(leader.Descriptor));

    /// <summary>
    /// A node that flushes stays above half of its budget. On a full disk it cannot, and needs the space.
    /// </summary>
    private bool HasRoom() =>
        memory.UsedBytes < memory.BudgetBytes / 2
        || (memory.IsFlushHelping && memory.Level < MemoryLevel.Full)
        || storage.Room.FullReason is not null;
}
