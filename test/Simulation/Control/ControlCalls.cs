using System.Runtime.CompilerServices;
using GrainDb.Engine.Control;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Simulation.Control;

/// <summary>Carries a node's calls over the simulated network.</summary>
internal sealed class ControlCalls(ControlCluster cluster, ControlNode own, Random random) : INodes
{
    public const string Fence = "fence a transaction";

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    public string Self => own.Name;

    public string Region => own.Machine.Region;

    public HealthView Health => own.Health;

    public bool HasLinkedRegions => false;

    public Random Random => random;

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

    public async Task<T> RunAsync<T>(Func<T> work)
    {
        await Task.Yield();
        return work();
    }

    public async Task<bool> EndsBeforeSilenceAsync(string node, Task call)
    {
        while (!call.IsCompleted && !Health[node].IsSilent)
            await Task.WhenAny(call, Task.Delay(ControlOptions.Default.PingInterval, own.Time));
        return call.IsCompleted;
    }

    public Task<bool> AskToCampaignAsync(string node, RangeId range, ElectionReason reason) =>
        CallAsync(node, $"campaign for {range}: {reason}", async there =>
            await there.Campaign.RunAsync(range, reason) is null
        );

    public IKeyRange LeaderOn(string node, RangeId range) => new LeaderCalls(this, node, range);

    public ValueTask<ReadResult> ReadReplicaAsync(string node, RangeId range, RangeRead request) =>
        AskReplicaAsync(node, range, reader => reader.ReadAsync(request));

    public ValueTask<ScanResult> ScanReplicaAsync(string node, RangeId range, RangeScan request) =>
        AskReplicaAsync(node, range, reader => reader.ScanAsync(request));

    public Task<TransactionMemories> SearchTransactionAsync(
        string node,
        TransactionId transaction,
        RangeId[]? ranges,
        bool fences
    ) =>
        CallAsync(node, fences ? Fence : "search a transaction", there =>
            new LeaderMemories(there.Replicas).SearchAsync(transaction, ranges, fences)
        );

    public Task<NodeReport> ReportAsync(string node) => AskAsync(node, "report", there => there.Replicas.Report());

    public Task<ReplicaSize[]> MeasureAsync(string node) => AskAsync<ReplicaSize[]>(node, "measure", _ => []);

    public Task<Failure?> CreateReplicasAsync(string node, ReplicaCreation creation) =>
        AskAsync(node, "create replicas", there => there.Replicas.Create(creation));

    public Task<Failure?> RemoveReplicaAsync(string node, RangeId range, Guid replica, Epoch epoch)
    {
        cluster.Checks.NoteVoters(range);
        return CallAsync(node, $"remove of {range}", there => there.Replicas.RemoveAsync(range, replica, epoch));
    }

    public Task RetireReplicasAsync(string node, RangeId[] ranges) =>
        DoAsync(node, "retire", there => Task.WhenAll(ranges.Select(there.Replicas.RetireAsync)));

    public Task FreezeReplicasAsync(string node, RangeId[] ranges) =>
        DoAsync(node, "freeze", there => Task.WhenAll(ranges.Select(there.Replicas.StopAsync)));

    public Task<Failure?> ReserveRoomAsync(string node, RoomRequest request) =>
        AskAsync(node, "reserve", there => there.Replicas.ReserveRoom(request));

    public Task<RefusedCopy[]> GetRefusedCopiesAsync(string node) => AskAsync<RefusedCopy[]>(node, "refused", _ => []);

    public Task<MetaKnowledge> GetMetaKnowledgeAsync(string node) =>
        AskAsync(node, "where is the catalog", there =>
            there.Machine.Catalog with
            {
                Newest = Timestamp.Later(there.Timestamps.Last, Timestamp.Zero.Next),
            }
        );

    public Task RefreshViewAsync(string node) =>
        CallAsync(node, "refresh", there => there.Catalog.RefreshAsync(CancellationToken.None));

    public Task<ReaderSnapshots[]> SurveyReadersAsync(string node, ReaderSurvey survey) =>
        CallAsync(node, "survey readers", there => there.Surveys.SurveyReadersAsync(survey));

    public Task<KnownLoss> SurveyLossAsync(string node, LossSurvey survey) =>
        CallAsync(node, "survey loss", there => there.Surveys.SurveyLossAsync(survey));

    public Task<ReplicaRemains?> SurveyRemainsAsync(string node, RemainsSurvey survey) =>
        CallAsync(node, "survey remains", there => there.Remains.AnswerAsync(survey));

    public Task<GapPage> ReadGapAsync(string node, GapRequest request) =>
        CallAsync(node, "read gap", there => there.Damaged.ReadGapAsync(request));

    public Task<ReplicaDamage?> SurveyDamageAsync(string node, RangeId range, Guid replica, Lsn applied) =>
        CallAsync(node, "survey damage", there => there.Damaged.SurveyAsync(range, replica, applied));

    public Task<Failure?> GiveUpAsync(string node, RangeId range, KeyGap[] gaps) =>
        CallAsync(node, "give up", there => there.Damaged.GiveUpAsync(range, gaps));

    /// <summary>Throws what the other node has thrown, or a failure of the call.</summary>
    public async Task<T> CallAsync<T>(string node, object what, Func<ControlNode, Task<T>> handle)
    {
        if (!Health[node].IsUp)
            throw new NodeDownException(node);
        var ended = await cluster.Network.CallAsync(
            own.Process,
            node,
            what,
            HandleAsync,
            CallTimeout,
            mayRepeat: false
        );
        return await (ended ?? throw new TimeoutException($"node {node} does not answer"));

        async ValueTask<Task<T>> HandleAsync()
        {
            var running = handle(cluster[node]);
            await running.Quietly();
            return running;
        }
    }

    private ValueTask<T> AskReplicaAsync<T>(string node, RangeId range, Func<FollowerReader, ValueTask<T>> ask)
        where T : IFailable<T> =>
        new(
            CallAsync(node, $"read the replica of {range}", async there =>
                there.Replicas.FindOpen(range) is { } replica && there.Catalog.Find(range) is { } known
                    ? await ask(new(replica, known, KeyspacePartitioning.Range, node, there.Machine.Region))
                    : T.Failed(Failure.NotApplied(ErrorCode.Unavailable, $"node {node} has no open replica of {range}"))
            )
        );

    private Task<T> AskAsync<T>(string node, string what, Func<ControlNode, T> answer) =>
        CallAsync(node, what, there => Task.FromResult(answer(there)));

    private Task<bool> DoAsync(string node, string what, Func<ControlNode, Task> work) =>
        CallAsync(node, what, async there =>
        {
            await work(there);
            return true;
        });
}
