using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Cluster.Tests.Sagas;

/// <summary>A forced failover concerns every saga of a cluster, so this test has its own.</summary>
[OnlyInCi]
public sealed class SagaFailoverTests(SagaNodes nodes) : IClassFixture<SagaNodes>
{
    private readonly GrainDbCluster _cluster = nodes.Cluster;
    private readonly SagaClient _client = new(nodes.Cluster);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_saga_that_is_never_due_is_held_before_its_bucket_is_indexed_again()
    {
        await _client.DefineAsync(
            "rests",
            """{"steps":[{"name":"one","service":"recorded","action":"do","compensation":"undo","waitFor":"go"}]}"""
        );
        Assert.Null((await _client.StartAsync(0, "rests", "rests")).Failure);
        await _cluster.UntilIndexedAsync(SagaKeys.BucketOf("rests"));

        var meta = _cluster.Service<MetaRequests>(0);
        await _cluster.UntilAsync(async () =>
        {
            var snapshot = await meta.RefreshAsync(Token);
            var keyspace = snapshot.FindActive(SystemKeyspaces.Sagas)!.Keyspace with
            {
                FailedOverAt = Timestamp.FromTime(DateTimeOffset.UtcNow),
            };
            return await meta.TryChangeAsync(
                snapshot,
                snapshot.Catalog,
                [MetaChange.Put(keyspace, KeyspaceState.Active)],
                Token
            );
        });
        await meta.RefreshAsync(Token);
        await _cluster.UntilIndexedAsync(SagaKeys.BucketOf("rests"));

        var query = new SagaQuery { Statuses = SagaQuery.ParseStatuses("stuck") };
        var stuck = await _cluster.Sagas(0).ListAsync(query, GrainDbCluster.Timeout, Token);
        Assert.Contains("forced failover", Assert.Single(stuck.Items).Reason, StringComparison.Ordinal);
    }
}
