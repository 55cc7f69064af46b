using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Replicas;

/// <summary>Carries out the steps of a <see cref="LeaderHandover"/> on Orleans.</summary>
internal sealed class HandoverHost(ReplicaHost host, IGrainFactory grains, TimeProvider time) : IHandoverHost
{
    public Task StepDownAsync(RangeLeader leader, string transferee) => host.HandOverAsync(leader, transferee);

    public async Task<bool> AskToCampaignAsync(
        RangeId range,
        string node,
        ElectionReason reason,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await grains.AskToCampaignAsync(range, node, reason).WaitAsync(timeout, time, cancellationToken);
        }
        catch (Exception exception) when (GrainCalls.IsCallFailure(exception))
        {
            return false;
        }
    }

    public void DemandLeader(RangeId range, ElectionReason reason) => grains.DemandLeaderAsync(range, reason).Ignore();
}
