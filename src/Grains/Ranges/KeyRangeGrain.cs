using GrainDb.Engine.Control;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Orleans.Concurrency;
using Orleans.Placement;

namespace GrainDb.Grains.Ranges;

/// <summary>
/// The address of a range, for Orleans clients and operators' commands. It forwards each call once, to the
/// <see cref="RangeLeaderGrain"/> that does the work. It owns nothing, so it may be activated anywhere, and twice. It
/// ends with its range, or when it is idle.
/// </summary>
[RingPlacement]
[GrainType(GrainTypes.Range)]
[Reentrant]
[Immovable]
internal sealed class KeyRangeGrain(
    IGrainContext context,
    RoleActivations activations,
    LeaderRoutes routes,
    Elections elections,
    LiveNodes live,
    CatalogCache catalog,
    IGrainFactory grains
) : LeaderOperations, IGrainBase, IKeyRangeGrain
{
    public IGrainContext GrainContext => context;

    private RangeId Range => new(context.GrainId.GetIntegerKey());

    public Task OnActivateAsync(CancellationToken token)
    {
        activations.Add(context, RangeRole.Address, Range);
        return Task.CompletedTask;
    }

    public async Task TransferLeaderAsync(string target)
    {
        if (live.Find(target) is null)
            throw new GrainDbException(Failure.NotApplied(ErrorCode.Unavailable, $"node {target} is down"));
        // An idle range then gets its leader on the target, which the caller has made the first of its order.
        await catalog.RefreshAsync(CancellationToken.None).Quietly();
        var finding = FindLeaderAsync(ElectionReason.Operator);
        await finding.Quietly();
        if (finding.IsCompletedSuccessfully)
            await (await finding).HandOverAsync(target);
        else
            elections.AskToCampaign(Range, target, ElectionReason.Operator);
    }

    public async Task<Lsn> CheckpointAsync() => await (await FindLeaderAsync(ElectionReason.Request)).CheckpointAsync();

    public async Task<Timestamp> CollectGarbageAsync() =>
        await (await FindLeaderAsync(ElectionReason.Request)).CollectGarbageAsync();

    protected override async ValueTask<TResult> AskAsync<TRequest, TResult>(
        TRequest request,
        Func<IKeyRange, TRequest, ValueTask<TResult>> ask,
        string method = ""
    )
    {
        try
        {
            return await ask(routes.Find(Range, await DescribeAsync()), request);
        }
        catch (GrainDbException exception)
        {
            return TResult.Failed(exception.Failure);
        }
        catch (Exception exception) when (exception is LeaderReplacedException or NoNodeException)
        {
            throw ToPortable(exception);
        }
    }

    /// <summary>The engine's exceptions have no serializer, so they cannot travel to the caller.</summary>
    private Exception ToPortable(Exception exception) =>
        exception is NoNodeException
            ? new PlacementUnavailableException(exception.Message)
            : new TimeoutException($"the leader of range {Range} was replaced");

    private async ValueTask<RangeDescriptor?> DescribeAsync() =>
        catalog.Find(Range) ?? (await catalog.RefreshAsync(CancellationToken.None)).FindRange(Range);

    private async Task<IRangeLeaderGrain> FindLeaderAsync(ElectionReason reason)
    {
        try
        {
            var node = await routes.FindRemote(Range, await DescribeAsync()).SearchAsync(new LeaderNeed(reason));
            return grains.GetGrain<IRangeLeaderGrain>(new ReplicaKey(Range, node).ToString());
        }
        catch (NoNodeException exception)
        {
            throw ToPortable(exception);
        }
    }
}
