using GrainDb.Engine.Catalog;
using GrainDb.Engine.Records;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>Where a transaction lies that came whole, and what it is to the one range in which it does.</summary>
internal static class TransactRoute
{
    /// <summary>
    /// The one range that has everything of it; null where there is none, and where a snapshot is asked for that is not
    /// the present.
    /// </summary>
    public static (KeyspaceMap Map, RangeDescriptor Range)? Find(CatalogSnapshot snapshot, TransactRequest request)
    {
        if (!request.AsOf.IsZero)
            return null;
        if (request.Deletion is { } interval)
            return snapshot.FindActive(request.Writes[0].Keyspace) is { Keyspace.Family: KeyspaceFamily.Strong } keys
                ? (keys, keys.Find(ScanBounds.Of(interval, keys.Keyspace.Partitioning).Start))
                : null;
        if (request.Writes is PackedWrites packed)
        {
            if (snapshot.FindActive(packed.Keyspace) is not { } written)
                return null;
            request = request with { Writes = PackedRouting.Ends(written.Keyspace.Partitioning, packed) };
        }

        KeyspaceMap? map = null;
        RangeDescriptor? range = null;
        for (var i = 0; KeyAt(request, i) is var (keyspace, key); i++)
        {
            map ??= snapshot.FindActive(keyspace);
            if (map is null || map.Keyspace.Name != keyspace || map.Keyspace.Family != KeyspaceFamily.Strong)
                return null;
            var here = map.Find(map.RoutingKeyOf(key).Span);
            range ??= here;
            if (range != here)
                return null;
        }

        // Under hash partitioning an interval of the user's keys is everywhere.
        return
            map is not null
            && range is not null
            && request.Reads.All(read =>
                !read.IsScan || (map.Keyspace.Partitioning == KeyspacePartitioning.Range && EndsIn(range, read))
            )
            ? (map, range)
            : null;
    }

    /// <summary>The keyspaces that it touches, some perhaps more than once.</summary>
    public static IEnumerable<string> Keyspaces(TransactRequest request)
    {
        if (request.Writes is PackedWrites packed)
            request = request with { Writes = [packed[0]] };
        string? last = null;
        for (var i = 0; KeyAt(request, i) is var (keyspace, _); i++)
        {
            if (keyspace != last)
                yield return last = keyspace;
        }
    }

    /// <summary>The request in routing keys, with the stamp of this attempt.</summary>
    public static TransactRequest ToRange(TransactRequest request, KeyspaceMap map, IdempotencyStamp? stamp) =>
        request with
        {
            Idempotency = stamp,
            Checks =
            [
                .. request.Checks.Select(check => check with { Keyspace = "", Key = map.RoutingKeyOf(check.Key) }),
            ],
            Reads =
            [
                .. request.Reads.Select(read => read with { Keyspace = "", Start = map.RoutingKeyOf(read.Start) }),
            ],
            Writes = request.Writes is PackedWrites packed
                ? PackedRouting.ToRange(map.Keyspace.Partitioning, packed)
                :
                [
                    .. request.Writes.Select(write =>
                        write with
                        {
                            Keyspace = "",
                            Write = write.Write with { Key = map.RoutingKeyOf(write.Write.Key) },
                        }
                    ),
                ],
        };

    /// <summary>Counts through the checks, the reads and the writes; null after the last.</summary>
    private static (string Keyspace, ReadOnlyMemory<byte> Key)? KeyAt(TransactRequest request, int index)
    {
        var (checks, reads, writes) = (request.Checks, request.Reads, request.Writes);
        var (read, write) = (index - checks.Count, index - checks.Count - reads.Count);
        return read < 0 ? (checks[index].Keyspace, checks[index].Key)
            : write < 0 ? (reads[read].Keyspace, reads[read].Start)
            : write < writes.Count ? (writes[write].Keyspace, writes[write].Write.Key)
            : null;
    }

    private static bool EndsIn(RangeDescriptor range, TransactRead read) =>
        range.End is null || (read.End is { } end && end.Span.SequenceCompareTo(range.End) <= 0);
}
