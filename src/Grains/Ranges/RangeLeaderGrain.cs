using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace GrainDb.Grains.Ranges;

/// <summary>
/// A node's leader of a range, pinned to the node. Calls that find an attempt under way wait for its end, for a moment.
/// </summary>
[RingPlacement]
[GrainDirectory(GrainDirectoryName = PinnedGrainDirectory.Name)]
[GrainType(GrainTypes.Leader)]
[Reentrant]
[KeepAlive]
[Immovable]
internal sealed class RangeLeaderGrain(
    NodeOptions node,
    LocalRanges local,
    ReplicaHost host,
    LeaderCampaign campaign,
    LeaderHandover handover,
    RangeSplits splits
) : LeaderOperations, IRangeLeaderGrain
{
    private RangeId _range;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        var key = ReplicaKey.Parse(this.GetPrimaryKeyString());
        _range = key.Range;
        return key.Node == node.Name
            ? Task.CompletedTask
            : throw new PlacementUnavailableException($"this is node {node.Name}, not {key.Node}");
    }

    public async Task<bool> StandAsync()
    {
        var reason = Elections.TakeReason(_range, otherwise: ElectionReason.Remote);
        return local.Find(_range) is not null
            || (await campaign.RunAsync(_range, reason, activation: null)).Leader is not null;
    }

    public async Task HandOverAsync(string heir)
    {
        if (
            local.Find(_range) is { } leader
            && heir != node.Name
            && !await handover.TransferAsync(leader, heir, CancellationToken.None)
        )
            throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.Unavailable,
                    $"node {heir} has not caught up with range {_range} yet; leadership goes there when it has"
                )
            );
    }

    public async Task<RangeDescriptor> SplitAsync(byte[]? key) =>
        await splits.SplitAsync(
            await FindLeaderAsync() ?? throw new GrainDbException(WhyNoLeader()),
            key,
            CancellationToken.None
        );

    protected override RangeLeader? FindLeader() => local.Find(_range);

    protected override Task WaitForElectionAsync() => host.AttemptEndedAsync(_range, ElectionTimeout);

    protected override Failure WhyNoLeader() =>
        Failure.NotApplied(ErrorCode.RangeMoved, $"range {_range} is not led on node {node.Name}");
}
