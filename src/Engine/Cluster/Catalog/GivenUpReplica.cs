using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Catalog;

/// <summary>An operator's consent that an eventual replica loses what it cannot read.</summary>
internal sealed record GivenUpReplica(RangeId Partition, ReplicaDescriptor Replica)
{
    /// <summary>The consents that their nodes have yet to act on.</summary>
    public static IEnumerable<GivenUpReplica> In(CatalogSnapshot snapshot) =>
        snapshot.Operations.SelectMany(operation => operation.GivenUp ?? []);

    /// <summary>Whether it may keep its partition from serving: the rows name it, and its node is not gone.</summary>
    public bool IsAwaited(CatalogSnapshot snapshot) =>
        snapshot.FindRange(Partition)?.Replicas.Contains(Replica) == true && !snapshot.IsGone(Replica.Node);

    /// <summary>
    /// The rows that end consents. Each partition gets another generation, so that later damage to the same replica
    /// makes another plan.
    /// </summary>
    public static IEnumerable<MetaChange> End(CatalogSnapshot snapshot, IReadOnlyCollection<GivenUpReplica> ended)
    {
        foreach (var operation in snapshot.Operations.Where(each => (each.GivenUp ?? []).Any(ended.Contains)))
            yield return MetaChange.Put(
                MetaRows.OperationKey(operation.Id),
                operation with
                {
                    GivenUp = [.. operation.GivenUp!.Except(ended)],
                }
            );
        foreach (var partition in In(snapshot).Intersect(ended).Select(each => each.Partition).Distinct())
        {
            if (snapshot.FindRange(partition) is { } row)
                yield return MetaChange.Put(MetaRows.RangeKey(partition), row with { Generation = row.Generation + 1 });
        }
    }
}
