using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Orleans.Concurrency;
using Orleans.Placement;
using Orleans.Runtime.Placement;

namespace GrainDb.Grains.Ranges;

/// <summary>
/// The virtual owner of a range: campaigns for leadership on the node's replica, and hands every call to the
/// <see cref="RangeLeader"/>. Stays until it is deposed or the range is idle (maintenance decides, since callers on the
/// node do not come through here).
/// </summary>
[RingPlacement]
[GrainType(GrainTypes.Range)]
[Reentrant]
[KeepAlive]
[Immovable]
internal sealed class KeyRangeGrain(
    NodeOptions node,
    ReplicaHost host,
    LeaderCampaign campaign,
    LeaderRoutes routes,
    GarbageCollection garbage,
    LiveNodes live,
    HealthMonitor health,
    MetaCache meta
) : LeaderOperations, IKeyRangeGrain, IGrainMigrationParticipant
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Before the range is tried on another node: long enough that nodes of which none can lead do not keep each other
    /// busy.
    /// </summary>
    private static readonly TimeSpan MoveAfter = TimeSpan.FromMilliseconds(100);

    private Task _campaigning = Task.CompletedTask;
    private ElectionReason _reason = ElectionReason.Request;
    private RangeLeader? _leader;
    private Failure? _failure;
    private string? _suggestedLeader;

    private RangeId Range => new(this.GetPrimaryKeyLong());

    /// <summary>
    /// Activation does not wait for the election: calls that queue behind it could not be told that nothing was
    /// proposed.
    /// </summary>
    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _campaigning = CampaignAsync();
        return Task.CompletedTask;
    }

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        host.AbortLeading(Range, GrainContext);
        await _campaigning;
        if (_leader is not null)
            await host.ReleaseAsync(_leader, GrainContext);
    }

    /// <summary>A migration does not carry the request context.</summary>
    public void OnDehydrate(IDehydrationContext dehydrationContext) =>
        dehydrationContext.TryAddValue(Elections.ReasonKey, _reason.ToString());

    public void OnRehydrate(IRehydrationContext rehydrationContext)
    {
        if (
            rehydrationContext.TryGetValue(Elections.ReasonKey, out string? name)
            && Enum.TryParse<ElectionReason>(name, out var reason)
        )
            _reason = reason;
    }

    public async Task TransferLeaderAsync(string target)
    {
        if (live.Find(target) is null)
            throw new GrainDbException(Failure.NotApplied(ErrorCode.Unavailable, $"node {target} is down"));
        if (await FindLeaderAsync() is not null)
            await routes.On(Range, node.Name).HandOverAsync(target);
        else if (_suggestedLeader is { } leading && leading != target)
            await routes.On(Range, leading).HandOverAsync(target);
        else
            await GrainFactory.AskToCampaignAsync(Range, target, ElectionReason.Operator);
    }

    public Task WakeAsync() => Task.CompletedTask;

    public async Task<Lsn> CheckpointAsync()
    {
        if (await FindLeaderAsync() is null)
            throw new GrainDbException(WhyNoLeader());
        return (host.FindSlot(Range)?.Checkpoints is { } checkpoints ? await checkpoints.NowAsync() : null)
            ?? throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.Unavailable,
                    $"no checkpoint of range {Range} was written; the node's log says why"
                )
            );
    }

    public async Task<Timestamp> CollectGarbageAsync() =>
        await garbage.CollectAsync(await FindLeaderAsync() ?? throw new GrainDbException(WhyNoLeader()));

    protected override RangeLeader? FindLeader()
    {
        if (_leader is { IsStopped: true })
            DeactivateOnIdle(); // another activation on this node ended its leadership: this one makes room
        return _leader;
    }

    protected override async Task WaitForElectionAsync()
    {
        await _campaigning
            .WaitAsync(ElectionTimeout)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (!_campaigning.IsCompleted && meta.Find(Range) is { } descriptor)
            routes.WakeElsewhereIfNotOpened(descriptor);
    }

    protected override Failure WhyNoLeader() =>
        _failure ?? Failure.NotApplied(ErrorCode.Unavailable, $"range {Range} is electing its leader");

    /// <summary>
    /// Campaigns for leadership; where that fails, the range moves on after a moment in which callers learn why.
    /// </summary>
    private async Task CampaignAsync()
    {
        _reason = Elections.TakeReason(Range, otherwise: _reason);
        var result = await campaign.RunAsync(Range, _reason, GrainContext);
        (_leader, _failure, _suggestedLeader) = (result.Leader, result.Failure, result.SuggestedLeader);
        if (_leader is not null)
            return;
        var transferee = result.Descriptor is { } descriptor
            ? (_suggestedLeader is { } suggested && live.Find(suggested) is not null ? suggested : NextNode(descriptor))
            : null;
        if (transferee is not null && live.IsRemote(transferee))
            // No activation moves to the Orleans cluster of another region.
            GrainFactory.AskToCampaignAsync(Range, transferee, _reason).Ignore();
        var next = transferee is null ? null : live.FindInRegion(transferee);
        this.RegisterGrainTimer(
            _ =>
            {
                Leave(next);
                return Task.CompletedTask;
            },
            next is null ? RetryAfter : MoveAfter,
            Timeout.InfiniteTimeSpan
        );
    }

    /// <summary>
    /// The live node that comes after this one in the range's order, around its end; null when there is no other.
    /// </summary>
    private string? NextNode(RangeDescriptor descriptor)
    {
        var nodes = descriptor.Nodes.ToList();
        var own = nodes.IndexOf(node.Name);
        return health.View.FirstToLead(nodes.Skip(own + 1).Concat(nodes.Take(own)));
    }

    /// <summary>
    /// A grain whose range is on other nodes must migrate. If it only ended, the next caller that has its old place
    /// cached would activate it here again.
    /// </summary>
    private void Leave(SiloAddress? next)
    {
        if (next is null)
            DeactivateOnIdle();
        else
            GrainContext.Migrate(new Dictionary<string, object> { [IPlacementDirector.PlacementHintKey] = next });
    }
}
