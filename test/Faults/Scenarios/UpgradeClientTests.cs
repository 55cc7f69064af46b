using GrainDb.Client;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Keys;
using GrainDb.Support.Processes;

namespace GrainDb.Faults.Scenarios;

/// <summary>The clients of this release and of the last one write through the nodes of both.</summary>
public sealed class UpgradeClientTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Both_clients_write_before_and_during_an_upgrade()
    {
        var (release, network) = (UpgradeTests.Release(), new LoopbackNetwork { HasOwnMembership = true });
        await using var cluster = await FaultCluster.StartAsync(
            FaultRun.Nodes,
            network,
            node => node.Program = release,
            Token
        );
        await WriteThroughEachAsync(cluster, release, round: 0);

        var upgraded = cluster.Nodes[0];
        await upgraded.StopAsync(Token);
        upgraded.Program = GrainDbProcess.Binary;
        upgraded.Start();
        await upgraded.ReadyAsync(Token);

        await WriteThroughEachAsync(cluster, release, round: 1);
    }

    private static async Task WriteThroughEachAsync(FaultCluster cluster, string release, int round)
    {
        foreach (var node in cluster.Nodes)
        {
            using var client = new GrainDbClient(RepeatedAttemptsTests.OptionsFor([node], TimeSpan.FromSeconds(60)));
            await client.CreateKeyspaceAsync("hits", KeyspaceKind.Counters, Token);
            var (strong, counters) = (client.Keyspace(FaultCluster.Keyspace), client.Counters("hits"));
            var keys = FaultCluster.RangePrefixes.Select(prefix => $"{prefix}{node.Name}/{round}").ToList();
            var together = new TransactionRequest();
            foreach (var key in keys)
            {
                await strong.PutAsync(key, "alone", cancellationToken: Token);
                await counters.IncrementAsync(key, cancellationToken: Token);
                together.Put(strong, key, "together");
                Assert.Equal(1, await counters.GetAsync(key, Token));
            }

            Assert.True((await client.TransactAsync(together, Token)).IsCommitted);
            Command.Run(release, "put", keys[0], "old", "--keyspace", FaultCluster.Keyspace, "--endpoint", node.Url);
            Assert.Equal("old"u8.ToArray(), (await strong.GetAsync(keys[0], Token))!.Value.Bytes.ToArray());
        }
    }
}
