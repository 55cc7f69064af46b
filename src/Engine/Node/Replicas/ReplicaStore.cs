using GrainDb.Engine.Jobs;
using GrainDb.Engine.Storage;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Replicas;

/// <summary>Gives jobs this node's data directory.</summary>
internal sealed class ReplicaStore(NodeStorage storage, ReplicaHost host, IncomingCopies copies) : IReplicaStore
{
    public Guid Incarnation => storage.Identity.Incarnation;

    public IEnumerable<RangeId> Ranges => storage.Replicas.Keys.Select(id => new RangeId(id));

    public StoredReplica? Find(RangeId range) =>
        storage.FindReplica(range) is { } entry
            ? new(entry.Id, entry.IsOpened, entry.IsUnfilled)
            {
                BrokenBy = host.FindSlot(range)?.Broken is { Code: ErrorCode.Corruption } broken ? broken.Detail : null,
                IsRetired = storage.IsRetired(range, entry.Id),
            }
            : null;

    public Failure? Create(ReplicaCreation creation) => storage.CreateReplicas(creation);

    public ValueTask<FoundReplica> OpenAsync(RangeId range, Guid replica) =>
        host.FindAsync(range, replica, byLeader: false);

    public Failure? ReserveRoom(RoomRequest request) => copies.Reserve(request);

    public void ReleaseRoom(RangeId range) => copies.Finish(range);

    public string? CheckRoom(long bytes) => storage.Room.CheckRoom(bytes);

    public void Freeze(RangeId range, TimeSpan span) => host.Freeze(range, span);

    public Task StopAsync(RangeId range)
    {
        host.Freeze(range, Timeout.InfiniteTimeSpan);
        return host.FindSlot(range) is { Life.IsRetired: true, Leader: null }
            ? Task.CompletedTask
            : host.RetireAsync(range);
    }

    public Task UnloadAsync(RangeId range, CancellationToken cancellationToken) =>
        host.UnloadAsync(range, cancellationToken);

    public void KeepAside(RangeId range) => storage.Aside.KeepDamaged(range);

    public Task ForgetAsync(RangeId range) => host.ForgetRangeAsync(range);
}
