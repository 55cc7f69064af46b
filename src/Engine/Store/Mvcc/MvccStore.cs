using System.Buffers;
using System.Runtime.CompilerServices;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>
/// The versions of all keys of a range: an ordered map from routing keys to version chains. It can be read at any
/// timestamp from <see cref="GcThreshold"/> on.
/// <para>
/// <b>Threads.</b> The owner synchronizes. Calls that change the store exclude all others; reads may run at the same
/// time. Memory returned by a read is immutable and stays valid, also after the lock is released.
/// </para>
/// <para>
/// <b>Content.</b> The visible content depends only on the applied versions and <see cref="GcThreshold"/>. For each key
/// it has all versions above the threshold. It also has the newest one at or below it, unless that is a tombstone or
/// expired at the threshold. The order of versions and the progress of garbage collection are visible only in the
/// counters. So all replicas of a range have the same content.
/// </para>
/// <para>
/// <b>Duties of the owner.</b> A record that is logged while the threshold is T has only versions above T. At a restart
/// the owner loads all blocks of one checkpoint. Then it replays the log from the LSN at which that checkpoint began,
/// including the changes of the threshold. This restores the exact content.
/// </para>
/// </summary>
internal sealed partial class MvccStore
{
    private readonly VersionSlabs _slabs = new();
    private readonly VersionTree _tree;
    private readonly VersionCounters _counters = new();
    private readonly VersionCollector _collector;
    private MvccCheckpointCursor? _checkpoint;
    private ulong _oldest = ulong.MaxValue;
    private ulong _newest;
    private bool _isLoading = true;

    /// <summary>Creates an empty store.</summary>
    public MvccStore()
    {
        _tree = new(_slabs);
        _collector = new(_slabs, _tree, _counters);
    }

    /// <summary>Timestamps below it cannot be read. It only grows.</summary>
    public Timestamp GcThreshold { get; private set; }

    /// <summary>
    /// Versions up to this timestamp are refused, because the versions that superseded them may have been collected. At
    /// most <see cref="GcThreshold"/>.
    /// </summary>
    public Timestamp CollectedThreshold => _collector.Decided;

    /// <summary>The number of keys in memory, including those with only tombstones.</summary>
    public long Keys => _counters.Keys;

    /// <summary>
    /// The number of keys whose newest version is not a tombstone. Expired ones count until they are collected.
    /// </summary>
    public long LiveKeys => _counters.LiveKeys;

    /// <summary>The number of versions in memory, including tombstones.</summary>
    public long Versions => _counters.Versions;

    /// <summary>Bytes of keys, each counted once, and of the values of all versions.</summary>
    public long PayloadBytes => _counters.PayloadBytes;

    /// <summary>
    /// Bytes that the store has allocated, including dead and reserved ones and its structure, but not the keys of
    /// separators.
    /// </summary>
    public long AllocatedBytes => _slabs.AllocatedBytes + _tree.AllocatedBytes;

    /// <summary>
    /// Whether <see cref="CollectSlice"/> has work: a pass is unfinished, the threshold may have made versions
    /// unreadable, or more than a third of the slab pages is dead.
    /// </summary>
    public bool CollectionPending => _collector.IsPending(CollectableThreshold);

    /// <summary>What scans may skip, in this store and in all layers under it.</summary>
    internal EmptyIntervals EmptyIntervals { get; init; } =
        new(EmptyIntervals.DefaultMinKeys, EmptyIntervals.DefaultMaxIntervals);

    // For tests of the structure.
    internal (VersionSlabs Slabs, VersionTree Tree, VersionCounters Counters) Parts => (_slabs, _tree, _counters);

    private Timestamp CollectableThreshold => _checkpoint is null ? GcThreshold : CollectedThreshold;

    /// <summary>Whether this timestamp can be read.</summary>
    public bool CanReadAt(Timestamp at) => at >= GcThreshold;

    /// <summary>
    /// Returns the newest version up to <paramref name="at"/>; false if it is a tombstone or expired at
    /// <paramref name="at"/>.
    /// </summary>
    /// <exception cref="InvalidOperationException">
    /// <see cref="CanReadAt"/> is false. Callers must check it first.
    /// </exception>
    public bool TryGet(ReadOnlySpan<byte> key, Timestamp at, out MvccVersion version)
    {
        ThrowIfCollected(at);
        var position = _tree.Seek(key, at.Value);
        if (IsAt(position, key) && position.Entry.IsLiveAt(_slabs, at.Value))
        {
            version = position.Entry.ToVersion(_slabs);
            return true;
        }

        version = default;
        return false;
    }

    /// <summary>
    /// Adds the versions of an interval of keys and a time interval, including tombstones and expired ones, ordered by
    /// key and then newest first. It examines every version of these keys, unless the whole store has none as new.
    /// </summary>
    /// <param name="start">Inclusive start; empty for the first key.</param>
    /// <param name="end">Exclusive end, if there is one.</param>
    /// <param name="hasEnd">Whether the interval has an end.</param>
    /// <param name="after">Exclusive lower bound of the timestamps.</param>
    /// <param name="upTo">Inclusive upper bound of the timestamps.</param>
    /// <param name="limit">The most versions to add; at least 1.</param>
    /// <param name="into">Receives the versions.</param>
    /// <exception cref="InvalidOperationException">
    /// <see cref="CanReadAt"/> is false for <paramref name="after"/>, so versions may have been collected.
    /// </exception>
    public void Changes(
        ReadOnlySpan<byte> start,
        ReadOnlySpan<byte> end,
        bool hasEnd,
        Timestamp after,
        Timestamp upTo,
        int limit,
        List<MvccRow> into
    )
    {
        ThrowIfCollected(after);
        if (_newest <= after.Value || (hasEnd && start.SequenceCompareTo(end) >= 0))
            return;
        var added = 0;
        var (leaf, index) = _tree.Seek(start, ulong.MaxValue);
        var to = hasEnd ? _tree.Seek(end, ulong.MaxValue) : TreePosition.End;
        for (; leaf is not null; leaf = leaf.Next, index = 0)
        {
            var isLast = ReferenceEquals(leaf, to.Leaf);
            var count = isLast ? to.Index : leaf.Count;
            for (; index < count; index++)
            {
                ref var entry = ref leaf.Entries[index];
                if (entry.Timestamp <= after.Value || entry.Timestamp > upTo.Value)
                    continue;
                into.Add(
                    new(_slabs.Keys.Memory(entry.KeyPage, entry.KeyOffset, entry.KeyLength), entry.ToVersion(_slabs))
                );
                if (++added == limit)
                    return;
            }

            if (isLast)
                return;
        }
    }

    /// <summary>Adds the versions of one key in a time interval, newest first.</summary>
    /// <exception cref="InvalidOperationException">
    /// <see cref="CanReadAt"/> is false for <paramref name="after"/>, so versions may have been collected.
    /// </exception>
    public void ChangesOf(ReadOnlySpan<byte> key, Timestamp after, Timestamp upTo, int limit, List<MvccVersion> into)
    {
        ThrowIfCollected(after);
        if (_newest <= after.Value)
            return;
        var added = 0;
        var position = _tree.Seek(key, upTo.Value);
        while (added < limit && IsAt(position, key) && position.Entry.Timestamp > after.Value)
        {
            into.Add(position.Entry.ToVersion(_slabs));
            added++;
            var (leaf, index) = position;
            position = index + 1 < leaf!.Count ? new(leaf, index + 1) : new(leaf.Next, 0);
        }
    }

    /// <summary>
    /// Adds the visible rows of an interval of keys at a timestamp, in descending order. It stops at the start of the
    /// interval or at a limit: <paramref name="limit"/>, <paramref name="maxBytes"/> (which the last row may exceed) or
    /// <see cref="MvccLimits.MaxExaminedPerSlice"/>. Ascending scans go through <see cref="CopyFrom"/>.
    /// </summary>
    /// <param name="keys">The interval.</param>
    /// <param name="at">The timestamp of the snapshot.</param>
    /// <param name="limit">The most rows; at least 1.</param>
    /// <param name="maxBytes">The slice ends after this many bytes of keys and values; at least 1.</param>
    /// <param name="keysOnly">Whether to omit the values.</param>
    /// <param name="into">Receives the rows.</param>
    /// <param name="finder">Is told each key that the scan passes.</param>
    /// <exception cref="InvalidOperationException">
    /// <see cref="CanReadAt"/> is false. Callers must check it first.
    /// </exception>
    internal MvccScanResult ScanBackwards(
        KeySpan keys,
        Timestamp at,
        int limit,
        int maxBytes,
        bool keysOnly,
        List<MvccRow> into,
        DeadKeyFinder? finder
    )
    {
        ThrowIfCollected(at);
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(maxBytes, 1);
        if (!keys.EndsAfter(keys.Start))
            return default;
        var from = SeekWhole(keys.Start, Timestamp.Max);
        var to = keys.End is null ? TreePosition.End : SeekWhole(keys.End, Timestamp.Max);
        return new ReverseScanner(_slabs, _tree, at.Value, limit, maxBytes, keysOnly, into, finder).Scan(from, to);
    }

    /// <summary>Adds a version. Idempotent. Versions may come in any order.</summary>
    /// <param name="key">At most <see cref="MvccLimits.MaxKeyBytes"/> bytes.</param>
    /// <param name="timestamp">Neither <see cref="Timestamp.Zero"/> nor <see cref="Timestamp.Max"/>.</param>
    /// <param name="tombstone">
    /// Whether the key is deleted. A tombstone has no expiry, and its value is data of the owner about the deletion.
    /// </param>
    /// <param name="expiresAt">The value is absent from this timestamp on; zero if it never expires.</param>
    /// <param name="value">At most <see cref="MvccLimits.MaxValueBytes"/> bytes. It is copied.</param>
    /// <returns>
    /// False if nothing changed: the version already exists, a newer one at or below <see cref="GcThreshold"/>
    /// supersedes it, or it is not above <see cref="CollectedThreshold"/>.
    /// </returns>
    /// <exception cref="ArgumentException">An argument is outside its limits.</exception>
    public bool Apply(
        ReadOnlySpan<byte> key,
        Timestamp timestamp,
        bool tombstone,
        Timestamp expiresAt,
        ReadOnlySpan<byte> value
    )
    {
        ThrowIfInvalid(key, timestamp, tombstone, expiresAt, value);
        _isLoading = false;
        return timestamp > CollectedThreshold && Add(key, timestamp.Value, tombstone, expiresAt.Value, value);
    }

    /// <summary>
    /// Raises the threshold; a lower one is ignored. Timestamps below it can no longer be read.
    /// <see cref="CollectSlice"/> frees the memory.
    /// </summary>
    public void SetGcThreshold(Timestamp threshold) => GcThreshold = Timestamp.Later(GcThreshold, threshold);

    /// <summary>
    /// Does a part of the garbage collection: removes versions that cannot be read any more, and moves live bytes out
    /// of sparse pages. It never changes the visible content.
    /// </summary>
    /// <param name="maxKeysExamined">
    /// The number of versions to examine, rounded up to whole blocks of 64; at least 1.
    /// </param>
    public GcProgress CollectSlice(int maxKeysExamined)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxKeysExamined, 1);
        _isLoading = false;
        return _collector.Collect(CollectableThreshold, maxKeysExamined);
    }

    /// <summary>
    /// Begins a fuzzy checkpoint. The owner must remember its LSN at the same moment. A previous, unfinished checkpoint
    /// ends.
    /// </summary>
    public MvccCheckpointCursor BeginCheckpoint() => _checkpoint = new(CollectedThreshold, GcThreshold);

    /// <summary>
    /// Begins to copy the versions of a key and all later ones, in the form of a checkpoint. A previous, unfinished
    /// checkpoint ends.
    /// </summary>
    /// <param name="start">The first key.</param>
    /// <param name="gcThreshold">The threshold that the copy gets. Nothing above it may have been collected.</param>
    public MvccCheckpointCursor BeginCopy(ReadOnlySpan<byte> start, Timestamp gcThreshold)
    {
        if (gcThreshold < CollectedThreshold)
            throw new ArgumentOutOfRangeException(
                nameof(gcThreshold),
                gcThreshold,
                $"versions up to {CollectedThreshold} have been collected"
            );
        return _checkpoint = new(CollectedThreshold, gcThreshold, new Separator(start.ToArray(), ulong.MaxValue));
    }

    /// <summary>
    /// Removes versions of a key and all later ones, from the end of the store, because they belong to another range
    /// now. It changes visible content, so the owner must have stopped reading these keys.
    /// </summary>
    /// <param name="start">The first key to remove.</param>
    /// <param name="maxExamined">
    /// The number of versions to remove, rounded up to whole blocks of 64; at least 1.
    /// </param>
    /// <returns>Whether more remain.</returns>
    public bool RemoveSlice(ReadOnlySpan<byte> start, int maxExamined)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxExamined, 1);
        _isLoading = false;
        return _collector.RemoveFrom(start, maxExamined);
    }

    /// <summary>Writes the next block of a checkpoint.</summary>
    /// <param name="cursor">The cursor from the last call of <see cref="BeginCheckpoint"/>.</param>
    /// <param name="output">Receives exactly one block.</param>
    /// <param name="maxBytes">The largest block. A single larger version gets a block of its own.</param>
    /// <returns>Whether more blocks follow. An empty store has one block, which is needed too.</returns>
    /// <exception cref="InvalidOperationException">
    /// The checkpoint is complete, has ended, or is not the newest one.
    /// </exception>
    public bool WriteSlice(MvccCheckpointCursor cursor, IBufferWriter<byte> output, int maxBytes)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxBytes, 1);
        if (!ReferenceEquals(cursor, _checkpoint))
            throw new InvalidOperationException("The checkpoint has ended.");
        var from = cursor.Last is { } last ? _tree.Seek(last.Key, last.Timestamp - 1) : _tree.Seek([], ulong.MaxValue);
        var more = CheckpointBlockWriter.Write(_slabs, from, cursor, output, maxBytes);
        if (!more)
            EndCheckpoint(cursor);
        return more;
    }

    /// <summary>
    /// Ends an unfinished checkpoint, so that the collector can continue. Does nothing if it has already ended.
    /// </summary>
    public void EndCheckpoint(MvccCheckpointCursor cursor)
    {
        if (ReferenceEquals(_checkpoint, cursor))
            _checkpoint = null;
    }

    /// <summary>
    /// Loads a block of a checkpoint and its thresholds. All blocks must be loaded in the order in which they were
    /// written, into a new store, before any other change.
    /// </summary>
    /// <exception cref="InvalidDataException">
    /// The block is malformed or out of order. The store is then unusable.
    /// </exception>
    /// <exception cref="InvalidOperationException">The store has already been changed.</exception>
    [MethodImpl(Compiled.AtOnce)]
    public void LoadBlock(ReadOnlySpan<byte> block)
    {
        if (!_isLoading)
            throw new InvalidOperationException("Blocks must be loaded before anything is applied or collected.");
        var reader = new CheckpointBlockReader(block);
        _collector.Restore(reader.Decided);
        SetGcThreshold(reader.GcThreshold);
        while (reader.Read())
        {
            if (reader.Timestamp.IsZero || reader.Timestamp == Timestamp.Max)
                throw new InvalidDataException($"The block has a version at {reader.Timestamp}.");
            var position = _tree.Locate(reader.Key, reader.Timestamp.Value);
            if (position.Leaf != _tree.Last || position.Index != _tree.Last.Count)
                throw new InvalidDataException("The versions of the block are out of order.");
            Insert(
                position,
                reader.Key,
                reader.Timestamp.Value,
                reader.IsTombstone,
                reader.ExpiresAt.Value,
                reader.Value
            );
        }
    }

    /// <summary>
    /// Returns a key that divides the store into halves of about the same size: the first key of the upper half. Null
    /// if there are fewer than two keys. Walks over the whole index (about ten milliseconds per million versions), so
    /// call it rarely.
    /// </summary>
    public byte[]? SplitKeyNearMiddle()
    {
        var passed = 0L;
        for (var leaf = _tree.First; leaf is not null; leaf = leaf.Next)
        {
            for (var index = 0; index < leaf.Count; index++)
            {
                ref var entry = ref leaf.Entries[index];
                var isFirst = index == 0 && leaf.Previous is null;
                var continues =
                    !isFirst && (index > 0 ? leaf.ContinuesKey(_slabs, index) : leaf.ContinuesKeyOfPrevious(_slabs));
                if (!isFirst && !continues && passed * 2 >= PayloadBytes)
                    return entry.Key(_slabs).ToArray();
                passed += entry.ValueLength + (continues ? 0 : entry.KeyLength);
            }
        }

        // The last key has more than half of all bytes, so it becomes the upper half.
        if (Keys < 2)
            return null;
        var last = _tree.Last;
        return last.Entries[last.Count - 1].Key(_slabs).ToArray();
    }

    /// <summary>
    /// Returns about how many bytes a checkpoint of the versions from a key on has. Walks over their index, as
    /// <see cref="SplitKeyNearMiddle"/> does.
    /// </summary>
    public long MeasureFrom(ReadOnlySpan<byte> key)
    {
        const int BytesAroundVersion = 16;
        var bytes = 0L;
        for (var (leaf, index) = _tree.Seek(key, ulong.MaxValue); leaf is not null; (leaf, index) = (leaf.Next, 0))
        {
            for (; index < leaf.Count; index++)
                bytes += BytesAroundVersion + leaf.Entries[index].KeyLength + leaf.Entries[index].ValueLength;
        }

        return bytes;
    }

    private static void ThrowIfInvalid(
        ReadOnlySpan<byte> key,
        Timestamp timestamp,
        bool tombstone,
        Timestamp expiresAt,
        ReadOnlySpan<byte> value
    )
    {
        if (key.Length > MvccLimits.MaxKeyBytes)
            throw new ArgumentException(
                $"The key has {key.Length} bytes; the limit is {MvccLimits.MaxKeyBytes}.",
                nameof(key)
            );
        if (value.Length > MvccLimits.MaxValueBytes)
            throw new ArgumentException(
                $"The value has {value.Length} bytes; the limit is {MvccLimits.MaxValueBytes}.",
                nameof(value)
            );
        if (timestamp.IsZero || timestamp == Timestamp.Max)
            throw new ArgumentException($"No version can have the timestamp {timestamp}.", nameof(timestamp));
        if (tombstone && !expiresAt.IsZero)
            throw new ArgumentException("A tombstone cannot have an expiry.", nameof(tombstone));
    }

    internal void ThrowIfCollected(Timestamp at)
    {
        if (at < GcThreshold)
            throw new InvalidOperationException(
                $"Timestamp {at} is below the GC threshold {GcThreshold}; check CanReadAt first."
            );
    }

    private bool IsAt(TreePosition position, ReadOnlySpan<byte> key) =>
        position.Leaf is { } leaf && leaf.HasKey(_slabs, position.Index, key);

    private bool Add(ReadOnlySpan<byte> key, ulong timestamp, bool tombstone, ulong expiresAt, ReadOnlySpan<byte> value)
    {
        var position = _tree.Locate(key, timestamp);
        var (leaf, index) = position;
        if (index < leaf!.Count && leaf.Entries[index].Timestamp == timestamp && leaf.HasRoutedKey(_slabs, index, key))
            return false;
        if (
            timestamp <= GcThreshold.Value
            && TryNewer(position, key, out var newer)
            && newer.Entry.Timestamp <= GcThreshold.Value
        )
            return false;
        EmptyIntervals.NoteVersion(key);
        Insert(position, key, timestamp, tombstone, expiresAt, value);
        _recent?.Add(key, timestamp);
        if (expiresAt != 0)
            _expiries?.Add(expiresAt, key);
        return true;
    }

    private void Insert(
        TreePosition position,
        ReadOnlySpan<byte> key,
        ulong timestamp,
        bool tombstone,
        ulong expiresAt,
        ReadOnlySpan<byte> value
    )
    {
        _oldest = Math.Min(_oldest, timestamp);
        _newest = Math.Max(_newest, timestamp);
        var entry = new VersionEntry
        {
            Timestamp = timestamp,
            Flags = tombstone ? VersionFlags.Tombstone : VersionFlags.None,
        };
        var hasOlder = TryOlder(position, key, out var older);
        var hasNewer = TryNewer(position, key, out var newer);
        if (hasOlder)
        {
            entry.ShareKey(older.Entry);
        }
        else if (hasNewer)
        {
            entry.ShareKey(newer.Entry);
        }
        else
        {
            entry.StoreKey(_slabs, key);
            _counters.Keys++;
            _counters.PayloadBytes += key.Length;
        }

        entry.StoreValue(_slabs, value, expiresAt);
        _counters.CountVersion(entry, 1);
        if (!hasNewer)
        {
            var olderIsLive = hasOlder && !older.Entry.IsTombstone;
            _counters.LiveKeys += (tombstone ? 0 : 1) - (olderIsLive ? 1 : 0);
        }

        _tree.Insert(position, key, entry);
    }

    private bool TryOlder(TreePosition position, ReadOnlySpan<byte> key, out TreePosition older)
    {
        var (leaf, index) = position;
        older = position;
        if (index < leaf!.Count)
            return leaf.HasRoutedKey(_slabs, index, key);
        older = new(leaf.Next, 0);
        return IsAt(older, key);
    }

    private bool TryNewer(TreePosition position, ReadOnlySpan<byte> key, out TreePosition newer)
    {
        var (leaf, index) = position;
        newer = new(leaf, index - 1);
        if (index > 0)
            return leaf!.HasRoutedKey(_slabs, index - 1, key);
        newer = new(leaf!.Previous, (leaf.Previous?.Count ?? 0) - 1);
        return IsAt(newer, key);
    }
}
