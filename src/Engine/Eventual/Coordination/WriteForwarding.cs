using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>
/// Passes a write to a replica that coordinates it. Only one replica may create the dot of a write. So another one is
/// tried only if the previous one says that it certainly did nothing. Without an answer the outcome is unknown.
/// A node applies these rules in the loop of its router. The instance stays for programs that use it.
/// </summary>
/// <param name="isReachable">Whether calling a node makes sense now.</param>
/// <param name="put">Passes the write to a replica. Returns null if no answer came in time.</param>
public sealed class WriteForwarding(
    Func<string, bool> isReachable,
    Func<ReplicaDescriptor, Task<EventualWriteResult?>> put
)
{
    internal static readonly Failure NoReplica = Failure.NotApplied(
        ErrorCode.Unavailable,
        "no replica of the partition is available; nothing was written"
    );

    /// <summary>Ignores the options; kept for programs that were compiled against it.</summary>
    [Obsolete("Use the constructor without options.")]
    public WriteForwarding(
        Func<string, bool> isReachable,
        Func<ReplicaDescriptor, Task<EventualWriteResult?>> put,
        EventualOptions options
    )
        : this(isReachable, put) { }

    /// <summary>Tries this node's replica first, if there is one, and then the others in order of preference.</summary>
    /// <param name="configuration">The partition's replicas.</param>
    /// <param name="node">This node.</param>
    /// <returns>
    /// If all refuse, <see cref="ErrorCode.RangeMoved"/> goes before other refusals, because another attempt may mend
    /// it.
    /// </returns>
    public async Task<EventualWriteResult> RunAsync(PartitionConfiguration configuration, string node)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        var last = EventualWriteResult.Failed(NoReplica);
        foreach (var replica in Candidates(configuration.All, node, isReachable))
        {
            var result = await put(replica) ?? EventualWriteResult.Failed(Unanswered(replica.Node));
            if (!AllowsAnother(result.Failure))
                return result;
            last = last.Failure!.Code == ErrorCode.RangeMoved ? last : result;
        }

        return last;
    }

    /// <summary>Whether certainly nothing happened, and another replica may do better.</summary>
    internal static bool AllowsAnother(Failure? failure) =>
        failure
            is {
                Code: ErrorCode.Unavailable or ErrorCode.Overloaded or ErrorCode.MemoryFull or ErrorCode.RangeMoved,
                Outcome: Outcome.NotApplied
            };

    internal static Failure Unanswered(string node) =>
        Failure.Unknown(ErrorCode.OutcomeUnknown, $"node {node} did not answer; the write may have happened");

    internal static IEnumerable<ReplicaDescriptor> Candidates(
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
