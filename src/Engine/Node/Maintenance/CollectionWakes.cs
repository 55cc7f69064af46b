using GrainDb.Engine.State;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Maintenance;

/// <summary>
/// Says when a range that is out of memory is woken, so that it collects and gives its disk space back. A replica that
/// is unloaded tells from which GC threshold on that is worth it. For an eventual partition, the threshold is the time
/// up to which a round forgets dead keys. These notes end with the process, so each large range that has told nothing
/// since the start is woken once, and a small one for its next <see cref="Erasure"/>. Not thread-safe.
/// </summary>
internal sealed class CollectionWakes(TimeProvider time)
{
    /// <summary>
    /// After the start, and between two wakes of a range. Longer than a woken range stays in memory, so that one that
    /// cannot collect, as during a backup, does not stay for ever.
    /// </summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMinutes(15);

    /// <summary>On a full disk, after a wake that has elected no leader. Writes wait for that space.</summary>
    public static readonly TimeSpan RetryPause = TimeSpan.FromMinutes(1);

    /// <summary>Between two searches. Each wakes at most one range.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly long _started = time.GetTimestamp();
    private readonly Dictionary<RangeId, Timestamp?> _thresholds = [];
    private readonly Dictionary<RangeId, long> _woken = [];

    // The woken ranges that have had no leader at any search since.
    private readonly HashSet<RangeId> _unelected = [];
    private long _searched = time.GetTimestamp();

    /// <summary>The look after the start does not wait then.</summary>
    public bool IsDiskFull { get; set; }

    /// <param name="range">A range whose replica is unloaded.</param>
    /// <param name="threshold">The GC threshold that would free much of it; null if none would.</param>
    public void Note(RangeId range, Timestamp? threshold) => _thresholds[range] = threshold;

    /// <summary>A replica is unloaded without telling anything, so its last note is outdated.</summary>
    public void DropNote(RangeId range) => _thresholds.Remove(range);

    /// <summary>Whether a range can free much: its retention allows a threshold that it has not reached.</summary>
    public bool IsRipe(RangeId range, Timestamp reached, Timestamp allowed) =>
        _thresholds.GetValueOrDefault(range) is { } wanted && reached < wanted && wanted <= allowed;

    /// <summary>Returns the range to wake now; null if there is none.</summary>
    /// <param name="unloaded">This node's unloaded ranges, with the thresholds that they may have.</param>
    /// <param name="leaderless">This node's ranges without a leader. A failed election leaves a replica open.</param>
    /// <param name="isLarge">Whether a range has enough files to be worth a look. May read the disk.</param>
    public RangeId? TakeDue(
        IEnumerable<(RangeId Range, Timestamp Allowed)> unloaded,
        IEnumerable<RangeId> leaderless,
        Func<RangeId, bool> isLarge
    )
    {
        if (time.GetElapsedTime(_searched) < Interval)
            return null;
        _searched = time.GetTimestamp();
        _unelected.IntersectWith(leaderless);
        foreach (var (range, allowed) in unloaded)
        {
            if (_woken.TryGetValue(range, out var woken) && time.GetElapsedTime(woken) < Pause)
                continue;
            if (
                _thresholds.ContainsKey(range)
                    ? IsRipe(range, Timestamp.Zero, allowed)
                    : NeedsLook(range, allowed, isLarge)
            )
                return Wake(range);
        }

        // Retries come last, so that ranges without a majority do not keep the others from their first wake.
        if (!IsDiskFull || _unelected.Count == 0)
            return null;
        var oldest = _unelected.MinBy(range => _woken[range]);
        return time.GetElapsedTime(_woken[oldest]) >= RetryPause ? Wake(oldest) : null;
    }

    /// <summary>Removes what is kept about deleted ranges.</summary>
    public void Forget(Func<RangeId, bool> isGone)
    {
        foreach (var range in _thresholds.Keys.Union(_woken.Keys).Where(isGone).ToList())
        {
            _thresholds.Remove(range);
            _woken.Remove(range);
            _unelected.Remove(range);
        }
    }

    private RangeId Wake(RangeId range)
    {
        _woken[range] = _searched;
        _unelected.Add(range);
        return range;
    }

    private bool NeedsLook(RangeId range, Timestamp allowed, Func<RangeId, bool> isLarge)
    {
        if (time.GetElapsedTime(_started) < Pause && !IsDiskFull)
            return false;
        if (isLarge(range))
            return true;
        Note(range, Erasure.NextAfter(allowed));
        return false;
    }
}
