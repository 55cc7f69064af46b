namespace GrainDb.Engine.Mvcc;

/// <summary>
/// Finds the expiries of a time interval without a walk, while somebody follows the changes. An expiry is not stored:
/// it follows from a version that no newer one replaced in time.
/// </summary>
internal sealed partial class MvccStore
{
    private ExpiryWindow? _expiries;

    /// <summary>Null while nobody follows expiries.</summary>
    internal ExpiryWindow? Expiries => _expiries;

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

    internal static ExpiryWindow.Place StartOf(ChangeSelection selection) =>
        new(selection.After.Next.Value, selection.ExpiredKey);
}
