using GrainDb.Engine.Control;
using GrainDb.Engine.Partitions;
using GrainDb.Engine.Replicas;
using GrainDb.Grains.Placement;
using GrainDb.Grains.Ranges;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Ranges;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;

// Orleans' metrics and dashboard show a grain's namespace, so it stays as it was released.
namespace GrainDb.Grains.Eventual;

/// <summary>
/// Holds one copy of a partition of an eventual keyspace, and carries its tunable quorums. Any copy can coordinate a
/// request: <see cref="Engine.Eventual.WriteCoordination"/> sends a write to the grains of all other copies, and
/// answers when as many have stored it as the caller's level asks for. <see cref="Engine.Eventual.ReadCoordination"/>
/// merges the copies' states by their version vectors, and repairs those that are behind.
/// <para>
/// The grain is pinned to its node. The replica is in memory while the grain is active, and flushes on other threads.
/// </para>
/// </summary>
[RingPlacement]
[GrainDirectory(GrainDirectoryName = PinnedGrainDirectory.Name)]
[GrainType(GrainTypes.EventualReplica)]
[Reentrant]
[KeepAlive]
[Immovable]
internal sealed class EventualReplicaGrain(
    RoleActivations activations,
    EventualAnswers answers,
    EventualCoordinator coordinator,
    EventualHost host,
    AntiEntropy antiEntropy
) : Grain, IEventualReplicaGrain, IRoleGrain
{
    private RoleActivation _activation = null!;
    private RangeId _partition;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _partition = ReplicaKey.Of(GrainContext).Range;
        _activation = activations.AddPinned(GrainContext, RangeRole.EventualReplica);
        return Task.CompletedTask;
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        _activation.OnDeactivateAsync(reason, cancellationToken);

    public Task ActivateAsync() => Task.CompletedTask;

    public Task<EventualWriteResult> CoordinateAsync(CoordinateWrite request) =>
        coordinator.WriteAsync(_partition, request);

    public Task<EventualReadResult> CoordinateAsync(CoordinateRead request) =>
        coordinator.ReadAsync(_partition, request);

    public Task<MergeAnswer> MergeAsync(MergeRequest request) => answers.MergeAsync(_partition, request);

    public Task<StateAnswer> ReadAsync(StateRequest request) => answers.ReadAsync(_partition, request);

    public Task<ExchangeAnswer> OpenExchangeAsync(ExchangeRequest request) =>
        answers.OpenExchangeAsync(_partition, request);

    public Task<TreeAnswer> GetTreeAsync(TreeRequest request) => answers.GetTreeAsync(_partition, request);

    public Task<LeafAnswer> GetLeafAsync(LeafRequest request) => answers.GetLeafAsync(_partition, request);

    public Task<StatesAnswer> GetStatesAsync(StatesRequest request) => answers.GetStatesAsync(_partition, request);

    public Task<StatesPage> ExportAsync(StatesExport request) => answers.ExportAsync(_partition, request);

    public Task<RoundAnswer> StepAsync(RoundRequest request) => answers.StepAsync(_partition, request);

    public Task<RequestAnswer> FindRequestAsync(RequestQuery query) => answers.FindRequestAsync(_partition, query);

    public Task<bool> MarkForRepairAsync(Guid replica)
    {
        antiEntropy.Request(_partition);
        return Task.FromResult(true);
    }

    public Task<bool?> DismissAsync(ReadOnlyMemory<byte> key, Dot winner) =>
        answers.DismissAsync(_partition, key, winner);

    public Task<bool> CompareAsync() => Task.FromResult(antiEntropy.Request(_partition));

    public async Task CheckpointAsync()
    {
        if (
            host.FindSlot(_partition) is { Replica: not null, Checkpoints: { } checkpoints }
            && await checkpoints.NowAsync() is null
        ) // an idle replica needs none
            throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.Unavailable,
                    $"no checkpoint of partition {_partition} was written; the node's log says why"
                )
            );
    }
}
