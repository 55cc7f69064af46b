using GrainDb.Engine.Ranges;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Grains.Meta;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Grains.Ranges;

/// <summary>
/// Raises a range's GC threshold to now minus its keyspace's retention, and collects in slices between other work.
/// </summary>
internal sealed class GarbageCollection(MetaCache meta, HybridLogicalClock clock, TimeProvider time)
{
    private const int KeysPerSlice = 2_000;

    /// <summary>The first pass removes versions, a second one gives pages back that the first made sparse.</summary>
    private const int MaxPasses = 2;

    /// <summary>
    /// Every raise of a threshold is a log record: a range is collected this many times per retention.
    /// </summary>
    private const int CollectionsPerRetention = 10;

    private static readonly TimeSpan LongestInterval = TimeSpan.FromHours(1);

    /// <summary>
    /// Whether the range was last collected long enough ago, and at least <paramref name="shortest"/> ago.
    /// </summary>
    public bool IsDue(RangeLeader leader, TimeSpan shortest)
    {
        var interval = KeyspaceOf(leader).Retention / CollectionsPerRetention;
        interval =
            interval < shortest ? shortest
            : interval > LongestInterval ? LongestInterval
            : interval;
        return time.GetElapsedTime(leader.Retention.LastCollected) >= interval;
    }

    /// <returns>The threshold in force.</returns>
    public async Task<Timestamp> CollectAsync(RangeLeader leader)
    {
        var inForce = await leader.Retention.RaiseThresholdAsync(
            IsHeld(leader.Descriptor.Keyspace) ? Timestamp.Zero : clock.Now().Add(-KeyspaceOf(leader).Retention)
        );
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

    /// <summary>A backup still has to read the old versions, or a restore to write them.</summary>
    private bool IsHeld(string keyspace) => meta.Current?.RunningJob?.Job.Keyspaces.Contains(keyspace) ?? false;

    private KeyspaceDescriptor KeyspaceOf(RangeLeader leader) =>
        meta.Current?.FindKeyspace(leader.Descriptor.Keyspace)?.Keyspace ?? SystemKeyspaces.MetaKeyspace;
}
