using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Splits;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Routing;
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
    IGrainContext context,
    NodeOptions node,
    LocalRanges local,
    ReplicaHost host,
    LeaderCampaign campaign,
    LeaderHandover handover,
    RangeSplits splits,
    GarbageCollection garbage,
    ControlOptions options,
    TimeProvider time
) : LeaderOperations, IGrainBase, IRangeLeaderGrain
{
    private RangeId _range;
    private Task<bool>? _campaign;

    /// <summary>
    /// Why the last campaign was lost, and when. Callers are told for as long as no search would repeat it.
    /// </summary>
    private (Failure? Failure, long At) _lost;

    public IGrainContext GrainContext => context;

    public Task OnActivateAsync(CancellationToken token)
    {
        var key = ReplicaKey.Parse(context.GrainId.Key.ToString()!);
        _range = key.Range;
        return key.Node == node.Name
            ? Task.CompletedTask
            : throw new PlacementUnavailableException($"this is node {node.Name}, not {key.Node}");
    }

    /// <remarks>Callers share a campaign that runs, because each would hold the replica's turn for seconds.</remarks>
    public Task<bool> StandAsync()
    {
        var reason = OrleansNodes.TakeReason();
        return _campaign is { IsCompleted: false } ? _campaign : _campaign = CampaignAsync(reason);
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
        await splits.SplitAsync(await RequireLeaderAsync(), key, CancellationToken.None);

    public async Task<Lsn> CheckpointAsync()
    {
        await RequireLeaderAsync();
        return (host.FindSlot(_range)?.Checkpoints is { } checkpoints ? await checkpoints.NowAsync() : null)
            ?? throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.Unavailable,
                    $"no checkpoint of range {_range} was written; the node's log says why"
                )
            );
    }

    public async Task<Timestamp> CollectGarbageAsync() =>
        await garbage.EraseAsync(
            await RequireLeaderAsync(),
            host.FindSlot(_range)?.Checkpoints ?? throw new GrainDbException(NoLeaderFailure())
        );

    /// <remarks>Most calls find a leader at once, and then need nothing of their own.</remarks>
    protected override ValueTask<TResult> AskAsync<TRequest, TResult>(
        TRequest request,
        Func<IKeyRange, TRequest, ValueTask<TResult>> ask
    ) => local.Find(_range) is { } leader ? ask(leader, request) : AskLaterAsync(request, ask);

    private async ValueTask<TResult> AskLaterAsync<TRequest, TResult>(
        TRequest request,
        Func<IKeyRange, TRequest, ValueTask<TResult>> ask
    )
        where TResult : IFailable<TResult>?
    {
        var began = time.GetTimestamp();
        return await FindLeaderAsync() is { } leader
            ? await ask(leader, Deduct(request, time.GetElapsedTime(began)))
            : TResult.Failed(NoLeaderFailure());
    }

    private async Task<bool> CampaignAsync(ElectionReason reason)
    {
        _lost = (await campaign.RunAsync(_range, reason), time.GetTimestamp());
        return _lost.Failure is null;
    }

    private async Task<RangeLeader> RequireLeaderAsync() =>
        await FindLeaderAsync() ?? throw new GrainDbException(NoLeaderFailure());

    private async Task<RangeLeader?> FindLeaderAsync()
    {
        if (local.Find(_range) is null)
            await host.AttemptEndedAsync(_range, options.LeaderWait);
        return local.Find(_range);
    }

    private Failure NoLeaderFailure() =>
        NotLed.On(_range, node.Name, time.GetElapsedTime(_lost.At) < options.ActionPause * 2 ? _lost.Failure : null);
}
