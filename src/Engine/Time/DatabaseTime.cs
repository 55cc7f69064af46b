namespace GrainDb.Engine.Time;

/// <summary>
/// The time that a node's timestamps follow. It is the wall clock while the nodes agree with it. It never goes back,
/// and never follows a jump of this node's wall clock alone.
/// <para>
/// There are two times, which the monotonic clock advances between calls of <see cref="Follow"/>: the agreed time of
/// the nodes, and the shown time. If the wall clocks were ahead and have been corrected, the shown time is ahead of the
/// agreed one (<see cref="Lead"/>). It then runs slightly slower until both are equal. So intervals between timestamps
/// stay accurate within <see cref="CatchUp"/>.
/// </para>
/// <para>
/// Thread-safe. Reading takes no lock. Timers and the monotonic clock are those of the underlying provider.
/// </para>
/// </summary>
internal sealed class DatabaseTime : TimeProvider
{
    /// <summary>If timestamps are further ahead of the agreed time, writes are refused.</summary>
    public static readonly TimeSpan MaxLead = TimeSpan.FromHours(24);

    /// <summary>By how many seconds the shown time falls back in each second while it is ahead.</summary>
    public const double CatchUp = 0.02;

    /// <summary>
    /// Does the same beyond <see cref="MaxLead"/>. No writes happen there whose expiry the faster correction could
    /// distort.
    /// </summary>
    public const double CatchUpBeyondMaxLead = 0.5;

    /// <summary>How long a jump is remembered: longer than any transaction that began before it.</summary>
    public static readonly TimeSpan JumpMemory = TimeSpan.FromSeconds(70);

    /// <summary>Only larger jumps forward count. Smaller ones are within the normal difference of clocks.</summary>
    private readonly TimeSpan _maxOffset;
    private readonly TimeProvider _clocks;
    private readonly Lock _gate = new();
    private volatile Course _course;
    private DateTimeOffset _least = DateTimeOffset.MinValue;
    private long _apartSince;
    private volatile bool _isApart;
    private volatile bool _isSettled;

    /// <summary>Creates a time that follows the wall clock until the first call of <see cref="Follow"/>.</summary>
    /// <param name="clocks">The node's wall clock, monotonic clock and timers.</param>
    /// <param name="maxOffset">How far the clocks of two nodes may differ.</param>
    public DatabaseTime(TimeProvider clocks, TimeSpan maxOffset)
    {
        _clocks = clocks;
        _maxOffset = maxOffset;
        var wall = clocks.GetUtcNow();
        _course = new Course(clocks.GetTimestamp(), wall, wall, Speed: 1);
    }

    /// <summary>The agreed and the shown time, from one moment on.</summary>
    private sealed record Course(long Since, DateTimeOffset Agreed, DateTimeOffset Shown, double Speed)
    {
        public DateTimeOffset AgreedAfter(TimeSpan elapsed) => Agreed + elapsed;

        public DateTimeOffset ShownAfter(TimeSpan elapsed)
        {
            if (Shown == Agreed)
                return Agreed + elapsed;
            var (agreed, shown) = (Agreed + elapsed, Shown + (elapsed * Speed));
            return shown > agreed ? shown : agreed;
        }
    }

    /// <summary>How many seconds the shown time advances in a second while it is ahead.</summary>
    public static double SpeedAt(TimeSpan lead) => 1 - (lead > MaxLead ? CatchUpBeyondMaxLead : CatchUp);

    /// <summary>
    /// Whether <see cref="Follow"/> was called. Before that, no other node has confirmed the wall clock.
    /// </summary>
    public bool IsSettled => _isSettled;

    /// <summary>The time on which the nodes agree. It equals this node's wall clock unless that is wrong.</summary>
    public DateTimeOffset Agreed
    {
        get
        {
            var course = _course;
            return course.AgreedAfter(ElapsedOf(course));
        }
    }

    /// <summary>How far the shown time is ahead of the agreed time.</summary>
    public TimeSpan Lead
    {
        get
        {
            var course = _course;
            if (course.Shown == course.Agreed)
                return TimeSpan.Zero;
            var elapsed = ElapsedOf(course);
            return course.ShownAfter(elapsed) - course.AgreedAfter(elapsed);
        }
    }

    /// <summary>
    /// Whether the shown time may recently have been ahead of another node's by more than the maximum offset, because
    /// it jumped or the other node did not follow.
    /// </summary>
    public bool IsApart
    {
        get
        {
            if (!_isApart)
                return false;
            lock (_gate)
                return _isApart = _clocks.GetElapsedTime(_apartSince) < JumpMemory;
        }
    }

    /// <inheritdoc/>
    public override long TimestampFrequency => _clocks.TimestampFrequency;

    /// <inheritdoc/>
    public override TimeZoneInfo LocalTimeZone => _clocks.LocalTimeZone;

    /// <inheritdoc/>
    public override DateTimeOffset GetUtcNow()
    {
        var course = _course;
        return course.ShownAfter(ElapsedOf(course));
    }

    /// <inheritdoc/>
    public override long GetTimestamp() => _clocks.GetTimestamp();

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        _clocks.CreateTimer(callback, state, dueTime, period);

    /// <summary>
    /// Sets the time to the agreed one. Only the first call can set it back. Without an agreement the host does not
    /// call this, and the time continues by the monotonic clock.
    /// </summary>
    /// <param name="agreed">The agreed time at <paramref name="asOf"/>.</param>
    /// <param name="asOf">Monotonic timestamp of the agreement.</param>
    public void Follow(DateTimeOffset agreed, long asOf)
    {
        lock (_gate)
        {
            var shown = _isSettled ? _course.ShownAfter(_clocks.GetElapsedTime(_course.Since, asOf)) : _least;
            Set(agreed, shown > agreed ? shown : agreed, asOf);
            _isSettled = true;
        }
    }

    /// <summary>
    /// Raises the shown time to at least <paramref name="least"/>, because this node, or another one with a correct
    /// clock, has given out timestamps up to it.
    /// </summary>
    public void RaiseTo(DateTimeOffset least)
    {
        lock (_gate)
        {
            if (!_isSettled)
                _least = least > _least ? least : _least;
            else if (least > GetUtcNow())
            {
                var now = _clocks.GetTimestamp();
                Set(_course.AgreedAfter(_clocks.GetElapsedTime(_course.Since, now)), least, now);
            }
        }
    }

    /// <summary>Records that another node's time may be behind this one by more than the maximum offset.</summary>
    public void NoteApart()
    {
        lock (_gate)
            (_apartSince, _isApart) = (_clocks.GetTimestamp(), true);
    }

    private TimeSpan ElapsedOf(Course course) => _clocks.GetElapsedTime(course.Since);

    private void Set(DateTimeOffset agreed, DateTimeOffset shown, long asOf)
    {
        if (shown - _course.ShownAfter(_clocks.GetElapsedTime(_course.Since, asOf)) > _maxOffset)
            NoteApart();
        _course = new Course(asOf, agreed, shown, SpeedAt(shown - agreed));
    }
}
