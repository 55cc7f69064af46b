using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;

namespace GrainDb.Simulation.Control;

/// <summary>Carries the messages of one range's replication.</summary>
internal sealed class ControlTransport(ControlCluster cluster, SimulatedProcess process, RangeId range)
    : IReplicaTransport
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromMilliseconds(400);

    public Task<PromiseAnswer?> PromiseAsync(ReplicaDescriptor to, PromiseRequest request) =>
        CallAsync(to, request, replica =>
            replica?.Promise(request) ?? new() { Outcome = PromiseOutcome.UnknownReplica }
        );

    public Task<AppendAnswer?> AppendAsync(ReplicaDescriptor to, AppendRequest request) =>
        CallAsync(to, request, replica =>
        {
            var answer = replica?.Append(request) ?? new() { Outcome = AppendOutcome.UnknownReplica };
            if (replica is { Applier.HasUnapplied: true })
                cluster[to.Node].OnDisk(() => SimulatedNode.Guarded(replica.ApplyCommitted));
            return answer;
        });

    public Task<FetchAnswer?> FetchAsync(ReplicaDescriptor to, FetchRequest request) =>
        CallAsync(to, request, replica => replica?.Fetch(request) ?? new() { IsServed = false });

    public Task<SnapshotAnswer?> SnapshotAsync(ReplicaDescriptor to, SnapshotChunk chunk) =>
        CallAsync(to, chunk, replica =>
            replica?.ReceiveSnapshot(chunk) ?? new(AppendOutcome.UnknownReplica, 0, Epoch.Zero)
        );

    public void Release(ReplicaDescriptor to, ReleaseNotice notice) =>
        cluster.Network.Tell(process, to.Node, notice, () =>
            cluster[to.Node].Replicas.FindOpen(range)?.Release(notice)
        );

    private Task<TAnswer?> CallAsync<TAnswer>(
        ReplicaDescriptor to,
        object request,
        Func<ReplicaAcceptor?, TAnswer> call
    )
        where TAnswer : class
    {
        return cluster.Network.CallAsync(process, to.Node, request, Serve, CallTimeout, mayRepeat: true);

        ValueTask<TAnswer> Serve()
        {
            var there = cluster[to.Node].Replicas;
            return request is AppendRequest or SnapshotChunk && there.IsFrozen(range)
                ? new(new TaskCompletionSource<TAnswer>().Task)
                : new(call(there.Open(range, to.Id)));
        }
    }
}
