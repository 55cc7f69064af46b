using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>
/// Removes the versions that the GC threshold has made unreadable, and moves live bytes out of sparse slab pages, in
/// slices.
/// <para>
/// The sweep goes from the end of the tree to its start, so it reaches the oldest version of a key first. It removes a
/// version at or below the threshold if there is a newer one at or below it, or if the version is a tombstone or
/// expired at the threshold. In the second case all older versions have already been removed. So no old version can
/// reappear, wherever a slice, a checkpoint or a crash interrupts the sweep. Each decision needs only the version and
/// its newer neighbour.
/// </para>
/// <para>
/// <see cref="Decided"/> is the threshold of the newest pass. Versions up to it may have been removed, so new versions
/// there are refused. Above it, every applied version still exists, unless a newer one at or below the store's
/// threshold supersedes it. While a checkpoint is written, <see cref="Decided"/> does not change (see
/// <see cref="MvccCheckpointCursor"/>).
/// </para>
/// </summary>
internal sealed class VersionCollector
{
    private readonly VersionSlabs _slabs;
    private readonly VersionTree _tree;
    private readonly VersionCounters _counters;
    private bool _passRunning;
    private Separator? _bound;

    public VersionCollector(VersionSlabs slabs, VersionTree tree, VersionCounters counters)
    {
        _slabs = slabs;
        _tree = tree;
        _counters = counters;
    }

    /// <summary>Versions up to this timestamp may have been removed.</summary>
    public Timestamp Decided { get; private set; }

    /// <summary>Restores the threshold from a checkpoint.</summary>
    public void Restore(Timestamp decided) => Decided = Timestamp.Later(Decided, decided);

    /// <summary>Whether there is work for a slice.</summary>
    public bool IsPending(Timestamp threshold) =>
        _passRunning || _slabs.EvacuationDue || (threshold > Decided && _counters.MayHoldGarbage);

    /// <summary>
    /// Runs a slice of whole leaves, until <paramref name="maxExamined"/> versions are examined or the pass is
    /// complete.
    /// </summary>
    public GcProgress Collect(Timestamp threshold, int maxExamined)
    {
        if (!_passRunning)
        {
            var pending = IsPending(threshold);
            Decided = Timestamp.Later(Decided, threshold);
            if (!pending)
                return GcProgress.Nothing;
            _slabs.MarkSparsePages();
            _passRunning = true;
            _bound = null;
        }

        var slice = default(GcProgress);
        while (slice.Examined < maxExamined && slice.MovedBytes < MvccLimits.MaxMovedBytesPerSlice)
        {
            var leaf = _tree.LeafBefore(_bound, out var lowFence);
            slice = Sweep(leaf, slice);
            _bound = lowFence;
            if (lowFence is null)
            {
                _passRunning = false;
                _slabs.ClearMarks();
                return slice with { PassComplete = true };
            }
        }

        return slice;
    }

    /// <summary>
    /// Removes all versions from a key on, in slices of whole leaves from the end. A pass of the collection may be
    /// under way.
    /// </summary>
    /// <returns>Whether more remain.</returns>
    public bool RemoveFrom(ReadOnlySpan<byte> start, int maxExamined)
    {
        for (var examined = 0; examined < maxExamined; )
        {
            var leaf = _tree.LeafBefore(bound: null, out _);
            var index = leaf.Count - 1;
            for (; index >= 0 && leaf.Entries[index].Key(_slabs).SequenceCompareTo(start) >= 0; index--)
            {
                var newer =
                    index > 0
                        ? new TreePosition(leaf, index - 1)
                        : new TreePosition(leaf.Previous, (leaf.Previous?.Count ?? 0) - 1);
                Remove(leaf.Entries[index], Neighbour(newer), older: null, slice: default);
            }

            var removed = leaf.Count - 1 - index;
            examined += removed;
            if (removed > 0)
                _tree.Keep(leaf, index < 0 ? 0 : ulong.MaxValue >> (63 - index));
            if (index >= 0 || removed == 0)
                return false;
        }

        return true;
    }

    private GcProgress Sweep(LeafBlock leaf, GcProgress slice)
    {
        var keep = 0UL;
        var examined = leaf.Count;

        // The next older entry that was kept, in this leaf or the next one. Its bytes have already been moved.
        var (olderLeaf, older) = (leaf.Next, 0);
        for (var index = leaf.Count - 1; index >= 0; index--)
        {
            var newer =
                index > 0
                    ? new TreePosition(leaf, index - 1)
                    : new TreePosition(leaf.Previous, (leaf.Previous?.Count ?? 0) - 1);
            if (IsGarbage(leaf, index, newer))
            {
                slice = Remove(leaf.Entries[index], Neighbour(newer), Neighbour(new(olderLeaf, older)), slice);
                continue;
            }

            if (_slabs.HasSparsePages)
                slice = slice with
                {
                    MovedBytes = slice.MovedBytes + Move(ref leaf.Entries[index], newer, new(olderLeaf, older)),
                };
            keep |= 1UL << index;
            (olderLeaf, older) = (leaf, index);
        }

        _tree.Keep(leaf, keep);
        return slice with { Examined = slice.Examined + examined };
    }

    private static VersionEntry? Neighbour(TreePosition position) => position.Leaf is null ? null : position.Entry;

    private bool IsGarbage(LeafBlock leaf, int index, TreePosition newer)
    {
        ref var entry = ref leaf.Entries[index];
        if (entry.Timestamp > Decided.Value)
            return false;
        if (!entry.IsLiveAt(_slabs, Decided.Value))
            return true;
        if (newer.Leaf is null || newer.Entry.Timestamp > Decided.Value)
            return false;
        return index > 0 ? leaf.ContinuesKey(_slabs, index) : leaf.ContinuesKeyOfPrevious(_slabs);
    }

    private GcProgress Remove(in VersionEntry entry, VersionEntry? newer, VersionEntry? older, GcProgress slice)
    {
        var freed = (long)entry.ValueLength;
        _counters.CountVersion(entry, -1);
        _slabs.Values.Release(entry.ValuePage, entry.StoredValueBytes);

        var keyIsShared = (newer is { } n && n.SharesKeyWith(entry)) || (older is { } o && o.SharesKeyWith(entry));
        var keyRemains =
            keyIsShared
            || (newer is { } n2 && LeafBlock.SameKey(_slabs, n2, entry))
            || (older is { } o2 && LeafBlock.SameKey(_slabs, o2, entry));
        if (!keyIsShared)
            _slabs.Keys.Release(entry.KeyPage, entry.KeyLength);
        if (!keyRemains)
        {
            freed += entry.KeyLength;
            _counters.Keys--;
            _counters.PayloadBytes -= entry.KeyLength;
            if (!entry.IsTombstone)
                _counters.LiveKeys--;
        }

        return slice with
        {
            FreedKeys = slice.FreedKeys + (keyRemains ? 0 : 1),
            FreedVersions = slice.FreedVersions + 1,
            FreedBytes = slice.FreedBytes + freed,
        };
    }

    private long Move(ref VersionEntry entry, TreePosition newer, TreePosition older)
    {
        var moved = 0L;
        if (_slabs.Values.IsSparse(entry.ValuePage))
        {
            var (page, length) = (entry.ValuePage, entry.StoredValueBytes);
            var value = entry.ToVersion(_slabs).Value.Span;
            entry.StoreValue(_slabs, value, entry.ExpiresAt(_slabs));
            _slabs.Values.Release(page, length);
            moved += length;
        }

        // Versions that share their key's bytes must stay neighbours, so bytes that an older version still shares are
        // not moved. Normally this does not happen: the sweep has already moved all older versions, and later ones
        // share with those. But a mistake here would free bytes in use.
        if (!_slabs.Keys.IsSparse(entry.KeyPage) || (older.Leaf is not null && older.Entry.SharesKeyWith(entry)))
            return moved;

        var before = entry;
        if (older.Leaf is not null && LeafBlock.SameKey(_slabs, older.Entry, entry))
        {
            entry.ShareKey(older.Entry);
        }
        else
        {
            entry.StoreKey(_slabs, before.Key(_slabs));
            moved += entry.KeyLength;
        }

        if (newer.Leaf is null || !newer.Entry.SharesKeyWith(before))
            _slabs.Keys.Release(before.KeyPage, before.KeyLength);
        return moved;
    }
}
