using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Ranges;

/// <summary>
/// Raises a range's GC threshold to now minus its keyspace's retention, and collects in slices between other work.
/// </summary>
internal sealed class GarbageCollection(
    MetaCache meta,
    NodeStorage storage,
    HybridLogicalClock clock,
    TimeProvider time
)
{
    private const int KeysPerSlice = 2_000;

    /// <summary>The first pass removes versions, a second one gives pages back that the first made sparse.</summary>
    private const int MaxPasses = 2;

    /// <summary>
    /// Every raise of a threshold is a log record: a range is collected this many times per retention.
    /// </summary>
    private const int CollectionsPerRetention = 10;

    private static readonly TimeSpan LongestInterval = TimeSpan.FromHours(1);

    private static readonly TimeSpan IntervalWhenFull = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Whether the range was last collected long enough ago. That is at least <paramref name="shortest"/>, unless this
    /// node's memory is full. A node that lacks memory collects more often, but keeps the retention.
    /// </summary>
    public bool IsDue(RangeLeader leader, TimeSpan shortest)
    {
        var interval = KeyspaceOf(leader.Descriptor).Retention / CollectionsPerRetention;
        if (IsBehind(leader))
            interval = shortest;
        var memory = storage.Memory.Level;
        interval =
            memory >= MemoryLevel.Full && shortest > IntervalWhenFull ? IntervalWhenFull
            : memory >= MemoryLevel.Tight || interval < shortest ? shortest
            : interval > LongestInterval ? LongestInterval
            : interval;
        return time.GetElapsedTime(leader.Retention.LastCollected) >= interval;
    }

    /// <summary>The highest threshold that a range may have now.</summary>
    public Timestamp AllowedIn(RangeDescriptor range) =>
        IsHeld(range.Keyspace) ? Timestamp.Zero : clock.Now().Add(-KeyspaceOf(range).Retention);

    /// <returns>The threshold in force.</returns>
    public async Task<Timestamp> CollectAsync(RangeLeader leader)
    {
        var inForce = await leader.Retention.RaiseThresholdAsync(AllowedIn(leader.Descriptor));
        await SweepAsync(leader.Replica);
        return inForce;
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

    /// <summary>A backup still has to read the old versions, or a restore to write them.</summary>
    private bool IsHeld(string keyspace) => meta.Current?.RunningJob?.Job.Keyspaces.Contains(keyspace) ?? false;

    private KeyspaceDescriptor KeyspaceOf(RangeDescriptor range) =>
        meta.Current?.FindKeyspace(range.Keyspace)?.Keyspace ?? SystemKeyspaces.MetaKeyspace;
}
