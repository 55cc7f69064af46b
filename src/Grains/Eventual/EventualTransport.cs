using System.Collections.Concurrent;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Mail;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Grains.Eventual;

/// <summary>
/// Sends messages between eventual replicas as grain calls, or in process to this node's. A call that fails counts as
/// unanswered.
/// </summary>
internal sealed class EventualTransport(
    NodeOptions node,
    EventualAnswers answers,
    NodeHints hints,
    Mailbox mail,
    IGrainFactory grains,
    LiveNodes live,
    StorageOptions storage,
    EventualOptions options
) : IEventualTransport
{
    /// <summary>
    /// References to replicas, until they are <see cref="ForgetAll">forgotten</see>: making one costs as much as a
    /// short call.
    /// </summary>
    private readonly ConcurrentDictionary<(RangeId Partition, string Node), IEventualReplicaGrain> _references = new();

    private readonly ConcurrentDictionary<(RangeId Partition, string Node), MergeLane> _lanes = new();
    private readonly ConcurrentDictionary<string, MergeRoom> _rooms = new(StringComparer.Ordinal);

    /// <summary>
    /// Replicas of other regions that have missed a state since they were last <see cref="TakeMissed">taken</see>.
    /// </summary>
    private readonly ConcurrentDictionary<(RangeId Partition, string Node), bool> _missed = new();

    public bool IsReachable(string node) => live.Find(node) is not null;

    public Task<MergeAnswer?> MergeAsync(RangeId partition, ReplicaDescriptor to, MergeRequest request) =>
        to.Node == node.Name
            ? MergeNowAsync(partition, to.Node, request)
            : (_lanes.TryGetValue((partition, to.Node), out var lane) ? lane : LaneTo(partition, to.Node)).SendAsync(
                request
            );

    public Task<StateAnswer?> ReadAsync(RangeId partition, ReplicaDescriptor to, StateRequest request) =>
        CallAsync(partition, to.Node, () => answers.ReadAsync(partition, request), grain => grain.ReadAsync(request));

    public Task<ExchangeAnswer?> OpenExchangeAsync(RangeId partition, ReplicaDescriptor to, ExchangeRequest request) =>
        CallAsync(
            partition,
            to.Node,
            () => answers.OpenExchangeAsync(partition, request),
            grain => grain.OpenExchangeAsync(request)
        );

    public Task<TreeAnswer?> GetTreeAsync(RangeId partition, ReplicaDescriptor to, TreeRequest request) =>
        CallAsync(
            partition,
            to.Node,
            () => answers.GetTreeAsync(partition, request),
            grain => grain.GetTreeAsync(request)
        );

    public Task<LeafAnswer?> GetLeafAsync(RangeId partition, ReplicaDescriptor to, LeafRequest request) =>
        CallAsync(
            partition,
            to.Node,
            () => answers.GetLeafAsync(partition, request),
            grain => grain.GetLeafAsync(request)
        );

    public Task<StatesAnswer?> GetStatesAsync(RangeId partition, ReplicaDescriptor to, StatesRequest request) =>
        CallAsync(
            partition,
            to.Node,
            () => answers.GetStatesAsync(partition, request),
            grain => grain.GetStatesAsync(request)
        );

    public Task<StatesPage?> ExportAsync(RangeId partition, ReplicaDescriptor to, StatesExport request) =>
        CallAsync(
            partition,
            to.Node,
            () => answers.ExportAsync(partition, request),
            grain => grain.ExportAsync(request)
        );

    public Task<RoundAnswer?> StepAsync(RangeId partition, ReplicaDescriptor to, RoundRequest request) =>
        CallAsync(partition, to.Node, () => answers.StepAsync(partition, request), grain => grain.StepAsync(request));

    public Task<RequestAnswer?> FindRequestAsync(RangeId partition, ReplicaDescriptor to, RequestQuery query) =>
        CallAsync(
            partition,
            to.Node,
            () => answers.FindRequestAsync(partition, query),
            grain => grain.FindRequestAsync(query)
        );

    public async Task<bool?> MarkForRepairAsync(RangeId partition, ReplicaDescriptor to) =>
        (
            await CallAsync<object>(
                partition,
                to.Node,
                async () => await answers.MarkForRepairAsync(partition, to.Id),
                async grain => await grain.MarkForRepairAsync(to.Id)
            )
        ) as bool?;

    public Task<HintAnswer?> StoreHintAsync(string node, Hint hint) =>
        CallNodeAsync(node, () => hints.StoreAsync(hint), grain => grain.StoreHintAsync(hint));

    public Task<CloseHintsAnswer?> CloseHintsAsync(string node, CloseHintsRequest request) =>
        CallNodeAsync(node, () => hints.CloseAsync(request), grain => grain.CloseHintsAsync(request));

    public void NoteMissed(RangeId partition, ReplicaDescriptor replica) =>
        _missed.TryAdd((partition, replica.Node), true);

    /// <summary>
    /// Returns the partitions of which a replica on a live node has missed a state. Those of other nodes stay noted.
    /// </summary>
    public List<RangeId> TakeMissed() =>
        _missed.IsEmpty
            ? []
            :
            [
                .. _missed
                    .Keys.Where(missed => IsReachable(missed.Node) && _missed.TryRemove(missed, out _))
                    .Select(missed => missed.Partition),
            ];

    /// <summary>The replica's grain on a node.</summary>
    public IEventualReplicaGrain On(RangeId partition, string name) =>
        _references.TryGetValue((partition, name), out var cached)
            ? cached
            : _references[(partition, name)] = grains.GetGrain<IEventualReplicaGrain>(
                new ReplicaKey(partition, name).ToString()
            );

    /// <summary>Forgets deleted partitions. Messages that are under way go on.</summary>
    public void ForgetAll(Func<RangeId, bool> isGone)
    {
        foreach (var to in _references.Keys.Where(to => isGone(to.Partition)))
            _references.TryRemove(to, out _);
        foreach (var to in _lanes.Keys.Where(to => isGone(to.Partition)))
            _lanes.TryRemove(to, out _);
        foreach (var to in _missed.Keys.Where(to => isGone(to.Partition)))
            _missed.TryRemove(to, out _);
    }

    private MergeLane LaneTo(RangeId partition, string to) =>
        _lanes.GetOrAdd((partition, to), _ => new MergeLane(
            request =>
                mail.To(to)
                    .AskReplicaAsync(partition, request, (Own: this, partition, to), static (way, merge) =>
                        way.Own.MergeNowAsync(way.partition, way.to, merge)
                    ),
            PoolScheduler.Instance.Schedule,
            _rooms.GetOrAdd(to, _ => new MergeRoom(Math.Min(options.MaxWaitingBytes, storage.TransitBytes))),
            options.MaxBatchBytes
        ));

    private Task<MergeAnswer?> MergeNowAsync(RangeId partition, string to, MergeRequest request) =>
        CallAsync(partition, to, () => answers.MergeAsync(partition, request), grain => grain.MergeAsync(request));

    private Task<T?> CallAsync<T>(
        RangeId partition,
        string to,
        Func<Task<T>> here,
        Func<IEventualReplicaGrain, Task<T>> there
    )
        where T : class => AnsweredAsync(to, here, () => there(On(partition, to)));

    private Task<T?> CallNodeAsync<T>(string to, Func<Task<T>> here, Func<INodeGrain, Task<T>> there)
        where T : class => AnsweredAsync(to, here, () => there(grains.GetGrain<INodeGrain>(to)));

    private async Task<T?> AnsweredAsync<T>(string to, Func<Task<T>> here, Func<Task<T>> there)
        where T : class
    {
        try
        {
            return to == node.Name ? await here()
                : live.Find(to) is null ? null
                : await there();
        }
        catch (Exception)
        {
            return null;
        }
    }
}
