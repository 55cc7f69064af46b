using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Routing;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Keys;

public sealed class ValueLimitTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_limit_of_values_binds_clients_and_not_the_records_of_the_database()
    {
        using var directory = new TestDirectory();
        await using var cluster = await GrainDbCluster.StartAsync(
            directory,
            [1],
            new StorageOptions(),
            new Network(),
            buriesFast: false,
            (_, services) => services.Node.MaxValueBytes = 1
        );
        await cluster.Keyspaces(0).CreateAsync(new KeyspaceDescriptor { Name = "wide" }, Token);
        await cluster.UntilAsync(() =>
            Task.FromResult(cluster.Service<CatalogCache>(0).Current?.FindActive(SystemKeyspaces.Shipments) is not null)
        );
        var large = new KeyWrite("k"u8.ToArray(), WriteKind.Put, new byte[2 << 20], "", default, null);

        var own = await cluster
            .Service<SystemTransactions>(0)
            .TransactAsync(
                new TransactRequest { Writes = [new(SystemKeyspaces.Shipments, large, Increment: null)] },
                GrainDbCluster.Timeout,
                Token
            );

        Assert.Null(own.Failure);
        Assert.Null((await cluster.PutAsync(0, "wide", "k", "1")).Failure);
        Assert.Equal(ErrorCode.ValueTooLarge, (await cluster.PutAsync(0, "wide", "k", "12")).Failure?.Code);
    }
}
