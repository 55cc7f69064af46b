using GrainDb.Engine.Eventual;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Eventual;

namespace GrainDb.Engine.Partitions;

/// <summary>The answer of one replica to a request for a page.</summary>
internal readonly record struct ReplicaPage(Guid Replica, StatesPage Page);

/// <param name="States">The states in <see cref="EventualStore.Order"/>, with those of deleted keys.</param>
/// <param name="Next">The key after which the next page begins; empty after the last page.</param>
internal sealed record MergedPage(IReadOnlyList<KeyState> States, ReadOnlyMemory<byte> Next);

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
    /// Leaves out the pages that were read before a round of forgetting, if another one was read after it. The earlier
    /// page may have a deleted value, and the later one no longer has the tombstone that hides it.
    /// </summary>
    public static ReplicaPage[] WithoutOutdated(ReplicaPage[] answers)
    {
        // A new replica does not count yet, and its floor may be above the epochs of sound ones.
        var floor = answers.Where(answer => answer.Page.Counts).Max(answer => answer.Page.Floor);
        return Array.FindAll(answers, answer => !(answer.Page.Epoch < floor));
    }

    /// <summary>
    /// Merges up to the end of the shortest page, because its replica may have newer states of the keys after that.
    /// </summary>
    public static MergedPage Merge(ConflictPolicy policy, IReadOnlyCollection<StatesPage> pages)
    {
        var next = pages
            .Where(page => !page.IsLast)
            .Select(page => page.Items[^1].Key)
            .Order(EventualStore.Order)
            .FirstOrDefault();
        var states = pages
            .SelectMany(page => page.Items)
            .GroupBy(item => item.Key, item => item.State, KeyComparer.Instance)
            .Where(same => next.IsEmpty || EventualStore.Order.Compare(same.Key, next) <= 0)
            .Select(same => new KeyState(same.Key, same.Aggregate((ours, theirs) => Merge(policy, ours, theirs))))
            .OrderBy(state => StateTable.LeafOf(state.Key))
            .ThenBy(state => state.Key, KeyComparer.Instance);
        return new([.. states], next);
    }

    private static ReadOnlyMemory<byte> Merge(
        ConflictPolicy policy,
        ReadOnlyMemory<byte> ours,
        ReadOnlyMemory<byte> theirs
    )
    {
        if (ours.Span.SequenceEqual(theirs.Span))
            return ours;
        var merged = ConflictRules.Merge(policy, DottedSetCodec.Decode(ours), DottedSetCodec.Decode(theirs), out _);
        return DottedSetCodec.Encode(merged);
    }
}
