using System.Runtime.CompilerServices;
using GrainDb.Engine.Control;
using GrainDb.Engine.Time;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Ranges;

/// <summary>Carries the engine's calls to other nodes out on Orleans.</summary>
internal sealed class OrleansNodes(NodeOptions own, LiveNodes live, HealthMonitor health, IGrainFactory grains) : INodes
{
    /// <summary>The cause of an election travels in Orleans' request context.</summary>
    public const string ReasonKey = "graindb.election";

    public string Self => own.Name;

    public string Region => own.Region;

    public HealthView Health => health.View;

    public Random Random => Random.Shared;

    public IScheduler Scheduler => PoolScheduler.Instance;

    public bool HasLinkedRegions => live.HasRemoteNodes;

    /// <summary>Removes the caller's reason from the context. The new leader's messages would all carry it.</summary>
    public static ElectionReason TakeReason()
    {
        var name = RequestContext.Get(ReasonKey) as string;
        RequestContext.Remove(ReasonKey);
        return Enum.TryParse<ElectionReason>(name, out var reason) ? reason : ElectionReason.Remote;
    }

    public bool IsUp(string node) => live.IsUp(node);

    public Task RefreshMembershipAsync(CancellationToken cancellationToken) => live.RefreshAsync(cancellationToken);

    public Guid NewId() => Guid.NewGuid();

    public ConfiguredTaskAwaitable LeaveSocketThreadAsync() =>
        Task.CompletedTask.ConfigureAwait(
            Thread.CurrentThread.IsThreadPoolThread ? ConfigureAwaitOptions.None : ConfigureAwaitOptions.ForceYielding
        );

    public TimeSpan LeastRoundTripTo(string node) => live.LeastRoundTripTo(node).GetValueOrDefault();

    public bool IsCallFailure(Exception exception) => GrainCalls.IsCallFailure(exception);

    public bool FindsNoNode(Exception exception) => exception is PlacementUnavailableException { IsElsewhere: false };

    public Failure? ToFailure(Exception exception, Failure unanswered) => GrainCalls.ToFailure(exception, unanswered);

    public Task<bool> EndsBeforeSilenceAsync(string node, Task call) => health.EndsBeforeSilenceAsync(node, call);

    /// <remarks>It is async, so that the reason does not remain in the caller's context.</remarks>
    public async Task<bool> AskToCampaignAsync(string node, RangeId range, ElectionReason reason)
    {
        RequestContext.Set(ReasonKey, reason.ToString());
        return await On<IRangeLeaderGrain>(node, range).StandAsync();
    }

    public IKeyRange LeaderOn(string node, RangeId range) => On<IRangeLeaderGrain>(node, range);

    public ValueTask<ReadResult> ReadReplicaAsync(string node, RangeId range, RangeRead request) =>
        On<IReplicaGrain>(node, range).ReadAsync(request);

    public ValueTask<ScanResult> ScanReplicaAsync(string node, RangeId range, RangeScan request) =>
        On<IReplicaGrain>(node, range).ScanAsync(request);

    public Task<TransactionMemories> SearchTransactionAsync(
        string node,
        TransactionId transaction,
        RangeId[]? ranges,
        bool fences
    ) =>
        ranges is not null ? On(node).SearchTransactionAsync(transaction, ranges, fences)
        : fences ? On(node).FenceTransactionAsync(transaction)
        : On(node).FindTransactionAsync(transaction);

    public Task<bool> CoordinatesAsync(string node, TransactionId transaction) =>
        On(node).CoordinatesAsync(transaction);

    public Task<object?> AskCoordinatorAsync(string node, CoordinatorCall call, TimeSpan timeout) =>
        grains.GetGrain<ICoordinatorsGrain>(node).AskCoordinatorAsync(call, timeout);

    public Task<NodeReport> ReportAsync(string node) => On(node).ReportAsync();

    public Task<ReplicaSize[]> MeasureAsync(string node) => On(node).MeasureAsync();

    public Task<CommitLoad> GetCommitLoadAsync(string node) => On(node).GetCommitLoadAsync();

    public Task<Failure?> CreateReplicasAsync(string node, ReplicaCreation creation) =>
        On(node).CreateReplicasAsync(creation);

    public Task<Failure?> RemoveReplicaAsync(string node, RangeId range, Guid replica, Epoch epoch) =>
        On(node).RemoveReplicaAsync(range, replica, epoch);

    public Task RetireReplicasAsync(string node, RangeId[] ranges) => On(node).RetireReplicasAsync(ranges);

    public Task FreezeReplicasAsync(string node, RangeId[] ranges) => On(node).FreezeReplicasAsync(ranges);

    public Task<Failure?> ReserveRoomAsync(string node, RoomRequest request) => On(node).ReserveRoomAsync(request);

    public Task<RefusedCopy[]> GetRefusedCopiesAsync(string node) => On(node).GetRefusedCopiesAsync();

    public Task<MetaKnowledge> GetMetaKnowledgeAsync(string node) => On(node).GetMetaKnowledgeAsync();

    public Task<MetaReplicaOffer> OfferMetaReplicaAsync(string node, Guid former) =>
        On(node).OfferMetaReplicaAsync(former);

    public Task NoteStoppingAsync(string node) => On(node).NoteStoppingAsync(own.Name);

    public Task RefreshViewAsync(string node) => On(node).RefreshViewAsync();

    public Task<ReaderSnapshots[]> SurveyReadersAsync(string node, ReaderSurvey survey) =>
        On(node).SurveyReadersAsync(survey);

    public Task<KnownLoss> SurveyLossAsync(string node, LossSurvey survey) => On(node).SurveyLossAsync(survey);

    public Task<ReplicaRemains?> SurveyRemainsAsync(string node, RemainsSurvey survey) =>
        On(node).SurveyRemainsAsync(survey);

    public Task<GapPage> ReadGapAsync(string node, GapRequest request) => On(node).ReadGapAsync(request);

    public Task<ReplicaDamage?> SurveyDamageAsync(string node, RangeId range, Guid replica, Lsn applied) =>
        On(node).SurveyDamageAsync(range, replica, applied);

    public Task<Failure?> GiveUpAsync(string node, RangeId range, KeyGap[] gaps) => On(node).GiveUpAsync(range, gaps);

    private INodeGrain On(string node) => grains.GetGrain<INodeGrain>(node);

    private T On<T>(string node, RangeId range)
        where T : IGrainWithStringKey => grains.GetGrain<T>(new ReplicaKey(range, node).ToString());
}
