using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// How a write is passed to a replica that coordinates it. Only one replica may create the dot of a write. So another
/// one is tried only if the previous one says that it certainly did nothing. Without an answer the outcome is unknown.
/// </summary>
internal static class WriteForwarding
{
    public static readonly Failure NoReplica = Failure.NotApplied(
        ErrorCode.Unavailable,
        "no replica of the partition is available; nothing was written"
    );

    /// <summary>Whether certainly nothing happened, and another replica may do better.</summary>
    public static bool AllowsAnother(Failure? failure) =>
        failure
            is {
                Code: ErrorCode.Unavailable or ErrorCode.Overloaded or ErrorCode.MemoryFull or ErrorCode.RangeMoved,
                Outcome: Outcome.NotApplied
            };

    public static Failure Unanswered(string node) =>
        Failure.Unknown(ErrorCode.OutcomeUnknown, $"node {node} did not respond; the write may have happened");

    /// <summary>This node's replica first, if there is one, and then the others in order of preference.</summary>
    public static IEnumerable<ReplicaDescriptor> Candidates(
        IReadOnlyList<ReplicaDescriptor> all,
        string node,
        Func<string, bool> isReachable
    )
    {
        for (var index = 0; index < all.Count; index++)
        {
            if (all[index].Node == node)
                yield return all[index];
        }

        foreach (var replica in all)
        {
            if (replica.Node != node && isReachable(replica.Node))
                yield return replica;
        }
    }
}
