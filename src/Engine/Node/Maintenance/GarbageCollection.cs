using GrainDb.Engine.Backups;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Maintenance;

/// <summary>
/// Raises a range's GC threshold to now minus its keyspace's retention, and collects in slices between other work.
/// </summary>
internal sealed class GarbageCollection(
    CatalogCache catalog,
    NodeStorage storage,
    MemoryGuard memory,
    RunStorage runs,
    HybridLogicalClock clock,
    IScheduler scheduler
)
{
    private const int KeysPerSlice = 2_000;

    /// <summary>The first pass removes versions, a second one gives pages back that the first made sparse.</summary>
    private const int MaxPasses = 2;

    /// <summary>
    /// Every raise of a threshold is a log record: a range is collected this many times per retention.
    /// </summary>
    private const int CollectionsPerRetention = 10;

    /// <summary>An erasure that gets no further in so many rounds is left to the background.</summary>
    private const int MaxIdleRounds = 3;

    private static readonly TimeSpan LongestInterval = TimeSpan.FromHours(1);

    private static readonly TimeSpan IntervalWhenFull = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Whether the range was last collected long enough ago. That is at least <paramref name="shortest"/>, unless this
    /// node's memory or disk is full. A node that lacks them collects more often, but keeps the retention.
    /// </summary>
    public bool IsDue(RangeLeader leader, TimeSpan shortest)
    {
        var interval = KeyspaceOf(leader.Descriptor).Retention / CollectionsPerRetention;
        if (IsBehind(leader))
            interval = shortest;
        var level = memory.Level;
        var isFull = level >= MemoryLevel.Full || storage.Room.FullReason is not null;
        interval =
            isFull && shortest > IntervalWhenFull ? IntervalWhenFull
            : level >= MemoryLevel.Tight || interval < shortest ? shortest
            : interval > LongestInterval ? LongestInterval
            : interval;
        return leader.Retention.IsDue(interval);
    }

    /// <summary>The highest threshold that a range may have now.</summary>
    public Timestamp AllowedIn(RangeDescriptor range)
    {
        var (now, retention) = (clock.Now(), KeyspaceOf(range).Retention);
        var expired = now.Add(-retention);
        if (catalog.Current is not { BackupJobs: [_, ..] rows })
            return expired;

        // A backup may still have to read the old versions, or a restore to write them.
        var jobs = rows.Select(row => row.Job).ToList();
        var free = SystemKeyspaces.HasSagas(range.Keyspace)
            ? BackupSchedule.SagasCollectableUpTo(jobs, range.Keyspace, now.ToTime())
            : BackupSchedule.CollectableUpTo(jobs, range.Keyspace, retention, now.ToTime());
        return free < expired ? free : expired;
    }

    /// <returns>The threshold in force.</returns>
    public async Task<Timestamp> CollectAsync(RangeLeader leader)
    {
        var inForce = await leader.Retention.RaiseThresholdAsync(AllowedIn(leader.Descriptor));
        await SweepAsync(leader.Replica);
        return inForce;
    }

    /// <summary>
    /// Collects, and removes all garbage from the leader's files. Its followers do the same by themselves.
    /// </summary>
    /// <returns>The threshold in force.</returns>
    /// <exception cref="GrainDbException">Garbage remains. The replica goes on with it when it can.</exception>
    public async Task<Timestamp> EraseAsync(RangeLeader leader, CheckpointQueue checkpoints)
    {
        if (await leader.Retention.EraseAsync(AllowedIn(leader.Descriptor)) is { } refusal)
            throw new GrainDbException(refusal);
        var replica = leader.Replica;

        // Each checkpoint frees the files that were rewritten, and so makes room for more.
        for (var idleRounds = 0; replica.HasGarbageToErase; await checkpoints.NowAsync())
        {
            if (idleRounds == MaxIdleRounds)
                throw new GrainDbException(
                    Failure.NotApplied(
                        ErrorCode.Unavailable,
                        $"range {leader.Range} cannot remove all its garbage now: it is being split, repaired or "
                            + "unloaded, or its disk lacks free space"
                    )
                );
            await SweepAsync(replica);
            var hasMerged = await scheduler.RunLongAsync(() => runs.MergeNow(replica));
            idleRounds = hasMerged ? 0 : idleRounds + 1;
        }

        return replica.GetFigures().GcThreshold;
    }

    /// <summary>
    /// Removes all that the log's threshold has freed. With a bound for each call, a follower would fall behind a
    /// leader that overwrites faster.
    /// </summary>
    public static async Task SweepAsync(RangeReplica replica)
    {
        for (var pass = 0; pass < MaxPasses && replica.HasGarbage; pass++)
        {
            while (!replica.CollectGarbageSlice(KeysPerSlice))
                await Task.Yield();
        }
    }

    /// <summary>
    /// Each leader counts the interval from its own start, so leaders that change often would never collect. The
    /// threshold is in the log, and tells how long ago any of them did.
    /// </summary>
    private bool IsBehind(RangeLeader leader)
    {
        var reached = Timestamp.Later(leader.Replica.GetFigures().GcThreshold, KeyspaceOf(leader.Descriptor).CreatedAt);
        return reached.Add(LongestInterval) <= AllowedIn(leader.Descriptor);
    }

    private KeyspaceDescriptor KeyspaceOf(RangeDescriptor range) =>
        catalog.Current?.FindKeyspace(range.Keyspace)?.Keyspace ?? SystemKeyspaces.MetaKeyspace;
}
