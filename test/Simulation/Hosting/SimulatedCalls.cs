using System.Runtime.CompilerServices;
using GrainDb.Engine.Control;
using GrainDb.Engine.Partitions;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Hosting;

/// <summary>Carries a node's calls over the simulated network.</summary>
internal sealed class SimulatedCalls(SimulatedCluster cluster, NodeProcess own, Random random)
    : INodes,
        IEventualCarrier
{
    public const string Fence = "fence a transaction";

    /// <summary>Of a message between eventual replicas.</summary>
    public static readonly TimeSpan ReplicaTimeout = TimeSpan.FromMilliseconds(400);

    public string Self => own.Name;

    public string Region => own.Machine.Region;

    public HealthView Health => own.Health;

    public bool HasLinkedRegions => false;

    public Random Random => random;

    public Profile Profile => cluster.Profile;

    public IScheduler Scheduler { get; } = new SimulatedScheduler(own.Process, own.Machine.DiskTime);

    public ConfiguredTaskAwaitable LeaveSocketThreadAsync() => Task.CompletedTask.Quietly();

    public TimeSpan LeastRoundTripTo(string node) => TimeSpan.Zero;

    public bool IsCallFailure(Exception exception) => exception is TimeoutException or NodeDownException;

    public bool FindsNoNode(Exception exception) => exception is NodeDownException;

    public Failure? ToFailure(Exception exception, Failure unanswered) =>
        exception switch
        {
            NodeDownException => Failure.NotApplied(ErrorCode.Unavailable, exception.Message),
            TimeoutException => unanswered,
            _ => null,
        };

    public Task RefreshMembershipAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Guid NewId() => cluster.NewId();

    public async Task<bool> EndsBeforeSilenceAsync(string node, Task call)
    {
        while (!call.IsCompleted && !Health[node].IsSilent)
            await Task.WhenAny(call, Task.Delay(ControlOptions.Default.PingInterval, own.Time));
        return call.IsCompleted;
    }

    public Task<bool> AskToCampaignAsync(string node, RangeId range, ElectionReason reason) =>
        CallAsync(node, $"campaign for {range}: {reason}", there => there.LeaderOf(range).CampaignAsync(reason));

    public IKeyRange LeaderOn(string node, RangeId range) => new LeaderCalls(this, node, range);

    public ValueTask<ReadResult> ReadReplicaAsync(string node, RangeId range, RangeRead request) =>
        new(CallAsync(node, "read a replica", there => there.Node.Reads.ReadAsync(range, request).AsTask()));

    public ValueTask<ScanResult> ScanReplicaAsync(string node, RangeId range, RangeScan request) =>
        new(
            CallAsync(node, new ReplicaScan(range, request), there =>
                there.Node.Reads.ScanAsync(range, request).AsTask()
            )
        );

    public Task<TransactionMemories> SearchTransactionAsync(
        string node,
        TransactionId transaction,
        RangeId[]? ranges,
        bool fences
    ) =>
        CallAsync(node, fences ? Fence : "search a transaction", there =>
            there.Requests.Memories.SearchAsync(transaction, ranges, fences)
        );

    public Task<bool> CoordinatesAsync(string node, TransactionId transaction) =>
        AskAsync(node, $"do you coordinate {transaction}", there => there.Requests.Open.Coordinates(transaction));

    public Task<object?> AskCoordinatorAsync(string node, CoordinatorCall call, TimeSpan timeout) =>
        CallAsync(node, call, there => there.Requests.Open.AnswerAsync(call, timeout));

    public Task<NodeReport> ReportAsync(string node) => AskAsync(node, "report", there => there.Node.Endpoint.Report());

    public Task<ReplicaSize[]> MeasureAsync(string node) =>
        CallAsync(node, "measure", there => there.Node.Endpoint.MeasureAsync());

    public Task<CommitLoad> GetCommitLoadAsync(string node) =>
        AskAsync(node, "commit load", there => there.Node.Colocation.Meter.Measure());

    public Task<Failure?> CreateReplicasAsync(string node, ReplicaCreation creation) =>
        CallAsync(node, "create replicas", there =>
        {
            cluster.Checks.OnCreating(there, creation);
            return there.Node.Endpoint.CreateAsync(creation);
        });

    public Task<Failure?> RemoveReplicaAsync(string node, RangeId range, Guid replica, Epoch epoch)
    {
        cluster.Checks.NoteVoters(range);
        return CallAsync(node, $"remove of {range}", there =>
        {
            cluster.Checks.NoteVoters(range); // much may have happened on the way
            return there.Node.Endpoint.RemoveAsync(range, replica, epoch);
        });
    }

    public Task RetireReplicasAsync(string node, RangeId[] ranges) =>
        DoAsync(node, "retire", there => there.Node.Endpoint.RetireAsync(ranges));

    public Task FreezeReplicasAsync(string node, RangeId[] ranges) =>
        DoAsync(node, "freeze", there => there.Node.Endpoint.FreezeAsync(ranges));

    public Task<Failure?> ReserveRoomAsync(string node, RoomRequest request) =>
        CallAsync(node, "reserve", there => there.Node.Endpoint.ReserveRoomAsync(request));

    public Task<RefusedCopy[]> GetRefusedCopiesAsync(string node) =>
        AskAsync(node, "refused", there => there.Node.Endpoint.FindRefusedCopies());

    public Task<MetaKnowledge> GetMetaKnowledgeAsync(string node) =>
        AskAsync(node, "where is the catalog", there => there.Node.Endpoint.TellCatalog());

    public Task<MetaReplicaOffer> OfferMetaReplicaAsync(string node, Guid former) =>
        CallAsync(node, "offer the catalog", there => there.Node.Endpoint.OfferCatalogAsync(former));

    public Task NoteStoppingAsync(string node) =>
        AskAsync(node, "stopping", there => there.Observe(new HealthInput.StopNotice(Self)));

    public Task RefreshViewAsync(string node) =>
        CallAsync(node, "refresh", there => there.Catalog.RefreshAsync(CancellationToken.None));

    public Task<ReaderSnapshots[]> SurveyReadersAsync(string node, ReaderSurvey survey) =>
        CallAsync(node, "survey readers", there => there.Node.Repairs.Surveys.SurveyReadersAsync(survey));

    public Task<KnownLoss> SurveyLossAsync(string node, LossSurvey survey) =>
        CallAsync(node, "survey loss", there => there.Node.Repairs.Surveys.SurveyLossAsync(survey));

    public Task<ReplicaRemains?> SurveyRemainsAsync(string node, RemainsSurvey survey) =>
        CallAsync(node, "survey remains", there => there.Node.Repairs.Remains.AnswerAsync(survey));

    public Task<GapPage> ReadGapAsync(string node, GapRequest request) =>
        CallAsync(node, "read gap", there => there.Node.Repairs.Damaged.ReadGapAsync(request));

    public Task<ReplicaDamage?> SurveyDamageAsync(string node, RangeId range, Guid replica, Lsn applied) =>
        CallAsync(node, "survey damage", there => there.Node.Repairs.Damaged.SurveyAsync(range, replica, applied));

    public Task<Failure?> GiveUpAsync(string node, RangeId range, KeyGap[] gaps) =>
        CallAsync(node, "give up", there => there.Node.Repairs.Damaged.GiveUpAsync(range, gaps));

    Task<T> IEventualCarrier.CallAsync<T>(string node, RangeId partition, object request) =>
        CallAsync(
            node,
            request,
            there => (Task<T>)there.Node.Partitions.AnswerAsync(partition, request),
            isBetweenReplicas: request is not (CoordinateWrite or CoordinateRead)
        );

    /// <summary>Throws what the other node has thrown, or a failure of the call.</summary>
    public async Task<T> CallAsync<T>(
        string node,
        object what,
        Func<NodeProcess, Task<T>> handle,
        bool isBetweenReplicas = false
    )
    {
        if (!Health[node].IsUp)
            throw new NodeDownException(node);
        var answer = await cluster.Network.CallAsync(
            own.Process,
            node,
            what,
            HandleAsync,
            isBetweenReplicas ? ReplicaTimeout : cluster.Profile.CallTimeout,
            mayRepeat: isBetweenReplicas || what is RangeMessage { MayRepeat: true }
        );
        return answer is { Thrown: null }
            ? (T)answer.Result!
            : throw answer?.Thrown ?? new TimeoutException($"node {node} does not answer");

        async ValueTask<CallAnswer> HandleAsync()
        {
            try
            {
                return new(await handle(cluster[node]), Thrown: null);
            }
            catch (Exception exception) when (exception is OperationCanceledException || NodeLog.IsExpected(exception))
            {
                return new(Result: null, exception);
            }
        }
    }

    private Task<T> AskAsync<T>(string node, string what, Func<NodeProcess, T> answer) =>
        CallAsync(node, what, there => Task.FromResult(answer(there)));

    private Task<bool> DoAsync(string node, string what, Func<NodeProcess, Task> work) =>
        CallAsync(node, what, async there =>
        {
            await work(there);
            return true;
        });
}
