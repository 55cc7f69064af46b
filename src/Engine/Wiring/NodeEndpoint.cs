using GrainDb.Engine.Catalog;
using GrainDb.Engine.Jobs.Successions;
using GrainDb.Engine.Queries;
using GrainDb.Engine.Replicas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Wiring;

/// <summary>Answers the calls of other nodes that create, remove and describe this node's replicas.</summary>
internal sealed class NodeEndpoint(
    NodeEnvironment host,
    ReplicaParts replicas,
    SuccessorFilling filling,
    IndexSupervisor indexers
)
{
    private static readonly TimeSpan LeaseRound = TimeSpan.FromMilliseconds(20);

    public Task<Failure?> CreateAsync(ReplicaCreation creation)
    {
        host.Clock.TryReceive(creation.After);
        return host.Scheduler.RunAsync(() => replicas.Storage.CreateReplicas(creation));
    }

    public Task<Failure?> ReserveRoomAsync(RoomRequest request) =>
        host.Scheduler.RunAsync(() => replicas.Copies.Reserve(request));

    public RefusedCopy[] FindRefusedCopies() => [.. replicas.Copies.FindRefused(), .. filling.FindStalled()];

    public Task<Failure?> RemoveAsync(RangeId range, Guid replica, Epoch epoch) =>
        host.Scheduler.RunAsync(() => replicas.All.HostOf(range).RemoveReplicaAsync(range, replica, epoch)).Unwrap();

    public Task RetireAsync(RangeId[] ranges) =>
        Task.WhenAll(ranges.Select(range => replicas.All.HostOf(range).RetireAsync(range)));

    public async Task FreezeAsync(RangeId[] ranges)
    {
        foreach (var range in ranges)
            replicas.Strong.Freeze(range, Timeout.InfiniteTimeSpan);

        // The release of a retired leader's lease may still be on its way.
        while (Array.Exists(ranges, range => replicas.Strong.FindOpen(range)?.LeaseOverFor < TimeSpan.Zero))
            await Task.Delay(LeaseRound, host.Time);
    }

    public Task<MetaReplicaOffer> OfferCatalogAsync(Guid former) =>
        host.Scheduler.RunAsync(() => replicas.Storage.OfferMetaReplica(former));

    public MetaKnowledge TellCatalog()
    {
        var place = replicas.Storage.MetaPlace;
        return new(replicas.Storage.Identity.DatabaseId, place.MetaRange)
        {
            AsOf = new Timestamp(place.AsOf),
            Newest = Timestamp.Later(host.Clock.Last, Timestamp.Zero.Next),
            RecordFormat = NodeRow.CurrentRecordFormat,
        };
    }

    public Task<ReplicaProblem[]> CheckAsync(RangeId[] ranges) =>
        new ReplicaChecker(host.Settings.Name, replicas.Storage, replicas.All, replicas.Strong, host.Time).CheckAsync(
            ranges
        );

    public Task<ReplicaSize[]> MeasureAsync() => replicas.All.MeasureAsync();

    /// <param name="overloaded">The requests that the host has refused for overload.</param>
    public NodeReport Report(long overloaded = 0)
    {
        var (memory, runs) = (replicas.Memory, replicas.Runs);
        return replicas.All.Report() with
        {
            MemoryFull = memory.FullReason,
            IsDiskFull = replicas.Storage.Room.FullReason is not null,
            Load = new(host.Scheduler.Lane.Waiting, overloaded, [.. indexers.Lags]),
            Storage = new(
                memory.UsedBytes,
                memory.BudgetBytes,
                runs.Cache.Bytes,
                runs.StoredBytes,
                replicas.Storage.Room.FreeBytes,
                runs.Cache.Hits,
                runs.Cache.Misses,
                runs.CountWaitingMerges(),
                runs.DamagedReplicas
            ),
        };
    }
}
