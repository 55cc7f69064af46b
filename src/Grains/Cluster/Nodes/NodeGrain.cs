using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Colocation;
using GrainDb.Engine.Jobs.Damage;
using GrainDb.Engine.Jobs.Recovery;
using GrainDb.Engine.Jobs.Successions;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Partitions;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Transactions;
using GrainDb.Engine.Wiring;
using GrainDb.Grains.Clocks;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace GrainDb.Grains.Nodes;

/// <summary>Answers the calls to a node that concern no single replica. Each node has one, which never moves.</summary>
[RingPlacement]
[GrainDirectory(GrainDirectoryName = PinnedGrainDirectory.Name)]
[GrainType(GrainTypes.Node)]
[Reentrant]
[Immovable]
internal sealed class NodeGrain(
    NodeOptions node,
    NodeEndpoint replicas,
    LeaderMemories memories,
    AcceptorCalls calls,
    Mailbox mail,
    NodeHints hints,
    ConflictSearch conflicts,
    FailoverSurveys surveys,
    RemainsSurveys remains,
    DamagedReplicas damaged,
    OverloadRefusals refusals,
    CommitLoadMeter load,
    ClockWatch clocks,
    OpenTransactions transactions,
    HealthMonitor health,
    CatalogFile catalogFile,
    CatalogCache catalog
) : Grain, INodeGrain, IMailGrain, ICoordinatorsGrain
{
    public override Task OnActivateAsync(CancellationToken cancellationToken) =>
        this.GetPrimaryKeyString() == node.Name
            ? Task.CompletedTask
            : throw new PlacementUnavailableException($"this is node {node.Name}, not {this.GetPrimaryKeyString()}");

    public Task<Failure?> CreateReplicasAsync(ReplicaCreation creation) => replicas.CreateAsync(creation);

    public Task<Failure?> ReserveRoomAsync(RoomRequest request) => replicas.ReserveRoomAsync(request);

    public Task<RefusedCopy[]> GetRefusedCopiesAsync() => Task.FromResult(replicas.FindRefusedCopies());

    public Task<Failure?> RemoveReplicaAsync(RangeId range, Guid replica, Epoch epoch) =>
        replicas.RemoveAsync(range, replica, epoch);

    public Task<MetaReplicaOffer> OfferMetaReplicaAsync(Guid former) => replicas.OfferCatalogAsync(former);

    public Task<MetaKnowledge> GetMetaKnowledgeAsync() =>
        Task.FromResult(replicas.TellCatalog() with { Clock = clocks.Read() });

    public Task RetireReplicasAsync(RangeId[] ranges) => replicas.RetireAsync(ranges);

    public Task FreezeReplicasAsync(RangeId[] ranges) => replicas.FreezeAsync(ranges);

    public Task<TransactionMemories> FindTransactionAsync(TransactionId transaction) =>
        memories.SearchAsync(transaction, ranges: null, fences: false);

    public Task<TransactionMemories> FenceTransactionAsync(TransactionId transaction) =>
        memories.SearchAsync(transaction, ranges: null, fences: true);

    public Task<TransactionMemories> SearchTransactionAsync(TransactionId transaction, RangeId[] ranges, bool fences) =>
        memories.SearchAsync(transaction, ranges, fences);

    public Task<bool> CoordinatesAsync(TransactionId transaction) =>
        Task.FromResult(transactions.Coordinates(transaction));

    public Task<object?> AskCoordinatorAsync(CoordinatorCall call, TimeSpan timeout) =>
        Task.Run(() => transactions.AnswerAsync(call, timeout));

    public Task<AppendAnswer[]> HeartbeatAsync(RangeHeartbeat[] heartbeats) =>
        Task.FromResult(calls.Heartbeat(heartbeats));

    public Task<HintAnswer> StoreHintAsync(Hint hint) => hints.StoreAsync(hint);

    public Task<CloseHintsAnswer> CloseHintsAsync(CloseHintsRequest request) => hints.CloseAsync(request);

    public Task<NodeConflicts> GetConflictsAsync(ConflictQuery query) => conflicts.FindHereAsync(query);

    public Task NoteStoppingAsync(string node)
    {
        health.Observe(new HealthInput.StopNotice(node));
        return Task.CompletedTask;
    }

    public Task<NodeReport> ReportAsync() =>
        Task.FromResult(replicas.Report(refusals.Total) with { Version = node.Version });

    public Task<ReplicaProblem[]> CheckReplicasAsync(RangeId[] ranges) => Task.Run(() => replicas.CheckAsync(ranges));

    public Task<ReplicaSize[]> MeasureAsync() => replicas.MeasureAsync();

    public Task<CommitLoad> GetCommitLoadAsync() => Task.Run(load.Measure);

    public Task<ReaderSnapshots[]> SurveyReadersAsync(ReaderSurvey survey) =>
        Task.Run(() => surveys.SurveyReadersAsync(survey));

    public Task<KnownLoss> SurveyLossAsync(LossSurvey survey) => Task.Run(() => surveys.SurveyLossAsync(survey));

    public Task<ReplicaRemains?> SurveyRemainsAsync(RemainsSurvey survey) =>
        Task.Run(() => remains.AnswerAsync(survey));

    public Task<GapPage> ReadGapAsync(GapRequest request) => Task.Run(() => damaged.ReadGapAsync(request));

    public Task<ReplicaDamage?> SurveyDamageAsync(RangeId range, Guid replica, Lsn applied) =>
        Task.Run(() => damaged.SurveyAsync(range, replica, applied));

    public Task<Failure?> GiveUpAsync(RangeId range, KeyGap[] gaps) => Task.Run(() => damaged.GiveUpAsync(range, gaps));

    public Task RefreshViewAsync() => catalog.RefreshAsync(CancellationToken.None);

    public Task<byte[]?> CopyCatalogAsync(Timestamp above) =>
        catalog.Current?.Version > above ? Task.Run(catalogFile.TryRead) : Task.FromResult<byte[]?>(null);

    public Task DeliverAsync(Envelope envelope)
    {
        mail.Receive(envelope);
        return Task.CompletedTask;
    }
}
