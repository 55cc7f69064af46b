using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests;

/// <summary>Short ways to ask a store for the versions of a key.</summary>
internal static class StoreReads
{
    public static int History(this MvccStore store, ReadOnlySpan<byte> key, int limit, List<MvccVersion> into) =>
        store.History(key, Timestamp.Max, limit, into, changesOnly: false);

    /// <summary>The newest visible version, which may be a tombstone or expired.</summary>
    public static bool TryGetNewest(this MvccStore store, ReadOnlySpan<byte> key, out MvccVersion version)
    {
        List<MvccVersion> newest = [];
        var exists = store.History(key, limit: 1, newest) > 0;
        version = newest.FirstOrDefault();
        return exists;
    }
}
