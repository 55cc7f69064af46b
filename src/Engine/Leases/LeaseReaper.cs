using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Leases;

/// <summary>What the reaper wants done.</summary>
/// <param name="Lease">The lease.</param>
/// <param name="Renewal">
/// The renewal that is overdue: end the lease if this is still the last one. Zero if it has ended, and only its keys
/// are left.
/// </param>
internal readonly record struct Reaping(LeaseRows Lease, Timestamp Renewal);

/// <summary>
/// Decides when the leases of one range end. Pure: it gets what the range's leader has read, and the time of that
/// leader's monotonic clock. Each leadership has a new one.
/// <para>
/// A lease is overdue when the range has taken renewals for a whole time to live since the reaper learned of the last
/// one, which is after its commit. So no lease ends early, whatever any wall clock shows, and a new leader waits one
/// time to live. After an outage, holders have a grace to find the database again.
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
    /// The grace after an outage is the time to live, but at most this. Otherwise a node that stands still for a second
    /// in each hour would never end a lease of an hour.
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

    /// <summary>The leases that have rows, also those that have ended.</summary>
    public int Count => _leases.Count;

    /// <summary>Notes a grant or a renewal. One that is known already changes nothing.</summary>
    public void NoteRenewal(LeaseRows lease, Timestamp version, TimeSpan now)
    {
        if (_leases.TryGetValue(lease, out var known) && (known.HasEnded || version <= known.Renewal))
            return;
        var timeToLive = lease.TimeToLive;
        _leases[lease] = new(version, Min(timeToLive, LongestGrace), now + timeToLive);
    }

    /// <summary>Notes that a lease has ended, and may have keys left.</summary>
    public void NoteEnded(LeaseRows lease, TimeSpan now)
    {
        if (!_leases.TryGetValue(lease, out var known) || !known.HasEnded)
            _leases[lease] = new(Timestamp.Zero, TimeSpan.Zero, now + RetryPause);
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
        if (_leases.TryGetValue(lease, out var known) && known.Due < now + RetryPause)
            _leases[lease] = known with { Due = now + RetryPause };
    }

    /// <summary>
    /// Call this when the range takes renewals, and all that it has committed is noted. Returns the work to begin, the
    /// longest overdue first, so that leases whose keys cannot be deleted do not keep others waiting.
    /// </summary>
    public List<Reaping> Look(TimeSpan now)
    {
        if ((!_isServing || now - _lastLook > LongestGap) && !LeaseFaults.NoGrace)
            Resume(now);
        (_isServing, _lastLook) = (true, now);
        var served = LeaseFaults.NoGrace ? TimeSpan.MaxValue : now - _servingSince;
        List<Reaping> due =
        [
            .. _leases
                .Where(each => each.Value.Due <= now && each.Value.Grace <= served && !_running.Contains(each.Key))
                .OrderBy(each => each.Value.Due)
                .Take(MaxRunning - _running.Count)
                .Select(each => new Reaping(each.Key, each.Value.Renewal)),
        ];
        _running.UnionWith(due.Select(reaping => reaping.Lease));
        return due;
    }

    /// <summary>The time since the last look counts against no lease.</summary>
    private void Resume(TimeSpan now)
    {
        _servingSince = now;
        foreach (var (lease, known) in _leases.Where(each => !each.Value.HasEnded).ToList())
            _leases[lease] = known with { Due = Min(known.Due + (now - _lastLook), now + lease.TimeToLive) };
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    /// <param name="Renewal">The last renewal; zero if the lease has ended.</param>
    /// <param name="Grace">How long the range must have served without an outage.</param>
    /// <param name="Due">Nothing is done before this time.</param>
    private readonly record struct Known(Timestamp Renewal, TimeSpan Grace, TimeSpan Due)
    {
        public bool HasEnded => Renewal.IsZero;
    }
}
