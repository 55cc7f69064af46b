using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Leases;

/// <summary>What the reaper wants done.</summary>
/// <param name="Renewal">
/// The renewal that is overdue: end the lease if this is still the last one. Zero if it has ended, and only its keys
/// are left.
/// </param>
internal readonly record struct Reaping(LeaseRows Lease, Timestamp Renewal);

/// <summary>
/// Decides when the leases of one range end. Pure: it gets what the range's leader has read, and the time of that
/// leader's monotonic clock. Each leadership has a new one, which continues from the <see cref="LeaseAges"/> that the
/// earlier ones have logged.
/// <para>
/// The age of a lease is the time for which the range has taken renewals since a reaper learned of the last one, which
/// is after its commit. A lease is overdue at the age of its time to live. So no lease ends early, whatever any wall
/// clock shows. After an outage, holders have a grace to find the database again. However many outages there are, a
/// lease ends when it is overdue by one grace.
/// </para>
/// </summary>
internal sealed class LeaseReaper
{
    /// <summary>
    /// A longer time between two looks counts as an outage, because the node may have stood still. A holder that renews
    /// at a third of the shortest time to live outlasts a shorter one.
    /// </summary>
    public static readonly TimeSpan LongestGap = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The grace after an outage is the time to live, but at most this.
    /// </summary>
    public static readonly TimeSpan LongestGrace = TimeSpan.FromSeconds(10);

    /// <summary>How long whoever has ended a lease has for its keys, and the pause after a failure.</summary>
    public static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);

    /// <summary>The most leases that are being ended at a time.</summary>
    public const int MaxRunning = 2_048;

    private readonly Dictionary<LeaseRows, Known> _leases = [];
    private readonly HashSet<LeaseRows> _running = [];
    private bool _isServing;
    private TimeSpan _lastLook;
    private TimeSpan _servingSince;

    /// <summary>For how long the range had taken renewals at the last look, since this reaper began.</summary>
    private TimeSpan _served;

    /// <summary>The leases that have rows, also those that have ended.</summary>
    public int Count => _leases.Count;

    /// <summary>Whether a lease is alive.</summary>
    public bool HasLiving => _leases.Values.Any(known => !known.HasEnded);

    /// <summary>Notes a grant or a renewal. One that is known already changes nothing.</summary>
    /// <param name="version">The version of the renewal.</param>
    /// <param name="now">The monotonic time.</param>
    /// <param name="age">What earlier reapers have counted of it.</param>
    public void NoteRenewal(LeaseRows lease, Timestamp version, TimeSpan now, TimeSpan age)
    {
        if (!_leases.TryGetValue(lease, out var known) || (!known.HasEnded && version > known.Renewal))
            _leases[lease] = new(version, lease.TimeToLive, ServedAt(now) - age, NotBefore: now);
    }

    /// <summary>Notes that a lease has ended, and may have keys left.</summary>
    public void NoteEnded(LeaseRows lease, TimeSpan now)
    {
        if (!_leases.TryGetValue(lease, out var known) || !known.HasEnded)
            _leases[lease] = new(Timestamp.Zero, TimeSpan.Zero, _served, now + RetryPause);
    }

    /// <summary>Notes that the last row of a lease is gone.</summary>
    public void NoteRemoved(LeaseRows lease) => _leases.Remove(lease);

    /// <summary>Notes that only these leases have rows.</summary>
    public void NoteOnly(IReadOnlySet<LeaseRows> leases)
    {
        foreach (var gone in _leases.Keys.Where(lease => !leases.Contains(lease)).ToList())
            _leases.Remove(gone);
    }

    /// <summary>Notes that the range takes no renewals at this moment.</summary>
    public void NoteOutage() => _isServing = false;

    /// <summary>Notes that the work of a <see cref="Reaping"/> has stopped. What is left of it is due again.</summary>
    public void NoteStopped(LeaseRows lease, TimeSpan now)
    {
        _running.Remove(lease);
        if (_leases.TryGetValue(lease, out var known))
            _leases[lease] = known with { NotBefore = now + RetryPause };
    }

    /// <summary>
    /// Call this when the range takes renewals, and all that it has committed is noted. Returns the work to begin, the
    /// longest waiting first, so that leases whose keys cannot be deleted do not keep others waiting.
    /// </summary>
    public List<Reaping> Look(TimeSpan now)
    {
        if (!HasServedUntil(now))
            _servingSince = now;
        (_served, _isServing, _lastLook) = (ServedAt(now), true, now);
        List<Reaping> due =
        [
            .. _leases
                .Where(each => IsDue(each.Value, now) && !_running.Contains(each.Key))
                .OrderByDescending(each => Min(Overdue(each.Value), now - each.Value.NotBefore))
                .Take(MaxRunning - _running.Count)
                .Select(each => new Reaping(each.Key, each.Value.Renewal)),
        ];
        _running.UnionWith(due.Select(reaping => reaping.Lease));
        return due;
    }

    /// <summary>The ages of the living leases at the last look.</summary>
    public LeaseAges Ages() =>
        LeaseAges.Of(
            _leases.Values.Where(known => !known.HasEnded).Select(known => (known.Renewal, _served - known.SeenAt))
        );

    private bool HasServedUntil(TimeSpan now) => LeaseFaults.NoGrace || (_isServing && now - _lastLook <= LongestGap);

    private TimeSpan ServedAt(TimeSpan now) => HasServedUntil(now) ? _served + (now - _lastLook) : _served;

    private TimeSpan Overdue(Known known) => _served - known.SeenAt - known.TimeToLive;

    private bool IsDue(Known known, TimeSpan now)
    {
        var (overdue, grace) = (Overdue(known), Min(known.TimeToLive, LongestGrace));
        return known.NotBefore <= now && overdue >= TimeSpan.Zero && (now - _servingSince >= grace || overdue >= grace);
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    /// <param name="Renewal">The last renewal; zero if the lease has ended.</param>
    /// <param name="TimeToLive">Zero if it has ended.</param>
    /// <param name="SeenAt">The served time at which a reaper learned of the renewal.</param>
    /// <param name="NotBefore">Nothing is done before this monotonic time.</param>
    private readonly record struct Known(Timestamp Renewal, TimeSpan TimeToLive, TimeSpan SeenAt, TimeSpan NotBefore)
    {
        public bool HasEnded => Renewal.IsZero;
    }
}
