using System.Text.Json;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Cluster.Tests.Regions;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Cluster.Tests.Queries;

public sealed class RegionIndexTests
{
    [LongFact]
    public async Task An_index_follows_the_rule_of_its_keys_and_loses_what_a_forced_failover_loses()
    {
        await using var cluster = await ForcedFailoverTests.StartAsync(nodes: 1, readers: "us");
        var (eu, us) = (new Shop(cluster, cluster.Nodes[0], "bank"), new Shop(cluster, cluster.Nodes[1], "bank"));
        await eu.PutAsync(1, 2);
        await us.CreateIndexAsync();
        await eu.SendAsync(
            "PATCH /v1/keyspaces/bank",
            400,
            "{'regions':{'home':'eu','rules':[{'prefix':'o/1','home':'ap'}]}}"
        );
        await UntilAsync(() => us.Entries!.Ranges is [{ Replicas: [{ Node: "eu1" }], Readers: [{ Node: "us1" }] }]);
        var (old, cursor) = (us.Entries!.Keyspace.Name, await us.CursorAsync());
        await ForcedFailoverTests.UntilReadersHaveAsync(
            cluster,
            cluster.Nodes[1],
            TimestampOf(await eu.QueryAsync(Shop.Ordered), "readTimestamp")
        );

        await cluster.CutRegionAsync("eu");
        await eu.PutAsync(3);

        Assert.Equal("3 2 1", await eu.TotalsAsync());
        Assert.Equal(
            "2 1",
            Shop.TotalsOf(await us.SendAsync("POST /v1/query/bank?consistency=eventual", 200, $"{{{Shop.Ordered}}}"))
        );
        var preview = await ForcedFailoverTests.PreviewAsync(cluster, cluster.Nodes[1]);
        await ForcedFailoverTests.ForceAsync(cluster, cluster.Nodes[1], TimestampOf(preview, "acceptLossAfter"));
        await us.UntilReadyAsync();
        await us.PutAsync(4);
        Assert.Equal("4 2 1", await us.TotalsAsync());
        await us.QueryAsync(Shop.Ordered + cursor, 410);
        await UntilAsync(() => us.View.FindKeyspace(old) is null);

        await cluster.HealAsync();
        await us.SendAsync("PATCH /v1/keyspaces/bank", 200, "{'regions':{'home':'ap','readers':[]}}");
        await us.UntilReadyAsync();
        Assert.Equal("ap1", Assert.Single(us.Entries!.Ranges[0].AllReplicas).Node);
        Assert.Equal("4 2 1", await us.TotalsAsync());

        Task UntilAsync(Func<bool> holds) => cluster.UntilAsync(() => Task.FromResult(holds()));
    }

    private static Timestamp TimestampOf(JsonElement answer, string member) =>
        new(Convert.ToUInt64(NodeRequests.Text(answer, member), 16));
}
