using System.Runtime.CompilerServices;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Control;

/// <summary>
/// The cluster as one node reaches it. The calls to a node are those of <c>INodeGrain</c>. One that fails may throw
/// anything, and may have had its effect.
/// </summary>
internal interface INodes
{
    /// <summary>This node's name.</summary>
    string Self { get; }

    /// <summary>This node's region.</summary>
    string Region { get; }

    /// <summary>
    /// Never older than this node's membership: a snapshot needs the clocks of all nodes that are up.
    /// </summary>
    HealthView Health { get; }

    /// <summary>Any thread may use it.</summary>
    Random Random { get; }

    IScheduler Scheduler { get; }

    /// <summary>Whether the database has regions with a membership of their own.</summary>
    bool HasLinkedRegions { get; }

    bool IsUp(string node) => Health[node].IsUp;

    /// <summary>Names the unreachable regions of a strong range if they leave it no majority; otherwise null.</summary>
    string? FindCutOff(RangeDescriptor range) => Health.FindCutOff(range.Replicas);

    /// <summary>Reads the membership now: a node that became active a moment ago may not be known here yet.</summary>
    Task RefreshMembershipAsync(CancellationToken cancellationToken);

    /// <summary>An id that nothing else has.</summary>
    Guid NewId();

    /// <summary>Leaves the caller's thread if that must not be held up, as one that serves sockets.</summary>
    ConfiguredTaskAwaitable LeaveSocketThreadAsync();

    /// <summary>The shortest time in which a node has answered so far; zero if it never has.</summary>
    TimeSpan LeastRoundTripTo(string node);

    /// <summary>Whether a call itself has failed, rather than the code around it.</summary>
    bool IsCallFailure(Exception exception);

    /// <summary>Whether a call has failed because its node is down, and not only for a moment.</summary>
    bool FindsNoNode(Exception exception);

    /// <summary>The failure that the exception of a call stands for; null if the call itself has not failed.</summary>
    /// <param name="exception">How the call ended.</param>
    /// <param name="unanswered">The failure if the other node may have got the call.</param>
    Failure? ToFailure(Exception exception, Failure unanswered);

    /// <summary>
    /// Waits until a call to a node ends, however it does. Returns false if the node is silent before.
    /// </summary>
    Task<bool> EndsBeforeSilenceAsync(string node, Task call);

    /// <exception cref="TimeoutException">The node is silent. The call may still reach it.</exception>
    async Task<T> UnlessSilentAsync<T>(string node, Task<T> call) =>
        await EndsBeforeSilenceAsync(node, call)
            ? await call
            : throw new TimeoutException($"node {node} does not respond");

    /// <summary>Asks a node to campaign unless it leads, and returns whether it leads.</summary>
    Task<bool> AskToCampaignAsync(string node, RangeId range, ElectionReason reason);

    /// <summary>A node's leader of a range. Its answer is <see cref="NotLed"/> if the node has none.</summary>
    IKeyRange LeaderOn(string node, RangeId range);

    /// <summary>Reads a node's replica, which need not lead.</summary>
    ValueTask<ReadResult> ReadReplicaAsync(string node, RangeId range, RangeRead request);

    ValueTask<ScanResult> ScanReplicaAsync(string node, RangeId range, RangeScan request);

    /// <summary>Asks a node's leaders for the outcome of a transaction.</summary>
    /// <param name="ranges">The ranges to ask; null for all.</param>
    /// <param name="fences">Whether a range that knows no outcome refuses the transaction from now on.</param>
    Task<TransactionMemories> SearchTransactionAsync(
        string node,
        TransactionId transaction,
        RangeId[]? ranges,
        bool fences
    );

    Task<bool> CoordinatesAsync(string node, TransactionId transaction);

    Task<object?> AskCoordinatorAsync(string node, CoordinatorCall call, TimeSpan timeout);

    Task<NodeReport> ReportAsync(string node);

    Task<ReplicaSize[]> MeasureAsync(string node);

    Task<CommitLoad> GetCommitLoadAsync(string node);

    Task<Failure?> CreateReplicasAsync(string node, ReplicaCreation creation);

    Task<Failure?> RemoveReplicaAsync(string node, RangeId range, Guid replica, Epoch epoch);

    Task RetireReplicasAsync(string node, RangeId[] ranges);

    Task FreezeReplicasAsync(string node, RangeId[] ranges);

    Task<Failure?> ReserveRoomAsync(string node, RoomRequest request);

    Task<RefusedCopy[]> GetRefusedCopiesAsync(string node);

    Task<MetaKnowledge> GetMetaKnowledgeAsync(string node);

    Task<MetaReplicaOffer> OfferMetaReplicaAsync(string node, Guid former);

    /// <summary>Tells a node that this one is stopping.</summary>
    Task NoteStoppingAsync(string node);

    Task RefreshViewAsync(string node);

    Task<ReaderSnapshots[]> SurveyReadersAsync(string node, ReaderSurvey survey);

    Task<KnownLoss> SurveyLossAsync(string node, LossSurvey survey);

    Task<ReplicaRemains?> SurveyRemainsAsync(string node, RemainsSurvey survey);

    Task<GapPage> ReadGapAsync(string node, GapRequest request);

    Task<ReplicaDamage?> SurveyDamageAsync(string node, RangeId range, Guid replica, Lsn applied);

    Task<Failure?> GiveUpAsync(string node, RangeId range, KeyGap[] gaps);
}
