using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>
/// Collects the changes for one answer, in any order of timestamps, and keeps the oldest ones that fit. If a limit is
/// exceeded, all changes with the newest timestamp are removed, and <see cref="UpTo"/> moves below it. So the selection
/// always has all changes of its time interval. The last remaining timestamp is never removed, however many changes it
/// has.
/// </summary>
public sealed class ChangeSelection
{
    private readonly Dictionary<ulong, Group> _groups = [];
    private readonly PriorityQueue<Group, ulong> _newestFirst = new();
    private readonly KeyFilter? _filter;
    private readonly int _maxChanges;
    private readonly long _maxBytes;
    private long _bytes;

    /// <summary>Creates an empty selection for a time interval.</summary>
    /// <param name="after">Exclusive lower bound.</param>
    /// <param name="upTo">Inclusive upper bound. All versions up to it must be offered to the selection.</param>
    /// <param name="maxChanges">At least 1.</param>
    /// <param name="maxBytes">The most bytes of keys and values; at least 1.</param>
    /// <param name="filter">Selects keys; null for all keys.</param>
    public ChangeSelection(Timestamp after, Timestamp upTo, int maxChanges, long maxBytes, KeyFilter? filter)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxChanges, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxBytes, 1);
        After = after;
        UpTo = upTo;
        _maxChanges = maxChanges;
        _maxBytes = maxBytes;
        _filter = filter;
    }

    /// <summary>Whether a routing key is selected.</summary>
    public delegate bool KeyFilter(ReadOnlySpan<byte> routingKey);

    /// <summary>Exclusive lower bound.</summary>
    public Timestamp After { get; }

    /// <summary>Inclusive upper bound. It never rises.</summary>
    public Timestamp UpTo { get; private set; }

    /// <summary>The number of changes.</summary>
    public int Count { get; private set; }

    /// <summary>Whether the timestamp is in the selection's time interval.</summary>
    public bool Contains(ulong timestamp) => timestamp > After.Value && timestamp <= UpTo.Value;

    /// <summary>Whether the key is selected.</summary>
    public bool Counts(ReadOnlySpan<byte> routingKey) => _filter?.Invoke(routingKey) ?? true;

    /// <summary>
    /// Adds a change, for which <see cref="Contains"/> and <see cref="Counts"/> must be true. Changes with the same
    /// timestamp must come in the order of their keys.
    /// </summary>
    public void Add(in MvccChange change)
    {
        var timestamp = change.Version.Timestamp.Value;
        if (!_groups.TryGetValue(timestamp, out var group))
        {
            _groups[timestamp] = group = new Group(timestamp);
            _newestFirst.Enqueue(group, ulong.MaxValue - timestamp);
        }

        group.Changes.Add(change);
        group.Bytes += change.Bytes;
        Count++;
        _bytes += change.Bytes;
        while ((Count > _maxChanges || _bytes > _maxBytes) && _groups.Count > 1)
            RemoveNewest();
    }

    /// <summary>Returns the changes, ordered by timestamp and then by key.</summary>
    public List<MvccChange> ToList()
    {
        var changes = new List<MvccChange>(Count);
        foreach (var group in _groups.Values.OrderBy(group => group.Timestamp))
            changes.AddRange(group.Changes);
        return changes;
    }

    private void RemoveNewest()
    {
        var newest = _newestFirst.Dequeue();
        _groups.Remove(newest.Timestamp);
        Count -= newest.Changes.Count;
        _bytes -= newest.Bytes;
        UpTo = new Timestamp(newest.Timestamp).Previous;
    }

    private sealed class Group(ulong timestamp)
    {
        public ulong Timestamp { get; } = timestamp;

        public List<MvccChange> Changes { get; } = [];

        public long Bytes { get; set; }
    }
}
