using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Time;

/// <summary>
/// The node's clock: a 64-bit hybrid logical timestamp that only grows. <see cref="Now"/> follows physical time, and
/// counts while physical time stands still or goes back. <see cref="TryReceive"/> raises the clock to a timestamp of
/// another node, so that later events get larger timestamps on all nodes. A timestamp too far ahead of physical time is
/// refused, so that one wrong clock does not affect the others.
/// <para>
/// After a crash, call <see cref="Restore"/> before the first <see cref="Now"/>. It raises the clock above all
/// timestamps in the log, even if they are ahead of the wall clock.
/// </para>
/// <para>
/// In a cluster, physical time is the <see cref="DatabaseTime"/> on which the nodes agree. It can be ahead of the wall
/// clocks, and so can the timestamps.
/// </para>
/// <para>Thread-safe and lock-free: the state is one word, changed by compare-and-swap.</para>
/// <para>
/// Source: Kulkarni et al., "Logical Physical Clocks" (2014). The receive rule without increment and the offset limit
/// are those of CockroachDB (<c>pkg/util/hlc</c>).
/// </para>
/// </summary>
internal sealed class HybridLogicalClock
{
    /// <summary>The default limit for how far a received timestamp may be ahead of physical time: 250 ms.</summary>
    public static readonly TimeSpan DefaultMaxOffset = TimeSpan.FromMilliseconds(250);

    private readonly TimeProvider _time;
    private readonly DatabaseTime? _agreed;
    private readonly long _maxOffsetMilliseconds;

    /// <summary>The newest timestamp given out, received or restored. Never decreases.</summary>
    private ulong _last;

    private long _refused;

    /// <summary>Creates a clock at <see cref="Timestamp.Zero"/>.</summary>
    /// <param name="time">Physical time.</param>
    /// <param name="maxOffset">
    /// How far a received timestamp may be ahead of physical time, in whole milliseconds.
    /// </param>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="maxOffset"/> is negative.</exception>
    public HybridLogicalClock(TimeProvider time, TimeSpan maxOffset)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxOffset, TimeSpan.Zero);
        _time = time;
        MaxOffset = maxOffset;
        _maxOffsetMilliseconds = (long)maxOffset.TotalMilliseconds;
    }

    /// <summary>Creates a clock that follows the time on which the nodes agree.</summary>
    /// <param name="time">The agreed time. <see cref="Restore"/> raises it too.</param>
    /// <param name="maxOffset">How far a received timestamp may be ahead of it, in whole milliseconds.</param>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="maxOffset"/> is negative.</exception>
    public HybridLogicalClock(DatabaseTime time, TimeSpan maxOffset)
        : this((TimeProvider)time, maxOffset) => _agreed = time;

    /// <summary>How far a received timestamp may be ahead of physical time.</summary>
    public TimeSpan MaxOffset { get; }

    /// <summary>
    /// Whether <see cref="Now"/> works. False only while the clock's <see cref="DatabaseTime"/> is not settled.
    /// </summary>
    public bool IsSettled => _agreed is not { IsSettled: false };

    /// <summary>How far physical time is ahead of the nodes' wall clocks (<see cref="DatabaseTime.Lead"/>).</summary>
    public TimeSpan Lead => _agreed?.Lead ?? TimeSpan.Zero;

    /// <summary>
    /// Whether this clock may recently have been ahead of another node's by more than <see cref="MaxOffset"/>
    /// (<see cref="DatabaseTime.IsApart"/>).
    /// </summary>
    public bool IsApart => _agreed is { IsApart: true };

    /// <summary>
    /// The newest timestamp that this clock knows, at first <see cref="Timestamp.Zero"/>. Reading it does not change
    /// the clock.
    /// </summary>
    public Timestamp Last => new(Volatile.Read(ref _last));

    /// <summary>The number of refused timestamps.</summary>
    public long RefusedCount => Volatile.Read(ref _refused);

    /// <summary>
    /// Returns a timestamp above all that this clock has given out, received or restored. After 65536 timestamps in a
    /// millisecond it continues in the next one.
    /// </summary>
    /// <exception cref="OverflowException">The 64 bits are exhausted.</exception>
    /// <exception cref="GrainDbException">
    /// The clock follows a <see cref="DatabaseTime"/> that is not settled yet. A timestamp from a wrong clock would
    /// stay in the database.
    /// </exception>
    public Timestamp Now()
    {
        if (!IsSettled)
            throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.Unavailable,
                    "this node is starting and has not yet compared its clock with other nodes"
                )
            );
        var physical = Physical();
        var last = Volatile.Read(ref _last);
        while (true)
        {
            var next = physical.Value > last ? physical : new Timestamp(last).Next;
            var seen = Interlocked.CompareExchange(ref _last, next.Value, last);
            if (seen == last)
                return next;
            last = seen;
        }
    }

    /// <summary>
    /// Raises the clock to <paramref name="remote"/>, so that every later <see cref="Now"/> is above it. If
    /// <paramref name="remote"/> is above this clock and more than <see cref="MaxOffset"/> ahead of physical time, it
    /// is refused. The caller must then ignore the message that contained it.
    /// </summary>
    /// <returns>Whether the timestamp was accepted.</returns>
    public bool TryReceive(Timestamp remote)
    {
        // Timestamps that this clock has given out are always accepted, even if the wall clock was set back since.
        if (remote.Value <= Volatile.Read(ref _last))
            return true;
        if (remote.Milliseconds - Physical().Milliseconds > _maxOffsetMilliseconds)
        {
            Interlocked.Increment(ref _refused);
            return false;
        }

        RaiseTo(remote.Value);
        return true;
    }

    /// <summary>
    /// Raises the clock at the start to the highest timestamp in the log. The offset limit does not apply, because
    /// these are the node's own timestamps. The <see cref="DatabaseTime"/> is raised too, so that timestamps of other
    /// nodes from that time are accepted.
    /// </summary>
    /// <param name="highest">At or above every timestamp in the log.</param>
    public void Restore(Timestamp highest)
    {
        RaiseTo(highest.Value);
        if (_agreed is null)
            return;

        // Stop one maximum offset below. A clock that is slightly ahead may have written the timestamp, and the offsets
        // of several nodes must not add up.
        var time = highest.ToTime();
        _agreed.RaiseTo(time - _agreed.GetUtcNow() > MaxOffset ? time : time - MaxOffset);
    }

    private void RaiseTo(ulong value)
    {
        var last = Volatile.Read(ref _last);
        while (last < value)
        {
            var seen = Interlocked.CompareExchange(ref _last, value, last);
            if (seen == last)
                return;
            last = seen;
        }
    }

    /// <summary>Physical time as a timestamp, limited to the range of its 48 bits.</summary>
    private Timestamp Physical() =>
        Timestamp.FromParts(Math.Clamp(_time.GetUtcNow().ToUnixTimeMilliseconds(), 0, Timestamp.MaxMilliseconds), 0);
}
