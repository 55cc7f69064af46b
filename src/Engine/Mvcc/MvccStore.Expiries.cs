using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Mvcc;

/// <summary>
/// Finds the expiries of a time interval without a walk, while somebody follows the changes. An expiry is not stored:
/// it follows from a version that no newer one replaced in time.
/// </summary>
public sealed partial class MvccStore
{
    private ExpiryWindow? _expiries;

    /// <summary>Whether any version in memory has an expiry.</summary>
    internal bool HasExpiringVersions => _counters.Expiring > 0;

    /// <summary>
    /// Begins to remember the expiries from the beginning of a selection on, unless the remembered ones begin there or
    /// later. So readers at different places do not move the window back and forth.
    /// </summary>
    /// <returns>Whether <see cref="FillExpiries"/> has work that may help the selection.</returns>
    internal bool RememberExpiries(ChangeSelection selection, int maxEntries)
    {
        var start = StartOf(selection);
        var order = _expiries?.Start.CompareTo(start.At, start.Key.Span) ?? -1;
        if (_expiries?.Unfilled is not null)
            return order <= 0;
        if (order >= 0)
            return false;
        _expiries = new(start with { Key = start.Key.ToArray() }, maxEntries);
        return true;
    }

    /// <summary>Does a slice of the walk that finds the expiries. The store may change between two slices.</summary>
    /// <returns>Whether more remain.</returns>
    internal bool FillExpiries()
    {
        if (_expiries is not { Unfilled: { } cursor } window)
            return false;
        var (leaf, index) = _tree.Seek(cursor.Key, cursor.Timestamp.Value);
        for (var examined = 0; leaf is not null && examined < ChangeScanner.MaxExamined; (leaf, index) = (leaf.Next, 0))
        {
            for (examined++; leaf.MayExpire && index < leaf.Count; index++, examined++)
            {
                if (ChangeScanner.ExpiryOf(_slabs, leaf, index) is not 0 and var at)
                    window.Add(at, leaf.Entries[index].Key(_slabs));
            }
        }

        window.Unfilled = leaf is null
            ? null
            : new ChangeCursor(leaf.Entries[index].Key(_slabs).ToArray(), new(leaf.Entries[index].Timestamp));
        return leaf is not null;
    }

    /// <summary>Adds the remembered expiries of an interval of keys to a selection.</summary>
    /// <returns>False if some may be missing. The selection is then unusable.</returns>
    internal bool TryRecentExpiries(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, bool hasEnd, ChangeSelection into)
    {
        if (!HasExpiringVersions)
            return true;
        if (_expiries is not { } window || !window.Serves(StartOf(into)))
            return false;
        foreach (var (at, key) in window.Between(StartOf(into), into.UpTo.Value))
        {
            if (!into.Contains(at) || into.IsCut)
                return true;
            if (
                IsWithin(key.Span, start, end, hasEnd)
                && into.CountsExpiry(at, key.Span)
                && FindExpiring(key.Span, at) is { } version
            )
                into.Add(ChangeScanner.ExpiryAsChange(_slabs, version.Entry));
        }

        return into.IsCut || window.Reaches(into.UpTo.Value);
    }

    /// <summary>
    /// Whether a key of an interval may have expired in a time interval. Also true if not all expiries of that time are
    /// remembered.
    /// </summary>
    internal bool MayHaveExpiry(
        ReadOnlySpan<byte> start,
        ReadOnlySpan<byte> end,
        bool hasEnd,
        Timestamp after,
        Timestamp upTo,
        ChangeSelection.KeyFilter? filter
    )
    {
        var from = new ExpiryWindow.Place(after.Next.Value, default);
        if (_expiries is not { } window || !window.Serves(from) || !window.Reaches(upTo.Value))
            return true;
        foreach (var (at, key) in window.Between(from, upTo.Value))
        {
            if (
                IsWithin(key.Span, start, end, hasEnd)
                && (filter?.Invoke(key.Span) ?? true)
                && FindExpiring(key.Span, at) is not null
            )
                return true;
        }

        return false;
    }

    private static ExpiryWindow.Place StartOf(ChangeSelection selection) =>
        new(selection.After.Next.Value, selection.ExpiredKey);

    /// <summary>Returns the version that a key has just before a timestamp, if it expires then.</summary>
    private TreePosition? FindExpiring(ReadOnlySpan<byte> key, ulong at)
    {
        var position = _tree.Seek(key, at - 1);
        return IsAt(position, key) && position.Entry.ExpiresAt(_slabs) == at ? position : null;
    }
}
