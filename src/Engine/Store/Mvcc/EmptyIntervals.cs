using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>
/// Remembers where scans have found only deleted and expired keys, so that later scans skip them. Otherwise reading the
/// head of a queue would step over every message that the retention still keeps.
/// <para>
/// Invariant: no key of a remembered interval is live at the interval's timestamp, or has a version above it. So a read
/// at or above that timestamp finds neither rows nor changes there. This is a fact about the versions of one store, and
/// rests on nothing that leaders promise: the store reports each version that it adds, whatever its timestamp, and the
/// key leaves its interval. Forgetting an interval is always safe.
/// </para>
/// Pure. The store's owner synchronizes.
/// </summary>
/// <remarks>
/// A scan within a one-request transaction skips nothing on a replica with runs.
/// </remarks>
/// <param name="minKeys">Fewer dead keys in a row cost less to step over than to remember.</param>
/// <param name="maxIntervals">The most intervals that a scan leaves. Writes can then divide each one once.</param>
internal sealed class EmptyIntervals(int minKeys, int maxIntervals)
{
    public const int DefaultMinKeys = 64;
    public const int DefaultMaxIntervals = 128;

    /// <summary>A scan outside the owner's lock teaches nothing if more versions were added while it ran.</summary>
    public const int MaxVersionsDuringScan = 1024;

    /// <summary>In the order of their keys. They may touch, and never overlap.</summary>
    private readonly List<Known> _known = [];

    /// <summary>The keys of the latest versions, by their numbers; null while no scan can need them.</summary>
    private byte[][]? _written;

    private long _versions;
    private long _watchedUpTo;

    /// <summary>The side on which a write has bounded an interval.</summary>
    private enum Side
    {
        None,
        Start,
        End,
    }

    public int MinKeys => minKeys;

    public int Count => _known.Count;

    /// <summary>Returns the parts of an interval in which a read must look, in ascending order.</summary>
    /// <param name="keys">The keys that it reads.</param>
    /// <param name="at">The snapshot of a scan, or the timestamp after which changes are wanted.</param>
    public List<KeySpan> Subtract(KeySpan keys, Timestamp at)
    {
        var parts = new List<KeySpan>(1);
        var start = keys.Start;
        for (var index = FirstEndingAfter(_known, start); index < _known.Count; index++)
        {
            var known = _known[index];
            if (!keys.EndsAfter(known.Keys.Start))
                break;
            if (at < known.Since && !EmptyIntervalFaults.SkipAtOlderSnapshot)
                continue;
            known.UsedAt = Timestamp.Later(known.UsedAt, at);
            if (known.Keys.StartsAfter(start))
                parts.Add(new(start, known.Keys.Start));
            if (known.Keys.End is not { } end || !keys.EndsAfter(end))
                return parts;
            start = end;
        }

        parts.Add(keys with { Start = start });
        return parts;
    }

    /// <summary>The store is about to add a version of a key.</summary>
    public void NoteVersion(ReadOnlySpan<byte> key)
    {
        if (_versions < _watchedUpTo)
            (_written ??= new byte[MaxVersionsDuringScan][])[_versions % MaxVersionsDuringScan] = key.ToArray();
        else
            _written = null;
        _versions++;
        if (!EmptyIntervalFaults.IgnoreWrites)
            RemoveKey(_known, key);
    }

    /// <summary>
    /// A scan may begin that runs outside the owner's lock. It can miss the versions that are added from now on.
    /// </summary>
    /// <returns>What the scan passes to <see cref="Learn"/>.</returns>
    public long Watch()
    {
        _watchedUpTo = _versions + MaxVersionsDuringScan;
        return _versions;
    }

    /// <summary>Remembers what a scan has found.</summary>
    /// <param name="found">Intervals whose keys were all dead at the snapshot, and had no later versions.</param>
    /// <param name="at">The scan's snapshot.</param>
    /// <param name="watch">What <see cref="Watch"/> has returned; null if the scan has held the owner's lock.</param>
    public void Learn(List<DeadKeys> found, Timestamp at, long? watch)
    {
        var firstMissed = EmptyIntervalFaults.IgnoreWritesDuringScan ? _versions : watch ?? _versions;
        if (_versions - firstMissed > MaxVersionsDuringScan)
            return;
        var learned = found.ConvertAll(dead => new Known(dead.Keys, at, dead.Count) { UsedAt = at });
        learned.Sort((left, right) => left.Keys.Start.AsSpan().SequenceCompareTo(right.Keys.Start));
        for (var version = firstMissed; version < _versions; version++)
            RemoveKey(learned, _written![version % MaxVersionsDuringScan]);
        foreach (var known in learned)
        {
            Insert(known);
            while (_known.Count > maxIntervals)
                MakeRoom(at);
        }
    }

    /// <summary>Forgets all, also what running scans will find. For changes that do not add versions singly.</summary>
    public void Clear()
    {
        _known.Clear();
        _versions += MaxVersionsDuringScan + 1;
    }

    private static int FirstEndingAfter(List<Known> all, ReadOnlySpan<byte> key)
    {
        var (low, high) = (0, all.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (all[middle].Keys.EndsAfter(key))
                high = middle;
            else
                low = middle + 1;
        }

        return low;
    }

    /// <summary>
    /// Nobody knows on which side of the key the dead keys lie, so the first write leaves both sides. Further writes
    /// only shorten these. Otherwise a producer would leave an interval between every two of its messages.
    /// </summary>
    private static void RemoveKey(List<Known> all, ReadOnlySpan<byte> key)
    {
        var index = FirstEndingAfter(all, key);
        if (index == all.Count || all[index].Keys.StartsAfter(key))
            return;
        var known = all[index];
        all.RemoveAt(index);
        byte[] next = [.. key, 0];
        if (known.CutAt != Side.End && known.Keys.EndsAfter(next))
            all.Insert(index, known with { Keys = known.Keys with { Start = next }, CutAt = Side.Start });
        if (known.CutAt != Side.Start && !key.SequenceEqual(known.Keys.Start))
            all.Insert(index, known with { Keys = known.Keys with { End = key.ToArray() }, CutAt = Side.End });
    }

    /// <summary>It replaces what it overlaps, because its scan could not skip that.</summary>
    private void Insert(Known learned)
    {
        var (start, end) = learned.Keys;
        var index = FirstEndingAfter(_known, start);
        while (index < _known.Count && learned.Keys.EndsAfter(_known[index].Keys.Start))
        {
            var old = _known[index];
            _known.RemoveAt(index);
            if (learned.Keys.StartsAfter(old.Keys.Start))
                _known.Insert(index++, old with { Keys = old.Keys with { End = start } });
            if (end is not null && old.Keys.EndsAfter(end))
                _known.Insert(index, old with { Keys = old.Keys with { Start = end } });
        }

        _known.Insert(index, learned);
    }

    /// <summary>
    /// Joins two intervals that touch, or forgets one that touches no other, whichever costs later scans least. Only
    /// this joins intervals, because the result has the later timestamp: a transaction whose snapshot is a moment older
    /// than the last deletion must still skip the old part of a queue.
    /// </summary>
    private void MakeRoom(Timestamp now)
    {
        var (cheapest, lowest) = (0, double.MaxValue);
        for (var index = 0; index < _known.Count; index++)
        {
            var cost = double.MaxValue;
            if (TouchesNext(index))
                cost = CostOfJoin(_known[index], _known[index + 1], now);
            else if (index == 0 || !TouchesNext(index - 1))
                cost = _known[index].DeadKeys / (1 + (MillisecondsBetween(_known[index].UsedAt, now) / 1000));
            if (cost < lowest)
                (cheapest, lowest) = (index, cost);
        }

        if (TouchesNext(cheapest))
            _known[cheapest + 1] = Join(_known[cheapest], _known[cheapest + 1]);
        _known.RemoveAt(cheapest);
    }

    private static Known Join(Known left, Known right) =>
        new(
            new(left.Keys.Start, right.Keys.End),
            Timestamp.Later(left.Since, right.Since),
            left.DeadKeys + right.DeadKeys
        )
        {
            UsedAt = Timestamp.Later(left.UsedAt, right.UsedAt),
        };

    private bool TouchesNext(int index) =>
        index + 1 < _known.Count && _known[index].Keys.End.AsSpan().SequenceEqual(_known[index + 1].Keys.Start);

    /// <summary>Scans below the later timestamp lose the keys of the earlier interval. They soon become rare.</summary>
    private static double CostOfJoin(Known left, Known right, Timestamp now)
    {
        if (left.Since == right.Since)
            return 0;
        var (earlier, later) = left.Since < right.Since ? (left, right) : (right, left);
        return earlier.DeadKeys / (1 + MillisecondsBetween(later.Since, now));
    }

    private static double MillisecondsBetween(Timestamp earlier, Timestamp later) =>
        Math.Max(0, later.Milliseconds - earlier.Milliseconds);

    /// <param name="Keys">The interval.</param>
    /// <param name="Since">Reads from this timestamp on may skip it.</param>
    /// <param name="DeadKeys">About how many steps that saves. Both sides of a write keep the whole number.</param>
    private sealed record Known(KeySpan Keys, Timestamp Since, long DeadKeys)
    {
        public Side CutAt { get; init; }

        /// <summary>The latest snapshot that has found or skipped it.</summary>
        public Timestamp UsedAt { get; set; }
    }
}
