using GrainDb.Engine.Catalog;
using GrainDb.Engine.Ring;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Planning;

/// <summary>The one write of the catalog by which a forced failover or a recovery replaces ranges.</summary>
internal static class SuccessionRows
{
    /// <summary>Each has a row, each range has four, and one write of the catalog has at most 10 000.</summary>
    public const int MaxKeyspaces = 1000;

    /// <summary>How many of these ranges fit one write, from the first on.</summary>
    public static int CountFitting(IEnumerable<RangeDescriptor> ranges, int most)
    {
        var keyspaces = new HashSet<string>(StringComparer.Ordinal);
        return ranges
            .Take(most)
            .TakeWhile(range => !keyspaces.Add(range.Keyspace) || keyspaces.Count <= MaxKeyspaces)
            .Count();
    }

    /// <summary>A timestamp above the catalog, earlier switches, and all that the sources know.</summary>
    public static Timestamp SwitchTime(CatalogSnapshot snapshot, HybridLogicalClock clock, Timestamp known)
    {
        clock.TryReceive(snapshot.Version);
        var earlier = snapshot.Failovers is [.., var last] ? last.SwitchedAt : default;
        return Timestamp.Later(clock.Now(), Timestamp.Later(known, earlier).Next);
    }

    /// <summary>The rows for all ranges together. It fills in the failover's keyspaces and nodes.</summary>
    public static List<MetaChange> Begin(
        CatalogSnapshot snapshot,
        OperationRow operation,
        FailoverRow failover,
        IReadOnlyList<RangeDescriptor> replaced,
        Func<KeyspaceDescriptor, KeyspaceDescriptor> change
    )
    {
        string[] keyspaces = [.. replaced.Select(range => range.Keyspace).Distinct(StringComparer.Ordinal)];
        var holders = replaced.SelectMany(range => range.AllReplicas).Select(replica => replica.Node);
        failover = failover with { Keyspaces = keyspaces, Unlisted = [.. holders.Distinct(StringComparer.Ordinal)] };
        return
        [
            MetaChange.Put(MetaRows.FailoverKey(operation.Id), failover),
            MetaChange.Put(MetaRows.OperationKey(operation.Id), operation),
            .. OperationRow.ForgetOld(snapshot),
            .. SweepRow.AfterSuccession(snapshot, operation.Id, keyspaces),
            .. keyspaces.Select(name => Mark(snapshot.FindKeyspace(name)!)),
            // A split that has not given both ranges their rows is forgotten: no client has used its new range.
            .. replaced
                .Select(range => snapshot.FindSplit(range.Id) ?? snapshot.FindSplitInto(range.Id))
                .OfType<SplitRow>()
                .DistinctBy(split => split.Range)
                .Select(split => MetaChange.Delete(MetaRows.SplitKey(split.Range))),
        ];

        MetaChange Mark(KeyspaceMap map) =>
            MetaChange.Put(
                change(map.Keyspace) with
                {
                    FailedOverAt = failover.SwitchedAt,
                    UniqueRules = UniqueRows.AfterLoss(snapshot, map.Keyspace),
                    Generation = map.Keyspace.Generation + 1,
                },
                map.State,
                map.DeletedAt
            );
    }

    /// <summary>The rows for one range. Its successor has one voter, and moves to a target from there.</summary>
    public static IEnumerable<MetaChange> Replace(SuccessionRow row, EarlierCopy[]? earlier, string[] target)
    {
        var (range, first) = (row.Range, new ReplicaDescriptor(row.Source.Node, row.First));
        var successor = new RangeDescriptor(
            row.Successor,
            range.Keyspace,
            range.Start,
            range.End,
            Generation: 1,
            [first]
        )
        {
            EarlierCopies = earlier,
            SplitAt = range.SplitAt,
            Growth = range.Growth,
        };
        var move = new MoveRow(successor.Id, row.Failover, target) { Source = [first.Node] };
        return
        [
            MetaChange.Delete(MetaRows.RangeKey(range.Id)),
            MetaChange.Put(MetaRows.SuccessionKey(range.Id), row),
            MetaChange.Put(MetaRows.RangeKey(successor.Id), successor),
            MetaChange.Put(MetaRows.MoveKey(successor.Id), move),
        ];
    }

    /// <summary>All nodes of a ring, in its order for a range.</summary>
    public static IEnumerable<string> InRingOrder(HashRing ring, KeyspaceDescriptor keyspace, RangeDescriptor range) =>
        ring.GetNodes(RingRange.TokenOf(keyspace.Name, keyspace.Partitioning, range.RingKey), ring.Nodes.Count);
}
