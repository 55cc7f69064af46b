using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Splits;
using GrainDb.Engine.Maintenance;
using GrainDb.Engine.Replicas;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace GrainDb.Grains.Ranges;

/// <summary>
/// Serves the reads, writes and transactions of one range, as its leader. Its <see cref="Engine.Ranges.RangeLeader"/>
/// reads from the range's version chains (<see cref="Engine.Mvcc.MvccStore"/>), and makes each write a record of the
/// range's <see cref="Engine.Wal.WriteAheadLog"/>.
/// <para>
/// <see cref="Engine.Replication.ReplicatedLog"/> sends each record to the <see cref="IReplicaGrain"/> of every other
/// copy at once, and commits it when a quorum has it on disk: a majority of the voters, with this node among them.
/// </para>
/// <para>
/// The grain is pinned to its node, and the leadership lasts while it is active. Reads and writes are the methods of
/// its base class, which the simulator runs too. This class adds the lifetime and the commands of operators.
/// </para>
/// </summary>
[RingPlacement]
[GrainDirectory(GrainDirectoryName = PinnedGrainDirectory.Name)]
[GrainType(GrainTypes.Leader)]
[Reentrant]
[KeepAlive]
[Immovable]
internal sealed class RangeLeaderGrain(
    IGrainContext context,
    NodeOptions node,
    RoleActivations activations,
    ILeaderHost leaders,
    ReplicaHost host,
    LeaderCampaign campaign,
    LeaderHandover handover,
    RangeSplits splits,
    GarbageCollection garbage,
    ControlOptions options,
    TimeProvider time
)
    : LeaderEndpoint(ReplicaKey.Of(context).Range, node.Name, leaders, campaign, options, time),
        IGrainBase,
        IRangeLeaderGrain,
        IRoleGrain
{
    public IGrainContext GrainContext => context;

    /// <summary>Null until the grain is active.</summary>
    public RoleActivation? Activation { get; private set; }

    public Task OnActivateAsync(CancellationToken token)
    {
        Activation = activations.AddPinned(context, RangeRole.Leader);
        return Task.CompletedTask;
    }

    public Task OnDeactivateAsync(DeactivationReason reason, CancellationToken token) =>
        Activation!.OnDeactivateAsync(reason, token);

    public Task ActivateAsync() => Task.CompletedTask;

    public Task<bool> StandAsync() => Activation!.KeepDuringAsync(() => CampaignAsync(OrleansNodes.TakeReason()));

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

    public async Task<RangeDescriptor> SplitAsync(byte[]? key)
    {
        var leader = await RequireLeaderAsync();
        return await Activation!.RunLongAsync(() => splits.SplitAsync(leader, key, CancellationToken.None));
    }

    public async Task<Lsn> CheckpointAsync()
    {
        await RequireLeaderAsync();
        return (
            host.FindSlot(Range)?.Checkpoints is { } checkpoints
                ? await Activation!.RunLongAsync(checkpoints.NowAsync)
                : null
        )
            ?? throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.Unavailable,
                    $"no checkpoint of range {Range} was written; the node's log says why"
                )
            );
    }

    public async Task<Timestamp> CollectGarbageAsync()
    {
        var leader = await RequireLeaderAsync();
        var checkpoints = host.FindSlot(Range)?.Checkpoints ?? throw new GrainDbException(NoLeaderFailure());
        return await Activation!.RunLongAsync(() => garbage.EraseAsync(leader, checkpoints));
    }
}
