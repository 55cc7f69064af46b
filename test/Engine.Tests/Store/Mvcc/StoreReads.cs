using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Runs;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests;

/// <summary>Short ways to ask a store for its versions.</summary>
internal static class StoreReads
{
    public static int History(this MvccStore store, ReadOnlySpan<byte> key, int limit, List<MvccVersion> into)
    {
        // A call ends early behind large values.
        var (before, upTo) = (into.Count, Timestamp.Max);
        while (true)
        {
            var known = into.Count;
            new TableWalks(store).History(key, upTo, limit - (known - before), into, changesOnly: false);
            if (into.Count == known || into[^1].Timestamp <= store.GcThreshold)
                break;
            upTo = into[^1].Timestamp.Previous;
        }

        return into.Count - before;
    }

    public static MvccScanResult Scan(
        this MvccStore store,
        ReadOnlySpan<byte> start,
        ReadOnlySpan<byte> end,
        bool hasEnd,
        Timestamp at,
        int limit,
        int maxBytes,
        bool reverse,
        bool keysOnly,
        List<MvccRow> into
    ) =>
        new TableWalks(store).Scan(
            new(start.ToArray(), hasEnd ? end.ToArray() : null, at, limit, maxBytes, reverse, keysOnly),
            new RowList(into)
        );

    /// <summary>The newest visible version, which may be a tombstone or expired.</summary>
    public static bool TryGetNewest(this MvccStore store, ReadOnlySpan<byte> key, out MvccVersion version)
    {
        List<MvccVersion> newest = [];
        var exists = store.History(key, limit: 1, newest) > 0;
        version = newest.FirstOrDefault();
        return exists;
    }
}
