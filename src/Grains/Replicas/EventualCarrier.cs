using System.Collections.Concurrent;
using GrainDb.Engine.Partitions;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Replicas;

/// <summary>Carries the engine's requests about eventual partitions as grain calls.</summary>
internal sealed class EventualCarrier(IGrainFactory grains) : IEventualCarrier
{
    /// <summary>Making a reference costs as much as a short call.</summary>
    private readonly ConcurrentDictionary<(RangeId Partition, string Node), IEventualReplicaGrain> _references = new();

    public Task<TAnswer> CallAsync<TAnswer>(string node, RangeId partition, object request) =>
        (Task<TAnswer>)SendAsync(node, partition, request);

    public void ForgetAll(Func<RangeId, bool> isGone)
    {
        foreach (var to in _references.Keys.Where(to => isGone(to.Partition)))
            _references.TryRemove(to, out _);
    }

    private Task SendAsync(string node, RangeId partition, object request) =>
        request switch
        {
            CoordinateWrite write => On(node, partition).CoordinateAsync(write),
            CoordinateRead read => On(node, partition).CoordinateAsync(read),
            MergeRequest merge => On(node, partition).MergeAsync(merge),
            StateRequest state => On(node, partition).ReadAsync(state),
            ExchangeRequest exchange => On(node, partition).OpenExchangeAsync(exchange),
            TreeRequest tree => On(node, partition).GetTreeAsync(tree),
            LeafRequest leaf => On(node, partition).GetLeafAsync(leaf),
            StatesRequest states => On(node, partition).GetStatesAsync(states),
            StatesExport export => On(node, partition).ExportAsync(export),
            RoundRequest round => On(node, partition).StepAsync(round),
            RequestQuery query => On(node, partition).FindRequestAsync(query),
            DismissRequest dismiss => On(node, partition).DismissAsync(dismiss.Key, dismiss.Winner),
            CompareRequest => On(node, partition).CompareAsync(),
            Hint hint => grains.GetGrain<INodeGrain>(node).StoreHintAsync(hint),
            CloseHintsRequest close => grains.GetGrain<INodeGrain>(node).CloseHintsAsync(close),
            ConflictQuery query => grains.GetGrain<INodeGrain>(node).GetConflictsAsync(query),
            _ => throw new ArgumentOutOfRangeException(nameof(request)),
        };

    private IEventualReplicaGrain On(string node, RangeId partition) =>
        _references.GetOrAdd(
            (partition, node),
            static (to, grains) =>
                grains.GetGrain<IEventualReplicaGrain>(new ReplicaKey(to.Partition, to.Node).ToString()),
            grains
        );
}
