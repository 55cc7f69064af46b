using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>
/// Collects the changes for one answer, in any order of timestamps, and keeps the oldest ones that fit. If a limit is
/// exceeded, all changes with the newest timestamp are removed, and <see cref="UpTo"/> moves below it. So the selection
/// always has all changes of its time interval. The last remaining timestamp is never removed, however many commits
/// it has. But any number of keys can expire at one timestamp, so of these only the first are kept
/// (<see cref="IsCut"/>).
/// </summary>
internal sealed class ChangeSelection
{
    private readonly Dictionary<ulong, Group> _groups = [];
    private readonly PriorityQueue<Group, ulong> _newestFirst = new();
    private readonly KeyFilter? _filter;
    private readonly int _maxChanges;
    private readonly long _maxBytes;
    private readonly Timestamp _askedUpTo;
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
        UpTo = _askedUpTo = upTo;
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

    /// <summary>Whether expiries count as changes.</summary>
    public bool WithExpiries { get; init; }

    /// <summary>The expiries at the timestamp after <see cref="After"/> count only for keys above this one.</summary>
    public ReadOnlyMemory<byte> ExpiredKey { get; init; }

    /// <summary>Whether the selection has only the first expiries at <see cref="UpTo"/>, and nothing else.</summary>
    public bool IsCut => _groups.TryGetValue(UpTo.Value, out var group) && group.IsCut;

    /// <summary>The selection has all changes up to this timestamp.</summary>
    public Timestamp Resolved => IsCut ? UpTo.Previous : UpTo;

    /// <summary>Whether no limit has left a change out.</summary>
    internal bool IsWhole => Resolved == _askedUpTo;

    /// <summary>The number of changes.</summary>
    public int Count { get; private set; }

    /// <summary>Whether the timestamp is in the selection's time interval.</summary>
    public bool Contains(ulong timestamp) => timestamp > After.Value && timestamp <= UpTo.Value;

    /// <summary>Whether the key is selected.</summary>
    public bool Counts(ReadOnlySpan<byte> routingKey) => _filter?.Invoke(routingKey) ?? true;

    /// <summary>Whether the expiry of a key is selected, if its timestamp is.</summary>
    public bool CountsExpiry(ulong at, ReadOnlySpan<byte> routingKey) =>
        (at - 1 != After.Value || routingKey.SequenceCompareTo(ExpiredKey.Span) > 0) && Counts(routingKey);

    /// <summary>
    /// Adds a change, for which <see cref="Contains"/> and <see cref="Counts"/> or <see cref="CountsExpiry"/> must be
    /// true. The commits of one timestamp must come in the order of their keys, and so must its expiries.
    /// </summary>
    public void Add(in MvccChange change)
    {
        var timestamp = change.Version.Timestamp.Value;
        if (!_groups.TryGetValue(timestamp, out var group))
        {
            _groups[timestamp] = group = new Group(timestamp);
            _newestFirst.Enqueue(group, ulong.MaxValue - timestamp);
        }

        if (!change.IsExpiry)
        {
            group.Changes.Add(change);
        }
        else if (group.Expiries?.Count >= _maxChanges || group.ExpiryBytes >= _maxBytes)
        {
            // These expiries alone reach a limit, so no other timestamp is left.
            (group.IsCut, UpTo) = (true, change.Version.Timestamp);
            return;
        }
        else
        {
            (group.Expiries ??= []).Add(change);
            group.ExpiryBytes += change.Bytes;
        }

        group.Bytes += change.Bytes;
        Count++;
        _bytes += change.Bytes;
        while ((Count > _maxChanges || _bytes > _maxBytes) && _groups.Count > 1)
            RemoveNewest();
    }

    /// <summary>Returns the changes, ordered by timestamp, with expiries first, and then by key.</summary>
    public List<MvccChange> ToList()
    {
        var changes = new List<MvccChange>(Count);
        foreach (var group in _groups.Values.OrderBy(group => group.Timestamp))
        {
            if (group.Expiries is { } expiries)
                changes.AddRange(expiries);
            if (!group.IsCut)
                changes.AddRange(group.Changes);
        }

        return changes;
    }

    /// <summary>Forgets the changes, so that they can be offered again.</summary>
    internal void Clear()
    {
        _groups.Clear();
        _newestFirst.Clear();
        (Count, _bytes) = (0, 0);
    }

    /// <summary>More keys expire at a timestamp than were offered.</summary>
    internal void CutAt(Timestamp at)
    {
        if (_groups.TryGetValue(at.Value, out var group))
            (group.IsCut, UpTo) = (true, at);
    }

    private void RemoveNewest()
    {
        var newest = _newestFirst.Dequeue();
        _groups.Remove(newest.Timestamp);
        Count -= newest.Changes.Count + (newest.Expiries?.Count ?? 0);
        _bytes -= newest.Bytes;
        UpTo = new Timestamp(newest.Timestamp).Previous;
    }

    private sealed class Group(ulong timestamp)
    {
        public ulong Timestamp { get; } = timestamp;

        public List<MvccChange> Changes { get; } = [];

        public List<MvccChange>? Expiries { get; set; }

        /// <summary>Of changes and expiries.</summary>
        public long Bytes { get; set; }

        public long ExpiryBytes { get; set; }

        /// <summary>Whether expiries were left out.</summary>
        public bool IsCut { get; set; }
    }
}
