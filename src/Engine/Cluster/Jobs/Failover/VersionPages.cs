using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Jobs.Failover;

/// <summary>Walks over the versions of a replica, one page at a time. Blocks; call it without the gate.</summary>
internal static class VersionPages
{
    /// <summary>
    /// Returns the visible versions in a time interval, by key and then newest first. Each page has the GC threshold at
    /// which it was read. There is at least one.
    /// </summary>
    /// <exception cref="InvalidOperationException"><paramref name="upTo"/> is below the GC threshold.</exception>
    public static IEnumerable<(List<MvccRow> Rows, Timestamp GcThreshold)> Read(
        RangeReplica replica,
        RangeDescriptor range,
        Timestamp after,
        Timestamp upTo
    )
    {
        for (ChangeCursor? next = ChangeCursor.AtStart(range.Start); next is { } cursor; )
        {
            var rows = new List<MvccRow>();
            (next, var readAt) = replica.Walk(
                (versions, threshold) =>
                {
                    var request = new RangeExport(
                        cursor.Key,
                        cursor.Timestamp,
                        after,
                        upTo,
                        ChangesOnly: after >= threshold,
                        range.Generation
                    );
                    var end = versions.Export(request, range.End, VersionBlock.TargetBytes, rows, unwantedUpTo: after);
                    return (end, threshold);
                }
            );

            rows.RemoveAll(row => row.Version.Timestamp <= after);
            yield return (rows, readAt);
        }
    }

    /// <summary>Returns the newest version of each key that a recovery keeps, unless that deletes it.</summary>
    public static IEnumerable<MvccRow> ReadNewest(RangeReplica replica, RangeDescriptor range)
    {
        ReadOnlyMemory<byte> last = default;
        var unlogged = new UnloggedVersions(replica);
        foreach (var row in Read(replica, range, Timestamp.Zero, Timestamp.Max).SelectMany(page => page.Rows))
        {
            if (unlogged.Contains(row))
                continue;
            if (!row.Version.IsTombstone && !row.Key.Span.SequenceEqual(last.Span))
                yield return row;
            last = row.Key;
        }
    }
}
