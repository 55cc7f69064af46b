using GrainDb.Engine.Control;
using GrainDb.Engine.Hosting;
using GrainDb.Engine.Jobs.Splits;
using GrainDb.Engine.Maintenance;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace GrainDb.Grains.Ranges;

/// <summary>A node's leader of a range, pinned to the node.</summary>
[RingPlacement]
[GrainDirectory(GrainDirectoryName = PinnedGrainDirectory.Name)]
[GrainType(GrainTypes.Leader)]
[Reentrant]
[KeepAlive]
[Immovable]
internal sealed class RangeLeaderGrain(
    IGrainContext context,
    NodeOptions node,
    ILeaderHost leaders,
    ReplicaHost host,
    LeaderCampaign campaign,
    LeaderHandover handover,
    RangeSplits splits,
    GarbageCollection garbage,
    ControlOptions options,
    TimeProvider time
) : LeaderEndpoint(KeyOf(context).Range, node.Name, leaders, campaign, options, time), IGrainBase, IRangeLeaderGrain
{
    public IGrainContext GrainContext => context;

    public Task OnActivateAsync(CancellationToken token)
    {
        var key = KeyOf(context);
        return key.Node == node.Name
            ? Task.CompletedTask
            : throw new PlacementUnavailableException($"this is node {node.Name}, not {key.Node}");
    }

    public Task<bool> StandAsync() => CampaignAsync(OrleansNodes.TakeReason());

    public async Task HandOverAsync(string heir)
    {
        if (
            host.FindLeader(Range) is { } leader
            && heir != node.Name
            && !await handover.TransferAsync(leader, heir, CancellationToken.None)
        )
            throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.Unavailable,
                    $"node {heir} has not caught up with range {Range} yet; leadership goes there when it has"
                )
            );
    }

    public async Task<RangeDescriptor> SplitAsync(byte[]? key) =>
        await splits.SplitAsync(await RequireLeaderAsync(), key, CancellationToken.None);

    public async Task<Lsn> CheckpointAsync()
    {
        await RequireLeaderAsync();
        return (host.FindSlot(Range)?.Checkpoints is { } checkpoints ? await checkpoints.NowAsync() : null)
            ?? throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.Unavailable,
                    $"no checkpoint of range {Range} was written; the node's log says why"
                )
            );
    }

    public async Task<Timestamp> CollectGarbageAsync() =>
        await garbage.EraseAsync(
            await RequireLeaderAsync(),
            host.FindSlot(Range)?.Checkpoints ?? throw new GrainDbException(NoLeaderFailure())
        );

    private static ReplicaKey KeyOf(IGrainContext context) => ReplicaKey.Parse(context.GrainId.Key.ToString()!);
}
