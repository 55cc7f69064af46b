using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Control;

/// <summary>What <see cref="LeaderHandover"/> needs of its node.</summary>
internal interface IHandoverHost
{
    /// <summary>Ends a leadership, and tells the replicas the transferee's name.</summary>
    Task StepDownAsync(RangeLeader leader, string transferee);

    /// <summary>Asks a node to campaign.</summary>
    /// <returns>Whether it leads now; false also without an answer in <paramref name="timeout"/>.</returns>
    Task<bool> AskToCampaignAsync(
        RangeId range,
        string node,
        ElectionReason reason,
        TimeSpan timeout,
        CancellationToken cancellationToken
    );

    /// <summary>Asks for a leader on any node, and does not wait.</summary>
    void DemandLeader(RangeId range, ElectionReason reason);
}
