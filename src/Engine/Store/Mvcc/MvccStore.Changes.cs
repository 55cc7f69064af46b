using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>Finds the changes of a time interval, from the recent versions or with a walk over all versions.</summary>
internal sealed partial class MvccStore
{
    private RecentVersions? _recent;

    /// <summary>The latest large deletions, whose tombstones are not remembered one by one; null for none.</summary>
    public RecentDeletion? RecentDeletion => _recent?.Deletion;

    /// <summary>
    /// The store remembers all versions after this timestamp in the order of time; null while it does not remember any.
    /// </summary>
    public Timestamp? RecentAfter => _recent?.CompleteAfter;

    /// <summary>The memory of the remembered versions, which <see cref="AllocatedBytes"/> leaves out.</summary>
    internal long RecentBytes => (_recent?.AllocatedBytes ?? 0) + (_expiries?.AllocatedBytes ?? 0);

    /// <summary>
    /// Begins to remember added versions, so that <see cref="TryRecentChanges"/> finds them without a walk. Only a
    /// limited number is kept, and the oldest are forgotten first.
    /// </summary>
    /// <param name="newest">At or above every version in the store.</param>
    /// <param name="maxVersions">The most that it keeps.</param>
    internal void RememberRecent(Timestamp newest, int maxVersions) => _recent ??= new(newest, maxVersions);

    /// <summary>
    /// Begins to add the tombstones of a large deletion, in ascending order. They would push all other recent versions
    /// out, so only their interval is remembered. <see cref="EndDeletion"/> must follow before the gate opens.
    /// </summary>
    public void BeginDeletion() => _recent?.IsInDeletion = true;

    /// <summary>Ends what <see cref="BeginDeletion"/> has begun.</summary>
    public void EndDeletion(ReadOnlySpan<byte> first, ReadOnlySpan<byte> last, Timestamp commit) =>
        _recent?.EndDeletion(new(first.ToArray(), [.. last, 0], commit));

    /// <summary>Stops remembering recent versions and expiries.</summary>
    public void ForgetRecent() => (_recent, _expiries) = (null, null);

    /// <summary>Adds the remembered changes of an interval of keys to a selection.</summary>
    /// <param name="start">Inclusive start; empty for the first key.</param>
    /// <param name="end">Exclusive end, if there is one.</param>
    /// <param name="hasEnd">Whether the interval has an end.</param>
    /// <param name="selection">The selection with its time interval.</param>
    /// <param name="mayOmitDeletion">Whether the tombstones of <see cref="RecentDeletion"/> may be missing.</param>
    /// <returns>
    /// False if not all versions after the selection's lower bound are remembered. Then nothing was added.
    /// </returns>
    /// <exception cref="InvalidOperationException">
    /// The selection begins below <see cref="GcThreshold"/>. Callers must check this first.
    /// </exception>
    public bool TryRecentChanges(
        ReadOnlySpan<byte> start,
        ReadOnlySpan<byte> end,
        bool hasEnd,
        ChangeSelection selection,
        bool mayOmitDeletion = false
    )
    {
        ThrowIfCollected(selection.After);
        if (_recent is null || selection.After < _recent.CompleteAfter)
            return false;
        if (!mayOmitDeletion && _recent.Deletion?.MayHaveChanged(start, end, hasEnd, selection.After) == true)
            return false;
        foreach (ref readonly var entry in _recent.After(selection.After))
        {
            if (!selection.Contains(entry.Timestamp))
                break;
            if (!IsWithin(entry.Key, start, end, hasEnd) || !selection.Counts(entry.Key))
                continue;
            var position = _tree.Seek(entry.Key, entry.Timestamp);
            if (!IsAt(position, entry.Key) || position.Entry.Timestamp != entry.Timestamp)
                throw new InvalidOperationException(
                    $"The version at {new Timestamp(entry.Timestamp)} is remembered but missing in the tree, "
                        + "so the store is corrupt."
                );
            selection.Add(ChangeScanner.ChangeAt(_slabs, position.Leaf!, position.Index));
        }

        return true;
    }

    /// <summary>
    /// Whether an interval of keys may have changes in a time interval. Also true if not all versions of that time are
    /// remembered.
    /// </summary>
    /// <param name="start">Inclusive start; empty for the first key.</param>
    /// <param name="end">Exclusive end, if there is one.</param>
    /// <param name="hasEnd">Whether the interval has an end.</param>
    /// <param name="after">Exclusive lower bound of the time.</param>
    /// <param name="upTo">Inclusive upper bound.</param>
    /// <param name="filter">Selects keys; null for all keys.</param>
    public bool MayHaveRecentChange(
        ReadOnlySpan<byte> start,
        ReadOnlySpan<byte> end,
        bool hasEnd,
        Timestamp after,
        Timestamp upTo,
        ChangeSelection.KeyFilter? filter
    )
    {
        if (_recent is null || after < _recent.CompleteAfter)
            return true;
        if (_recent.Deletion?.MayHaveChanged(start, end, hasEnd, after) == true)
            return true;
        foreach (ref readonly var entry in _recent.After(after))
        {
            if (entry.Timestamp > upTo.Value)
                break;
            if (IsWithin(entry.Key, start, end, hasEnd) && (filter?.Invoke(entry.Key) ?? true))
                return true;
        }

        return false;
    }

    /// <summary>
    /// Does one part of a walk over an interval of keys, and selects the changes of a time interval. Between two parts,
    /// versions may be added above the selection's upper bound, and garbage may be collected up to its lower bound.
    /// </summary>
    /// <param name="cursor">The position of the walk.</param>
    /// <param name="end">Exclusive end, if there is one.</param>
    /// <param name="hasEnd">Whether the interval has an end.</param>
    /// <param name="selection">Receives the changes.</param>
    /// <returns>The position of the next part; null if the walk is complete.</returns>
    /// <exception cref="InvalidOperationException">
    /// The selection begins below <see cref="GcThreshold"/>. Callers must check this first.
    /// </exception>
    public ChangeCursor? Changes(ChangeCursor cursor, ReadOnlySpan<byte> end, bool hasEnd, ChangeSelection selection)
    {
        ThrowIfCollected(selection.After);
        if (hasEnd && cursor.Key.AsSpan().SequenceCompareTo(end) >= 0)
            return null;
        var to = hasEnd ? _tree.Seek(end, ulong.MaxValue) : TreePosition.End;
        var from = _tree.Seek(cursor.Key, cursor.Timestamp.Value);
        if (from == to)
            return null;
        var next = new ChangeScanner(_slabs, selection).Scan(from, to);
        return next.Leaf is null ? null : new(next.Entry.Key(_slabs).ToArray(), new(next.Entry.Timestamp));
    }

    internal static bool IsWithin(
        ReadOnlySpan<byte> key,
        ReadOnlySpan<byte> start,
        ReadOnlySpan<byte> end,
        bool hasEnd
    ) => key.SequenceCompareTo(start) >= 0 && (!hasEnd || key.SequenceCompareTo(end) < 0);
}
