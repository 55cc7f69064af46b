using GrainDb.Engine.Mvcc;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Runs;

/// <summary>Reads the past from a walk, which may still have versions that the GC threshold hides.</summary>
internal static class VersionReads
{
    /// <summary>Few, because the walk of a store without layers holds the gate.</summary>
    private const int MaxExaminedPerExport = 4096;

    /// <summary>
    /// Adds the visible versions of a key up to a timestamp, newest first, including tombstones and expired ones. It
    /// may end one version after it has <see cref="KeyLimits.MaxScanPageBytes"/>.
    /// </summary>
    /// <param name="upTo">It must be above the threshold, unless nothing was ever collected.</param>
    /// <param name="changesOnly">
    /// Leaves out the tombstones of a key that did not exist. A transaction leaves these, and needs them to conflict
    /// with other writers.
    /// </param>
    public static void History(
        this IVersionWalks store,
        ReadOnlySpan<byte> key,
        Timestamp upTo,
        int limit,
        List<MvccVersion> into,
        bool changesOnly
    )
    {
        var threshold = store.Threshold;
        using var walk = store.NewWalk(ReadMode.ThroughCache);
        walk.Seek(key, upTo);
        for (var (added, bytes) = (0, 0L); added < limit && walk.IsAt(key); )
        {
            var isLast = walk.Timestamp <= threshold;
            if (isLast && !walk.IsLiveAt(threshold))
                return;
            var version = walk.Copy().Version;
            walk.Next();
            if (changesOnly && version.IsTombstone && !(walk.ContinuesKey && walk.IsLiveAt(version.Timestamp)))
                continue;
            into.Add(version);
            if (isLast || bytes >= KeyLimits.MaxScanPageBytes)
                return;
            added++;
            bytes += version.Value.Length;
        }
    }

    /// <summary>
    /// Adds one page of versions for a backup. Together, all pages answer every read from the highest lower bound of
    /// any page up to the snapshot. That also holds if the threshold rises in the middle of a key: the next page then
    /// adds at most a version that a newer one below the threshold hides.
    /// </summary>
    /// <param name="unwantedUpTo">The page may leave out the versions up to this timestamp.</param>
    /// <returns>Where the next page begins; null at <paramref name="end"/>.</returns>
    public static ChangeCursor? Export(
        this IVersionWalks store,
        RangeExport request,
        byte[]? end,
        int maxBytes,
        List<MvccRow> into,
        Timestamp unwantedUpTo = default
    )
    {
        if (request.UpTo < store.Threshold)
            throw new InvalidOperationException(
                $"timestamp {request.UpTo} is below the GC threshold {store.Threshold}"
            );
        var floor = Timestamp.Later(request.After, store.Threshold);
        var skippedUpTo = request.ChangesOnly ? floor : unwantedUpTo;
        var copier = default(RowCopier);
        using var walk = store.NewWalk(ReadMode.PastCache, part => part.Newest > skippedUpTo);
        walk.Seek(request.Key, request.Version);
        for (var (examined, bytes) = (0, 0); walk.IsBefore(end); examined++)
        {
            if (examined == MaxExaminedPerExport || bytes >= maxBytes)
                return new(walk.Key.ToArray(), walk.Timestamp);
            var isAbove = walk.Timestamp > floor;
            if (isAbove ? walk.Timestamp <= request.UpTo : !request.ChangesOnly && walk.IsLiveAt(floor))
            {
                var row = new MvccRow(walk.KeyMemory, walk.Read());
                into.Add(copier.Keep(row, walk.Memory));
                bytes += row.Key.Length + row.Version.Value.Length;
            }

            if (isAbove)
                walk.Next();
            else
                walk.NextKey();
        }

        return null;
    }
}
