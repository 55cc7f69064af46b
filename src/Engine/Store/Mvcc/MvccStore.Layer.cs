using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>
/// The store as one layer of a range with runs. These reads show all that it has, whatever its threshold.
/// </summary>
internal sealed partial class MvccStore
{
    /// <summary>No version is older.</summary>
    internal Timestamp Oldest => new(_oldest);

    /// <summary>No version is newer.</summary>
    internal Timestamp Newest => new(_newest);

    /// <summary>
    /// Whether memory ran out in the middle of a change. Views that are still open must not read it then.
    /// </summary>
    internal bool IsTorn { get; set; }

    internal static MvccStore Of(IEnumerable<MvccRow> rows)
    {
        var store = new MvccStore();
        foreach (var (key, version) in rows)
            store.Apply(key.Span, version.Timestamp, version.IsTombstone, version.ExpiresAt, version.Value.Span);
        return store;
    }

    /// <summary>
    /// An empty store that goes on with this one's threshold, and with what it remembers for scans and feeds.
    /// </summary>
    internal MvccStore NewSuccessor() =>
        new()
        {
            GcThreshold = GcThreshold,
            EmptyIntervals = EmptyIntervals,
            _expiries = _expiries,
            _recent = _recent?.Restart(Newest),
        };

    /// <summary>The newest version of a key up to a timestamp. Its timestamp is zero if there is none.</summary>
    internal MvccVersion FindUpTo(ReadOnlySpan<byte> key, Timestamp at) =>
        SeekWhole(key, at) is var position && IsAt(position, key) ? position.Entry.ToVersion(_slabs) : default;

    /// <summary>Fills a span with the versions from a place on, and returns their number.</summary>
    /// <param name="key">The key of that place.</param>
    /// <param name="at">Its timestamp.</param>
    /// <param name="snapshot">It leaves out the versions that newer ones hide at this timestamp; zero for none.</param>
    /// <param name="into">Gets the versions.</param>
    internal int CopyFrom(ReadOnlySpan<byte> key, Timestamp at, Timestamp snapshot, Span<TableRow> into)
    {
        // A search costs about as much as so many steps.
        const int MaxPassed = 64;
        var (count, passed, isHidden) = (0, 0, false);
        var (leaf, index) = SeekWhole(key, at);
        while (leaf is not null && count < into.Length)
        {
            if (index >= leaf.Count)
            {
                (leaf, index) = (leaf.Next, 0);
                continue;
            }

            var continuesKey = index > 0 ? leaf.ContinuesKey(_slabs, index) : leaf.ContinuesKeyOfPrevious(_slabs);
            if (continuesKey && isHidden)
            {
                if (++passed == MaxPassed)
                    (leaf, index) = _tree.Seek(leaf.Entries[index].Key(_slabs), 0);
                else
                    index++;
                continue;
            }

            ref var row = ref into[count++];
            row.Entry = leaf.Entries[index++];
            row.KeyPage = _slabs.Keys.Page(row.Entry.KeyPage);
            row.ValuePage = _slabs.Values.Page(row.Entry.ValuePage);
            row.ExpiresAt = row.Entry.ExpiresAt(_slabs);
            row.ContinuesKey = continuesKey;
            (passed, isHidden) = (0, row.Entry.Timestamp <= snapshot.Value);
        }

        return count;
    }

    /// <summary>Returns the last key before a key, or of all; null if there is none.</summary>
    internal byte[]? KeyBefore(byte[]? key)
    {
        var (leaf, index) = SeekWhole(key, Timestamp.Max);
        if (key is null || leaf is null)
            (leaf, index) = (_tree.Last, _tree.Last.Count);
        else if (index == 0)
        {
            leaf = leaf.Previous;
            index = leaf?.Count ?? 0;
        }

        return index == 0 ? null : leaf!.Entries[index - 1].Key(_slabs).ToArray();
    }

    private TreePosition SeekWhole(ReadOnlySpan<byte> key, Timestamp at)
    {
        ObjectDisposedException.ThrowIf(IsTorn, this);
        return _tree.Seek(key, at.Value);
    }
}
