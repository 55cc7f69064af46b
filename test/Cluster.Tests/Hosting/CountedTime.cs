namespace GrainDb.Cluster.Tests.Hosting;

/// <summary>Counts the readings of a monotonic clock. Given to one part, it shows when that is consulted.</summary>
internal sealed class CountedTime(TimeProvider time) : TimeProvider
{
    private int _readings;

    public int Readings => Volatile.Read(ref _readings);

    public override long TimestampFrequency => time.TimestampFrequency;

    public override long GetTimestamp()
    {
        Interlocked.Increment(ref _readings);
        return time.GetTimestamp();
    }
}
