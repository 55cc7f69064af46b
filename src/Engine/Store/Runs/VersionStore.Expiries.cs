using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Runs;

/// <summary>The table's window of expiries covers all layers, so its entries are confirmed in all of them.</summary>
internal sealed partial class VersionStore
{
    /// <summary>One fetch confirms so many, also future ones. Otherwise a feed would chase the clock.</summary>
    private const int ExpiriesPerFetch = 2048;

    public bool HasExpiringVersions => Table.HasExpiringVersions || Stack?.Layers.Summary.FirstExpiry < Timestamp.Max;

    /// <summary>Adds the remembered expiries of an interval of keys to a selection.</summary>
    /// <returns>False if some may be missing. The selection is then unusable.</returns>
    /// <exception cref="FetchNeededException">The selection is unusable.</exception>
    public bool TryRecentExpiries(byte[] start, byte[]? end, ChangeSelection into)
    {
        if (!HasExpiringVersions)
            return true;
        var from = MvccStore.StartOf(into);
        if (Table.Expiries is not { } window || !window.Serves(from))
            return false;
        foreach (var place in window.Between(from, into.UpTo.Value))
        {
            if (!into.Contains(place.At) || into.IsCut)
                return true;
            if (!Counts(place))
                continue;
            if (TryFindBefore(place, out var version) is not null)
                throw new FetchNeededException([
                    .. window
                        .Between(place, Timestamp.Max.Previous.Value)
                        .Where(Counts)
                        .Take(ExpiriesPerFetch)
                        .Select(next => new LayerQuery(
                            QueryKind.Newest,
                            next.Key,
                            new(next.At - 1),
                            WithValues: false
                        )),
                ]);
            if (version.ExpiresAt.Value == place.At)
                into.Add(StoreView.ExpiryOf(place.Key, version));
        }

        return into.IsCut || window.Reaches(into.UpTo.Value);

        bool Counts(ExpiryWindow.Place place) =>
            MvccStore.IsWithin(place.Key.Span, start, end, end is not null)
            && into.CountsExpiry(place.At, place.Key.Span);
    }

    /// <summary>
    /// Whether a key of an interval may have expired in a time interval. Also true if memory cannot tell.
    /// </summary>
    public bool MayHaveExpiry(
        byte[] start,
        byte[]? end,
        Timestamp after,
        Timestamp upTo,
        ChangeSelection.KeyFilter? filter
    )
    {
        var from = new ExpiryWindow.Place(after.Next.Value, default);
        return Table.Expiries is not { } window
            || !window.Serves(from)
            || !window.Reaches(upTo.Value)
            || window
                .Between(from, upTo.Value)
                .Any(place =>
                    MvccStore.IsWithin(place.Key.Span, start, end, end is not null)
                    && (filter?.Invoke(place.Key.Span) ?? true)
                    && (TryFindBefore(place, out var version) is not null || version.ExpiresAt.Value == place.At)
                );
    }

    private LayerQuery? TryFindBefore(ExpiryWindow.Place expiry, out MvccVersion version) =>
        TryFind(expiry.Key, Timestamp.Zero, new(expiry.At - 1), withValue: false, out version);
}
