using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Sagas;
using GrainDb.Grains.Sagas.Indexing;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Cluster.Tests.Sagas;

/// <summary>Reads <c>system.sagas</c> itself.</summary>
internal static class StoredSagaRows
{
    public static async Task<IReadOnlyList<ScanItem>> SagaRowsAsync(this GrainDbCluster cluster, byte[] prefix)
    {
        var query = SagaListReader.QueryOf(prefix, Timestamp.Zero, KeyLimits.MaxScanLimit);
        var token = TestContext.Current.CancellationToken;
        var page = await cluster.Keys(0).ScanAsync(SystemKeyspaces.Sagas, query, default, Hanging.Limit, token);
        Assert.Null(page.Failure);
        return page.Items;
    }

    /// <summary>Waits until a bucket that has sagas has a valid mark.</summary>
    public static Task UntilIndexedAsync(this GrainDbCluster cluster, char bucket) =>
        cluster.UntilAsync(async () =>
            await cluster.SagaRowsAsync(SagaKeys.Indexed(bucket)) is [var row]
            && row.Value.Span.SequenceEqual(SagaIndexMark.Of(cluster.Service<SagaHomes>(0).Keyspaces[0].Keyspace))
        );
}
