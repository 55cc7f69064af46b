using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Eventual;

/// <summary>What its node does with a replica that the partition's row no longer names.</summary>
internal enum DepartureStep
{
    /// <summary>Keep it, and try again.</summary>
    Wait,

    /// <summary>Delete it. The others have all that it has.</summary>
    Delete,

    /// <summary>Keep its files, outside the partition. The others refuse states that only it has.</summary>
    SetAside,

    /// <summary>Name it in the row again. No replica that the row names has data.</summary>
    Reinstate,
}

/// <summary>The result of one attempt to leave.</summary>
/// <param name="Step">What to do.</param>
/// <param name="Problem">Why it must wait; otherwise empty.</param>
/// <param name="Refused">See <see cref="ExchangeReport.Refused"/>.</param>
internal sealed record DepartureVerdict(DepartureStep Step, string Problem = "", int Refused = 0);

/// <summary>
/// Hands over the states of a replica that has left its partition: by a move, or because it was replaced while its node
/// ran with another data directory. It may have the only copy of a write, so it is deleted only if the others took all.
/// </summary>
internal sealed class Departure(
    EventualReplica replica,
    string node,
    IEventualTransport transport,
    EventualOptions options,
    TimeProvider time
)
{
    /// <summary>Makes one attempt.</summary>
    /// <param name="configuration">The partition.</param>
    /// <param name="compared">The same without the nodes that are not waited for.</param>
    /// <param name="leaving">
    /// The nodes with a replica that left. A directory holds one replica of a partition, so theirs lacked the one of
    /// the row when they said so.
    /// </param>
    /// <param name="cancellationToken">The caller gave up.</param>
    public async Task<DepartureVerdict> RunAsync(
        PartitionConfiguration configuration,
        PartitionConfiguration compared,
        IReadOnlySet<string> leaving,
        CancellationToken cancellationToken
    )
    {
        if (!replica.Standing.IsJoined)
            return new(DepartureStep.Delete); // it took nothing
        if (configuration.Members.Any(member => member.Node == node) && await AreEmptyAsync(configuration, leaving))
        {
            return await replica.MarkForRepairAsync()
                ? new(DepartureStep.Reinstate)
                : new(DepartureStep.Wait, "the replica cannot write");
        }

        var partners = compared with { Members = Existing(compared.Members), Incoming = Existing(compared.Incoming) };
        if (partners.All.Count == 0)
            return Wait(configuration.All, "none of them has its replica and is up");
        var report = await new PartitionRepair(replica, transport, options, time).RunAsync(partners, cancellationToken);
        return !report.IsComplete ? Wait(partners.All, report.Problem)
            : report.Refused > 0 ? new(DepartureStep.SetAside, Refused: report.Refused)
            : new(DepartureStep.Delete);

        ReplicaDescriptor[] Existing(IEnumerable<ReplicaDescriptor> replicas) =>
            [.. replicas.Where(other => !leaving.Contains(other.Node))];
    }

    private DepartureVerdict Wait(IEnumerable<ReplicaDescriptor> partners, string problem)
    {
        var nodes = partners.Select(partner => partner.Node).Where(name => name != node).Distinct();
        return new(DepartureStep.Wait, $"it must give its states to {string.Join(", ", nodes)}: {problem}");
    }

    /// <summary>
    /// Whether all other nodes say that their replicas have not joined, or are not there. Those that list a leaving
    /// replica are asked too, because they may have changed their directories again. A silent one may have data.
    /// </summary>
    private async Task<bool> AreEmptyAsync(PartitionConfiguration configuration, IReadOnlySet<string> leaving)
    {
        foreach (var other in configuration.All.Where(other => other.Node != node))
        {
            var request = new ExchangeRequest(other.Id, configuration.Version, Epoch: 0);
            var outcome = (await transport.OpenExchangeAsync(replica.Partition, other, request))?.Outcome;

            // The same answer comes for a replica that cannot be opened for a moment.
            var isMissing = outcome == EventualOutcome.UnknownReplica && leaving.Contains(other.Node);
            if (outcome != EventualOutcome.Joining && !isMissing)
                return false;
        }

        return true;
    }
}
