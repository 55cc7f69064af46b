using GrainDb.Engine.Control;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Replication;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

// Orleans' metrics and dashboard show a grain's namespace, so it stays as it was released.
namespace GrainDb.Grains.Ranges;

/// <summary>
/// Holds one copy of a strong range, and is one vote in the range's quorum. While the grain is active, its
/// <see cref="Engine.State.RangeReplica"/> is open, with version chains (<see cref="Engine.Mvcc.MvccStore"/>) and a
/// <see cref="Engine.Wal.WriteAheadLog"/> of its own.
/// <para>
/// The <see cref="RangeLeaderGrain"/> sends it records, and the <see cref="ReplicaAcceptor"/> answers only when they
/// are on this node's disk. The grain is pinned to that node.
/// </para>
/// </summary>
[RingPlacement]
[GrainDirectory(GrainDirectoryName = PinnedGrainDirectory.Name)]
[GrainType(GrainTypes.Replica)]
[Reentrant]
[KeepAlive]
[Immovable]
internal sealed class ReplicaGrain(RoleActivations activations, AcceptorCalls calls, ReplicaReads reads)
    : Grain,
        IReplicaGrain,
        IRoleGrain
{
    private RoleActivation _activation = null!;
    private RangeId _range;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _range = ReplicaKey.Of(GrainContext).Range;
        _activation = activations.AddPinned(GrainContext, RangeRole.Replica);
        return Task.CompletedTask;
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        _activation.OnDeactivateAsync(reason, cancellationToken);

    public Task ActivateAsync() => Task.CompletedTask;

    public Task<AppendAnswer> AppendAsync(AppendRequest request) => calls.AppendAsync(_range, request).AsTask();

    public Task<PromiseAnswer> PromiseAsync(PromiseRequest request) => calls.PromiseAsync(_range, request);

    public Task<FetchAnswer> FetchAsync(FetchRequest request) => calls.FetchAsync(_range, request);

    public Task<SnapshotAnswer> ReceiveSnapshotAsync(SnapshotChunk chunk) => calls.ReceiveSnapshotAsync(_range, chunk);

    public Task ReleaseAsync(ReleaseNotice notice) => calls.ReleaseAsync(_range, notice);

    public ValueTask<ReadResult> ReadAsync(RangeRead request) => reads.ReadAsync(_range, request);

    public ValueTask<ScanResult> ScanAsync(RangeScan request) => reads.ScanAsync(_range, request);
}
