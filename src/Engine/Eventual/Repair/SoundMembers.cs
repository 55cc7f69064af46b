using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// Decides whether a partition can do without a damaged replica. That takes a sound member: one that counts for reads,
/// and knows of no damage. So two damaged replicas never rely on each other, and none relies on an empty one.
/// </summary>
internal static class SoundMembers
{
    /// <summary>Whether the answer to a merge is that of a sound member. A damaged one says so in its detail.</summary>
    public static bool IsSound(MergeAnswer? answer) =>
        answer is { Outcome: EventualOutcome.Done, NeedsRepair: false, Detail: "" };

    /// <summary>Whether a member beside <paramref name="damaged"/> says now that it is sound.</summary>
    public static async Task<bool> ExistAsync(
        IEventualTransport transport,
        RangeId partition,
        PartitionConfiguration configuration,
        Guid damaged
    )
    {
        // A merge without states changes nothing, and no floor is above this epoch.
        var asked = configuration
            .Members.Where(member => member.Id != damaged && transport.IsReachable(member.Node))
            .Select(member =>
                transport.MergeAsync(partition, member, new(member.Id, configuration.Version, long.MaxValue, []))
            );
        return Array.Exists(await Task.WhenAll(asked.ToList()), IsSound);
    }
}
