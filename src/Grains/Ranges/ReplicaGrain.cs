using GrainDb.Engine.Hosting;
using GrainDb.Engine.Replication;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace GrainDb.Grains.Ranges;

/// <summary>
/// Receives the messages for one replica, and is pinned to its node. It hands them to the node's
/// <see cref="ReplicaAcceptor"/>, whose disk work runs in the turn (measured: a hop to another thread costs more than
/// the flush).
/// </summary>
[RingPlacement]
[GrainDirectory(GrainDirectoryName = PinnedGrainDirectory.Name)]
[GrainType(GrainTypes.Replica)]
[Reentrant]
[KeepAlive]
[Immovable]
internal sealed class ReplicaGrain(NodeOptions node, AcceptorCalls calls, ReplicaReads reads) : Grain, IReplicaGrain
{
    private RangeId _range;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        var key = ReplicaKey.Parse(this.GetPrimaryKeyString());
        _range = key.Range;
        return key.Node == node.Name
            ? Task.CompletedTask
            : throw new PlacementUnavailableException($"this is node {node.Name}, not {key.Node}");
    }

    public Task<AppendAnswer> AppendAsync(AppendRequest request) => calls.AppendAsync(_range, request).AsTask();

    public Task<PromiseAnswer> PromiseAsync(PromiseRequest request) => calls.PromiseAsync(_range, request);

    public Task<FetchAnswer> FetchAsync(FetchRequest request) => calls.FetchAsync(_range, request);

    public Task<SnapshotAnswer> ReceiveSnapshotAsync(SnapshotChunk chunk) => calls.ReceiveSnapshotAsync(_range, chunk);

    public Task ReleaseAsync(ReleaseNotice notice) => calls.ReleaseAsync(_range, notice);

    public ValueTask<ReadResult> ReadAsync(RangeRead request) => reads.ReadAsync(_range, request);

    public ValueTask<ScanResult> ScanAsync(RangeScan request) => reads.ScanAsync(_range, request);
}
