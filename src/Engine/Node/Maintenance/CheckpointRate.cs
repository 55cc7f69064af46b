using GrainDb.Engine.Memory;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Storage;

namespace GrainDb.Engine.Maintenance;

/// <summary>
/// The speed at which a node writes checkpoints: slow enough to leave the disk to the logs, and fast enough to keep up
/// with them. A checkpoint is about as large as the log that was written since the previous one. So a multiple of the
/// logging rate is enough, for any number of ranges. Without this limit, three nodes on one disk slowed each sync of a
/// log from 0.3 ms to between 8 and 23 ms, and the p99 of puts rose to between 120 and 430 ms for some seconds.
/// </summary>
/// <param name="leastBytesPerSecond">The minimum rate, for times in which little is logged.</param>
/// <param name="logged">All open replicas, each with the bytes that it has logged since it was opened.</param>
/// <param name="time">Measures the rate of logging.</param>
internal sealed class CheckpointRate(
    long leastBytesPerSecond,
    Func<IEnumerable<(object Replica, long Logged)>> logged,
    TimeProvider time
)
{
    /// <summary>Bytes of checkpoints for each logged byte.</summary>
    public const int Multiple = 4;

    /// <summary>How long a measured rate stays in use.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private Dictionary<object, long> _logged = logged().ToDictionary(entry => entry.Replica, entry => entry.Logged);
    private long _at = time.GetTimestamp();
    private long _measured;

    /// <summary>The current limit. Not safe for concurrent use.</summary>
    public long BytesPerSecond
    {
        get
        {
            var passed = time.GetElapsedTime(_at);
            if (passed >= Interval)
                Measure(passed);
            return Math.Max(leastBytesPerSecond, _measured);
        }
    }

    public static CheckpointRate Of(NodeReplicas replicas, IStorageSettings options, TimeProvider time) =>
        new(
            options.CheckpointBytesPerSecond,
            () =>
                replicas
                    .Open.Select(slot => slot.Logged)
                    .OfType<ILoggedReplica>()
                    .Select(replica => ((object)replica, replica.LoggedBytes)),
            time
        );

    /// <summary>Misses what a replica logs between the last measurement and its closing.</summary>
    private void Measure(TimeSpan passed)
    {
        var now = logged().ToDictionary(entry => entry.Replica, entry => entry.Logged);
        var bytes = now.Sum(entry => entry.Value - _logged.GetValueOrDefault(entry.Key));
        (_logged, _at) = (now, time.GetTimestamp());
        _measured = (long)(Multiple * bytes / passed.TotalSeconds);
    }
}
