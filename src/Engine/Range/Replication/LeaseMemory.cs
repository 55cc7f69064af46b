using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// What a replica has granted to leaders. It lives as long as its process, which is longer than a
/// <see cref="ReplicaAcceptor"/>: that one is closed and opened again when the replica leaves memory. Only the death of
/// the process forgets it. The next process makes up for that by promising nothing for a while after it began. The
/// acceptor synchronizes.
/// </summary>
/// <param name="time">The monotonic clock.</param>
/// <param name="processStarted">
/// When the process began to answer for replicas, as a timestamp of <paramref name="time"/>.
/// </param>
internal sealed class LeaseMemory(TimeProvider time, long processStarted)
{
    private long _until;
    private long _lastHeard = time.GetTimestamp();

    internal long ProcessStarted => processStarted;

    /// <summary>The last epoch whose leader said that it stopped; null if none did.</summary>
    internal Epoch? ReleasedEpoch { get; private set; }

    /// <summary>
    /// Whether a leader said that it stopped: one from before the process began need not be waited for any more.
    /// </summary>
    internal bool IsReleased => ReleasedEpoch is not null;

    /// <summary>The leader that got the last lease; none when it gave it back.</summary>
    internal Candidate Holder { get; private set; } = Candidate.None;

    /// <summary>No leader read above it on a lease that was granted here.</summary>
    internal Timestamp MaxLeaseTimestamp { get; private set; }

    /// <summary>How long no leader was heard of.</summary>
    internal TimeSpan SilentFor => time.GetElapsedTime(_lastHeard);

    /// <summary>Whether the last lease still runs.</summary>
    internal bool IsRunning => time.GetTimestamp() < _until;

    /// <summary>How long ago the last lease ended; not positive while it runs.</summary>
    internal TimeSpan OverFor => time.GetElapsedTime(_until);

    /// <summary>A leader was heard of.</summary>
    internal void Hear() => _lastHeard = time.GetTimestamp();

    /// <summary>A leader gets a lease that begins now.</summary>
    internal void Grant(Candidate leader, Timestamp leaseTimestamp, TimeSpan duration)
    {
        Hear();
        (Holder, _until) = (leader, _lastHeard + (long)(duration.TotalSeconds * time.TimestampFrequency));
        MaxLeaseTimestamp = Timestamp.Later(MaxLeaseTimestamp, leaseTimestamp);
    }

    /// <summary>
    /// The leader of <paramref name="epoch"/> stopped, and read nothing above <paramref name="lowWater"/>.
    /// </summary>
    internal void Release(Epoch epoch, Timestamp lowWater) =>
        (Holder, _until, ReleasedEpoch, MaxLeaseTimestamp) = (Candidate.None, time.GetTimestamp(), epoch, lowWater);
}
