using System.Collections.Concurrent;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Replication;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Grains.Replicas;

/// <summary>
/// Sends messages between replicas as grain calls. A call that fails counts as unanswered: epochs make that safe.
/// </summary>
internal sealed class ReplicaTransport(IGrainFactory grains, LiveNodes live)
{
    private readonly ConcurrentDictionary<string, Heartbeats> _heartbeats = new(StringComparer.Ordinal);

    private IGrainFactory Grains => grains;

    private LiveNodes Live => live;

    /// <summary>The other replicas of a range.</summary>
    public IReplicaTransport Of(RangeId range) => new OfRange(this, range);

    private Heartbeats HeartbeatsTo(string node) => _heartbeats.GetOrAdd(node, NewHeartbeats);

    /// <summary>New names replace those of removed nodes, so the entries of nodes that are down go here.</summary>
    private Heartbeats NewHeartbeats(string node)
    {
        foreach (var down in _heartbeats.Keys.Where(other => live.IsUp(node) && !live.IsUp(other)))
            _heartbeats.TryRemove(down, out _);
        var grain = grains.GetGrain<INodeGrain>(node);
        return new Heartbeats(
            beats => live.IsUp(node) ? grain.HeartbeatAsync(beats) : Task.FromResult<AppendAnswer[]>([]),
            PoolScheduler.Instance
        );
    }

    private sealed class OfRange(ReplicaTransport transport, RangeId range) : IReplicaTransport
    {
        /// <summary>By node; making a reference to a grain costs as much as a short call.</summary>
        private readonly ConcurrentDictionary<string, IReplicaGrain> _replicas = new(StringComparer.Ordinal);

        public Task<PromiseAnswer?> PromiseAsync(ReplicaDescriptor to, PromiseRequest request) =>
            CallAsync(to, request, static (grain, message) => grain.PromiseAsync(message));

        public Task<AppendAnswer?> AppendAsync(ReplicaDescriptor to, AppendRequest request) =>
            request.Records.IsEmpty
                ? transport.HeartbeatsTo(to.Node).SendAsync(range, request)
                : CallAsync(to, request, static (grain, message) => grain.AppendAsync(message));

        public Task<FetchAnswer?> FetchAsync(ReplicaDescriptor to, FetchRequest request) =>
            CallAsync(to, request, static (grain, message) => grain.FetchAsync(message));

        public Task<SnapshotAnswer?> SnapshotAsync(ReplicaDescriptor to, SnapshotChunk chunk) =>
            CallAsync(to, chunk, static (grain, message) => grain.ReceiveSnapshotAsync(message));

        public void Release(ReplicaDescriptor to, ReleaseNotice notice)
        {
            if (Find(to.Node) is { } grain)
                grain.ReleaseAsync(notice).Ignore();
        }

        private IReplicaGrain? Find(string node) =>
            transport.Live.Find(node) is null
                ? null
                : _replicas.GetOrAdd(
                    node,
                    static (name, own) =>
                        own.transport.Grains.GetGrain<IReplicaGrain>(new ReplicaKey(own.range, name).ToString()),
                    (transport, range)
                );

        private async Task<TAnswer?> CallAsync<TMessage, TAnswer>(
            ReplicaDescriptor to,
            TMessage message,
            Func<IReplicaGrain, TMessage, Task<TAnswer>> call
        )
            where TAnswer : class
        {
            try
            {
                return Find(to.Node) is { } grain ? await call(grain, message) : null;
            }
            catch (Exception)
            {
                return null;
            }
        }
    }
}
