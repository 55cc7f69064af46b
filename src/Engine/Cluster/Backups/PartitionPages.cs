using GrainDb.Engine.Eventual;
using GrainDb.Engine.Mvcc;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Backups;

/// <summary>
/// Merges the pages that the replicas of an eventual partition return for one position, as a read merges the states of
/// one key. Pure.
/// </summary>
internal static class PartitionPages
{
    /// <summary>Whether these replicas are a quorum in every region; of both sets while the partition moves.</summary>
    public static bool IsQuorum(PartitionConfiguration configuration, Predicate<Guid> counts)
    {
        return Levels.IsMet(configuration, EventualLevel.Each, counts);
    }

    /// <summary>
    /// Merges up to the end of the shortest page, because its replica may have newer states of the keys after that.
    /// </summary>
    /// <returns>
    /// Each state as the value of a version; and the key after which the next page begins, empty after the last page.
    /// </returns>
    public static (IReadOnlyList<MvccRow> Rows, ReadOnlyMemory<byte> Next) Merge(
        ConflictPolicy policy,
        IReadOnlyCollection<StatesPage> pages
    )
    {
        var next = pages
            .Where(page => !page.IsLast)
            .Select(page => page.Items[^1].Key)
            .Order(EventualStore.Order)
            .FirstOrDefault();
        var rows = new List<MvccRow>();
        var items = pages
            .SelectMany(page => page.Items)
            .Where(item => next.IsEmpty || EventualStore.Order.Compare(item.Key, next) <= 0);
        foreach (
            var states in items.GroupBy(
                item => item.Key,
                item => DottedSetCodec.Decode(item.State),
                KeyComparer.Instance
            )
        )
        {
            var state = states.Aggregate(
                (merged, other) => merged.Covers(other) ? merged : ConflictRules.Merge(policy, merged, other, out _)
            );
            if (state.Siblings.Count > 0)
                rows.Add(
                    new(
                        states.Key,
                        new(state.NewestTimestamp, IsTombstone: false, Timestamp.Zero, DottedSetCodec.Encode(state))
                    )
                );
        }

        return (rows, next);
    }
}
