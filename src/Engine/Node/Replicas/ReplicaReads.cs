using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Replicas;

/// <summary>Serves reads from this node's replicas, which need not lead.</summary>
internal sealed class ReplicaReads(INodes nodes, ReplicaHost host, ICatalog catalog)
{
    public async ValueTask<ReadResult> ReadAsync(RangeId range, RangeRead request)
    {
        var (reader, failure) = await FindReaderAsync(range);
        return reader is null ? ReadResult.Failed(failure!) : await reader.ReadAsync(request);
    }

    public async ValueTask<ScanResult> ScanAsync(RangeId range, RangeScan request)
    {
        var (reader, failure) = await FindReaderAsync(range);
        return reader is null ? ScanResult.Failed(failure!) : await reader.ScanAsync(request);
    }

    private async ValueTask<(FollowerReader? Reader, Failure? Failure)> FindReaderAsync(RangeId range)
    {
        if (await host.FindAsync(range) is not { } acceptor)
            return (
                null,
                Failure.NotApplied(ErrorCode.Unavailable, $"node {nodes.Self} has no usable replica of range {range}")
            );
        if (catalog.Find(range) is not { } descriptor)
            return (
                null,
                Failure.NotApplied(ErrorCode.Unavailable, $"node {nodes.Self} does not know range {range} yet")
            );

        // A replica that was just opened waits in the queue of loads, and leaves reads to the leader meanwhile.
        // In a cut no leader can serve them.
        if (
            nodes.FindCutOff(descriptor) is not null
            && (!acceptor.Replica.IsLoaded || acceptor.Applier.HasUnapplied)
            && acceptor.Replica.ReserveLoad() is null
        )
            await nodes.Scheduler.RunAsync(acceptor.Load);
        var keyspace = catalog.Current?.FindKeyspace(descriptor.Keyspace)?.Keyspace;
        var partitioning = keyspace?.Partitioning ?? KeyspacePartitioning.Range;
        return (
            new FollowerReader(acceptor, descriptor, partitioning, nodes.Self, nodes.Region)
            {
                IsImported = keyspace is { RestoredTo.IsZero: false },
            },
            null
        );
    }
}
