using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Changes;

/// <summary>
/// Merges the changes of several sources, which are ranges of one keyspace, into the one order of a feed: by version,
/// then by routing key. A change is delivered once every source is resolved up to its version. So the writes of one
/// transaction come together, whichever ranges they are in, and each change always has the same position.
/// <para>
/// The expiries at a timestamp come before its commits. They can arrive in several answers, and are delivered as soon
/// as all those of lower keys are known. For that the sources must be in the order of their keys. Not thread-safe.
/// </para>
/// </summary>
internal sealed class ChangeMerger
{
    private readonly Source[] _sources;
    private readonly Queue<(FeedPosition Position, int Source, RangeChange Change)> _ready = new();
    private readonly FeedPosition _from;

    /// <summary>Creates a feed that continues after a position.</summary>
    /// <param name="from">The position to continue from.</param>
    /// <param name="sources">The number of sources.</param>
    public ChangeMerger(FeedPosition from, int sources)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(sources, 1);
        _from = from;
        _sources =
        [
            .. Enumerable.Range(0, sources).Select(_ => new Source(from.CompleteUpTo) { ExpiredKey = from.ExpiredKey }),
        ];
        Position = from;
    }

    /// <summary>The position after the last delivered change.</summary>
    public FeedPosition Position { get; private set; }

    /// <summary>The version up to which every source is complete.</summary>
    public Timestamp Resolved => _sources.Min(source => source.Frontier);

    /// <summary>The highest version that waits for other sources; zero if none does.</summary>
    public Timestamp HighestWaiting => _sources.Max(source => source.Highest);

    /// <summary>Bytes of the keys and values that were added and not yet delivered.</summary>
    public long WaitingBytes { get; private set; }

    /// <summary>The version up to which a source was read. Its next request begins there.</summary>
    public Timestamp FrontierOf(int source) => _sources[source].Frontier;

    /// <summary>The next request's <see cref="RangeChanges.ExpiredKey"/>.</summary>
    public ReadOnlyMemory<byte> ExpiredKeyOf(int source) => _sources[source].ExpiredKey;

    /// <summary>Whether a source has changes that were not delivered yet.</summary>
    public bool HasWaiting(int source) => _sources[source].Count > 0;

    /// <summary>Adds a source's answer to a request that began at or below its frontier.</summary>
    public void Add(int source, RangeChangesResult answer)
    {
        var to = _sources[source];
        foreach (var change in answer.Changes)
        {
            if (to.Has(change))
                continue; // already received with an earlier answer
            to.Changes.Enqueue(change);
            to.Count++;
            to.Highest = Timestamp.Later(to.Highest, change.Version);
            WaitingBytes += change.Bytes;
        }

        if (answer.Resolved > to.Frontier)
            (to.Frontier, to.ExpiredKey) = (answer.Resolved, default);
        if (answer.Changes is [.., var last] && !to.Has(last))
            to.ExpiredKey = last.Key; // above the frontier, an answer has only expiries
    }

    /// <summary>Takes the next complete changes.</summary>
    /// <param name="maxChanges">At least 1.</param>
    /// <param name="maxBytes">
    /// The most bytes of keys and values. The change that reaches the limit is still included.
    /// </param>
    /// <returns>
    /// Changes with the position after each. If all complete changes have been delivered, it is empty, and
    /// <see cref="Position"/> advances to <see cref="Resolved"/>.
    /// </returns>
    public List<(FeedPosition Position, RangeChange Change)> Take(int maxChanges, long maxBytes)
    {
        var taken = new List<(FeedPosition, RangeChange)>();
        if (_ready.Count == 0)
            Merge();
        while (taken.Count < maxChanges && maxBytes > 0 && _ready.TryDequeue(out var next))
        {
            Release(next.Source, next.Change);
            maxBytes -= next.Change.Bytes;
            Position = next.Position;
            taken.Add((next.Position, next.Change));
        }

        if (_ready.Count == 0 && taken.Count == 0 && Resolved > Position.CompleteUpTo && Resolved >= _from.Timestamp)
            Position = new(Resolved, Delivered: 0, _from.Incarnation);
        return taken;
    }

    /// <summary>Moves the changes for which all sources are complete to the delivery queue.</summary>
    private void Merge()
    {
        var resolved = Resolved;
        var complete = new List<(int Source, RangeChange Change)>();
        for (var index = 0; index < _sources.Length; index++)
        {
            while (_sources[index].Changes.TryPeek(out var change) && change.Version <= resolved)
                complete.Add((index, _sources[index].Changes.Dequeue()));
        }

        // The expiries just above, as far as the first source that may still have more of them.
        for (var index = 0; index < _sources.Length; index++)
        {
            while (
                _sources[index].Changes.TryPeek(out var change)
                && change.IsExpiry
                && change.Version.Previous == resolved
            )
                complete.Add((index, _sources[index].Changes.Dequeue()));
            if (_sources[index].Frontier == resolved)
                break;
        }

        complete.Sort(
            static (left, right) =>
                left.Change.Version != right.Change.Version ? left.Change.Version.CompareTo(right.Change.Version)
                : left.Change.IsExpiry != right.Change.IsExpiry ? right.Change.IsExpiry.CompareTo(left.Change.IsExpiry)
                : left.Change.Key.Span.SequenceCompareTo(right.Change.Key.Span)
        );
        for (int first = 0, end; first < complete.Count; first = end)
        {
            var version = complete[first].Change.Version;
            end = first + 1;
            if (complete[first].Change.IsExpiry)
            {
                MergeExpiry(complete[first].Source, complete[first].Change);
                continue;
            }

            while (end < complete.Count && complete[end].Change.Version == version)
                end++;
            MergeOne(version, complete.GetRange(first, end - first));
        }
    }

    /// <summary>Queues an expiry, unless the reader has already come to the commits of its timestamp.</summary>
    private void MergeExpiry(int source, RangeChange change)
    {
        if (change.Version == _from.Timestamp && _from.Delivered > 0)
            Release(source, change);
        else
            _ready.Enqueue(
                (new(change.Version, Delivered: 0, _from.Incarnation) { ExpiredKey = change.Key }, source, change)
            );
    }

    /// <summary>
    /// Queues all commits of one version. The reader may already have received a part of the first version.
    /// The delete of a key that did not exist is no change. But it counts in positions, because nodes of earlier
    /// versions deliver it, and their cursors must mean the same here.
    /// </summary>
    private void MergeOne(Timestamp version, List<(int Source, RangeChange Change)> changes)
    {
        for (var index = 0; index < changes.Count; index++)
        {
            var (source, change) = changes[index];
            if ((version == _from.Timestamp && index < _from.Delivered) || (change.Deleted && change.Previous.IsZero))
            {
                Release(source, change);
                continue;
            }

            var isLast = index + 1 == changes.Count;
            _ready.Enqueue((new FeedPosition(version, isLast ? 0 : index + 1, _from.Incarnation), source, change));
        }
    }

    /// <summary>Notes that a change waits no longer.</summary>
    private void Release(int source, RangeChange change)
    {
        var from = _sources[source];
        if (--from.Count == 0)
            from.Highest = Timestamp.Zero;
        WaitingBytes -= change.Bytes;
    }

    private sealed class Source(Timestamp frontier)
    {
        /// <summary>The version up to which the source was read.</summary>
        public Timestamp Frontier { get; set; } = frontier;

        /// <summary>The key up to which the expiries just above the frontier were read; empty for none.</summary>
        public ReadOnlyMemory<byte> ExpiredKey { get; set; }

        /// <summary>Changes above the version up to which all sources are complete.</summary>
        public Queue<RangeChange> Changes { get; } = new();

        /// <summary>The number of changes that were not delivered yet.</summary>
        public int Count { get; set; }

        /// <summary>The highest version among them; zero if there are none.</summary>
        public Timestamp Highest { get; set; }

        /// <summary>Whether a change was read already.</summary>
        public bool Has(RangeChange change) =>
            change.Version <= Frontier
            || (
                change.IsExpiry
                && change.Version.Previous == Frontier
                && change.Key.Span.SequenceCompareTo(ExpiredKey.Span) <= 0
            );
    }
}
