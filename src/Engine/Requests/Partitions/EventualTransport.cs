using System.Collections.Concurrent;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Partitions;

/// <summary>
/// Sends messages between eventual replicas through the host, or in process to this node's. A message whose call fails
/// counts as unanswered.
/// </summary>
internal sealed class EventualTransport(
    INodes nodes,
    Func<RangeId, object, Task> answerHere,
    Mailbox mail,
    IEventualCarrier carrier,
    IStorageSettings storage,
    EventualOptions options
) : IEventualTransport
{
    private readonly ConcurrentDictionary<(RangeId Partition, string Node), MergeLane> _lanes = new();
    private readonly ConcurrentDictionary<string, MergeRoom> _rooms = new(StringComparer.Ordinal);

    /// <summary>
    /// Replicas that have missed a state, and got no hint, since they were last <see cref="TakeMissed">taken</see>.
    /// </summary>
    private readonly ConcurrentDictionary<(RangeId Partition, string Node), bool> _missed = new();

    public bool IsReachable(string node) => nodes.IsUp(node);

    public Task<MergeAnswer?> MergeAsync(RangeId partition, ReplicaDescriptor to, MergeRequest request) =>
        to.Node == nodes.Self
            ? AskAsync<MergeAnswer>(to.Node, partition, request)
            : (_lanes.TryGetValue((partition, to.Node), out var lane) ? lane : LaneTo(partition, to.Node)).SendAsync(
                request
            );

    public Task<StateAnswer?> ReadAsync(RangeId partition, ReplicaDescriptor to, StateRequest request) =>
        AskAsync<StateAnswer>(to.Node, partition, request);

    public Task<ExchangeAnswer?> OpenExchangeAsync(RangeId partition, ReplicaDescriptor to, ExchangeRequest request) =>
        AskAsync<ExchangeAnswer>(to.Node, partition, request);

    public Task<TreeAnswer?> GetTreeAsync(RangeId partition, ReplicaDescriptor to, TreeRequest request) =>
        AskAsync<TreeAnswer>(to.Node, partition, request);

    public Task<LeafAnswer?> GetLeafAsync(RangeId partition, ReplicaDescriptor to, LeafRequest request) =>
        AskAsync<LeafAnswer>(to.Node, partition, request);

    public Task<StatesAnswer?> GetStatesAsync(RangeId partition, ReplicaDescriptor to, StatesRequest request) =>
        AskAsync<StatesAnswer>(to.Node, partition, request);

    public Task<StatesPage?> ExportAsync(RangeId partition, ReplicaDescriptor to, StatesExport request) =>
        AskAsync<StatesPage>(to.Node, partition, request);

    public Task<RoundAnswer?> StepAsync(RangeId partition, ReplicaDescriptor to, RoundRequest request) =>
        AskAsync<RoundAnswer>(to.Node, partition, request);

    public Task<RequestAnswer?> FindRequestAsync(RangeId partition, ReplicaDescriptor to, RequestQuery query) =>
        AskAsync<RequestAnswer>(to.Node, partition, query);

    public Task<HintAnswer?> StoreHintAsync(string node, Hint hint) => AskAsync<HintAnswer>(node, hint.Partition, hint);

    public Task<CloseHintsAnswer?> CloseHintsAsync(string node, CloseHintsRequest request) =>
        AskAsync<CloseHintsAnswer>(node, request.Partition, request);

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

    /// <inheritdoc cref="IEventualCarrier.CallAsync"/>
    public Task<T> CallAsync<T>(string node, RangeId partition, object request) =>
        node == nodes.Self ? (Task<T>)answerHere(partition, request) : carrier.CallAsync<T>(node, partition, request);

    /// <summary>Forgets deleted partitions. Messages that are under way go on.</summary>
    public void ForgetAll(Func<RangeId, bool> isGone)
    {
        carrier.ForgetAll(isGone);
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
                        way.Own.AskAsync<MergeAnswer>(way.to, way.partition, merge)
                    ),
            nodes.Scheduler.Schedule,
            _rooms.GetOrAdd(to, _ => new MergeRoom(Math.Min(options.MaxWaitingBytes, storage.TransitBytes))),
            options.MaxBatchBytes
        ));

    private async Task<T?> AskAsync<T>(string node, RangeId partition, object request)
    {
        try
        {
            return node == nodes.Self || nodes.IsUp(node) ? await CallAsync<T>(node, partition, request) : default;
        }
        catch (Exception)
        {
            return default;
        }
    }
}
