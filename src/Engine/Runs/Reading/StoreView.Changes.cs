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
    /// Leaves <see cref="MvccChange.Previous"/> of commits to <see cref="FindPrevious"/>, because the selection drops
    /// most of what it is offered.
    /// </summary>
    public ChangeCursor? Changes(ChangeCursor from, byte[]? end, ChangeSelection selection)
    {
        ThrowIfCollected(selection.After);
        var cursor = NewCursor(ReadMode.PastCache, part =>
            (part.Newest > selection.After && part.Oldest <= selection.UpTo)
            || (selection.WithExpiries && part.FirstExpiry <= selection.UpTo)
        );
        cursor.Seek(from.Key, from.Timestamp);
        for (var examined = 0; cursor.IsBefore(end); examined++, cursor.Next())
        {
            if (examined == MvccLimits.MaxExaminedPerSlice)
                return PlaceOf(cursor);
            var (key, head) = (cursor.Key, cursor.Head);
            if (selection.Contains(head.Timestamp.Value) && selection.Counts(key.Span))
            {
                var row = VersionScans.Copy(cursor);
                selection.Add(new(row.Key, row.Version, Timestamp.Zero));
            }

            if (
                selection.WithExpiries
                && selection.Contains(head.ExpiresAt.Value)
                && selection.CountsExpiry(head.ExpiresAt.Value, key.Span)
                && Find(key.Span, head.ExpiresAt.Previous, withValue: false).Timestamp == head.Timestamp
            )
                selection.Add(ExpiryOf(key.ToArray(), head));
        }

        return null;
    }

    /// <summary>Sets <see cref="MvccChange.Previous"/> of commits.</summary>
    public void FindPrevious(List<MvccChange> changes)
    {
        foreach (ref var change in CollectionsMarshal.AsSpan(changes))
        {
            if (change.IsExpiry)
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
        var cursor = NewCursor(ReadMode.PastCache, part => part.FirstExpiry.Value <= last);
        cursor.Seek(from.Key, from.Timestamp);
        for (var examined = 0; cursor.IsValid && examined < ChangeScanner.MaxExamined; examined++, cursor.Next())
        {
            if (cursor.Head.ExpiresAt > cursor.Timestamp)
                found.Add(new(cursor.Head.ExpiresAt.Value, cursor.Key.ToArray()));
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
