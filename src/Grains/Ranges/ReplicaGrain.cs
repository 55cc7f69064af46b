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

namespace GrainDb.Grains.Ranges;

/// <summary>
/// One replica, pinned to its node. Its versions and its log are open while the grain is active. Messages go to the
/// <see cref="ReplicaAcceptor"/>, whose disk work runs in the turn (measured: a hop to another thread costs more than
/// the flush).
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
