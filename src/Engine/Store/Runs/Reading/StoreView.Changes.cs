using System.Runtime.InteropServices;
using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>The walks of change feeds. They skip the blocks that have nothing of their time.</summary>
internal sealed partial class StoreView
{
    private readonly ExpiryWindow? _expiries = table?.Expiries;

    /// <summary>The change that the expiry of a version is.</summary>
    public static MvccChange ExpiryOf(ReadOnlyMemory<byte> key, MvccVersion version) =>
        new(key, new(version.ExpiresAt, IsTombstone: true, ExpiresAt: default, Value: default), version.Timestamp)
        {
            IsExpiry = true,
        };

    /// <summary>
    /// Selects commits without their values and without <see cref="MvccChange.Previous"/>, because the selection drops
    /// most of what it is offered.
    /// </summary>
    public ChangeCursor? Changes(ChangeCursor from, byte[]? end, ChangeSelection selection)
    {
        ThrowIfCollected(selection.After);
        using var cursor = NewWalk(ReadMode.PastCache, part =>
            (part.Newest > selection.After && part.Oldest <= selection.UpTo)
            || (selection.WithExpiries && part.FirstExpiry <= selection.UpTo && part.LastExpiry > selection.After)
        );
        cursor.Seek(from.Key, from.Timestamp);
        for (var examined = 0; cursor.IsBefore(end); examined++, cursor.Next())
        {
            if (examined == MvccLimits.MaxExaminedPerSlice)
                return PlaceOf(cursor);
            var key = cursor.Key;
            var head = cursor.Head;
            if (selection.Contains(head.Timestamp.Value) && selection.Counts(key))
                selection.Add(new(key.ToArray(), head, Timestamp.Zero));

            if (
                selection.WithExpiries
                && selection.Contains(head.ExpiresAt.Value)
                && selection.CountsExpiry(head.ExpiresAt.Value, key)
                && Find(key, head.ExpiresAt.Previous, withValue: false).Timestamp == head.Timestamp
            )
                selection.Add(ExpiryOf(key.ToArray(), head));
        }

        return null;
    }

    /// <summary>Whether a layer may have a later version before a commit than the table has named.</summary>
    public static bool MayLackPrevious(MvccChange change, Layers layers) =>
        !change.IsExpiry && (change.Previous.IsZero || change.Previous < layers.Summary.Newest);

    /// <summary>Fills a selection from the ordered result of <see cref="Changes"/>, with values.</summary>
    public void Select(IEnumerable<MvccChange> heads, ChangeSelection into)
    {
        foreach (var head in heads.TakeWhile(head => head.Version.Timestamp <= into.UpTo && !into.IsCut))
        {
            var at = head.Version.Timestamp;
            if (!head.IsExpiry)
                into.Add(
                    head with
                    {
                        Version = head.Version with
                        {
                            Value = Find(head.Key.Span, at, withValue: true).Value.ToArray(),
                        },
                    }
                );
            else if (into.CountsExpiry(at.Value, head.Key.Span))
                into.Add(head);
        }
    }

    /// <summary>Sets <see cref="MvccChange.Previous"/> of commits.</summary>
    public void FindPrevious(List<MvccChange> changes)
    {
        foreach (ref var change in CollectionsMarshal.AsSpan(changes))
        {
            if (!MayLackPrevious(change, layers))
                continue;
            var at = change.Version.Timestamp;
            var older = Find(change.Key.Span, at.Previous, withValue: false);
            change = change with { Previous = older.IsLiveAt(at) ? older.Timestamp : Timestamp.Zero };
        }
    }

    /// <summary>The window also gets versions that were replaced in time. Its readers confirm each entry.</summary>
    public bool FillExpiries()
    {
        ChangeCursor from;
        ulong last;
        lock (Gate)
        {
            if (_expiries?.Unfilled is not { } unfilled)
                return false;
            (from, last) = (unfilled, _expiries.End?.At ?? Timestamp.Max.Previous.Value);
        }

        var found = new List<ExpiryWindow.Place>();
        using var cursor = NewWalk(ReadMode.PastCache, part =>
            part.FirstExpiry.Value <= last && part.LastExpiry.Value >= _expiries.Start.At
        );
        cursor.Seek(from.Key, from.Timestamp);
        for (var examined = 0; cursor.IsValid && examined < ChangeScanner.MaxExamined; examined++, cursor.Next())
        {
            if (cursor.ExpiresAt > cursor.Timestamp)
                found.Add(new(cursor.ExpiresAt.Value, cursor.Key.ToArray()));
        }

        lock (Gate)
        {
            if (_expiries.Unfilled != from)
                return true; // another reader was faster
            found.ForEach(place => _expiries.Add(place.At, place.Key.Span));
            _expiries.Unfilled = cursor.IsValid ? PlaceOf(cursor) : null;
            return cursor.IsValid;
        }
    }
}
