using GrainDb.Client;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Scenarios;

namespace GrainDb.Faults.Keys;

/// <summary>The client repeats writes on running processes, and none takes effect late or twice.</summary>
public sealed class RepeatedAttemptsTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Attempts_in_a_paused_node_undo_no_later_write()
    {
        await using var cluster = await FaultCluster.StartAsync(FaultRun.Nodes, new LoopbackNetwork(), null, Token);
        using var client = new GrainDbClient(OptionsFor(cluster.Nodes, TimeSpan.FromSeconds(16)));
        await client.CreateKeyspaceAsync("newest", KeyspaceKind.LastWriterWins, Token);
        var values = client.EventualKeyspace<string>("newest");
        var keys = Enumerable.Range(0, 40).Select(number => $"k{number}").ToList();
        await PutAllAsync("first");

        cluster.Nodes[0].Pause();
        await PutAllAsync("old");
        await PutAllAsync("new");
        cluster.Nodes[0].Resume();

        // The node reads the requests in its sockets before this one.
        await cluster.Nodes[0].ReadyAsync(Token);
        using var resumed = new GrainDbClient(OptionsFor([cluster.Nodes[0]], TimeSpan.FromSeconds(60)));
        foreach (var key in keys)
        {
            var found = await resumed.EventualKeyspace<string>("newest").At(EventualLevel.All).GetAsync(key, Token);
            Assert.Equal(["new"], found.Values);
        }

        // At the level one, no write needs the paused node as its coordinator or for its quorum.
        Task PutAllAsync(string value) =>
            Task.WhenAll(keys.Select(key => values.At(EventualLevel.One).PutAsync(key, value, null, null, Token)));
    }

    [LongFact]
    public async Task A_transaction_whose_keyspace_is_replaced_after_a_lost_answer_counts_once()
    {
        await using var cluster = await FaultCluster.StartAsync(FaultRun.Nodes, new LoopbackNetwork(), null, Token);
        using var client = new GrainDbClient(OptionsFor(cluster.Nodes, TimeSpan.FromSeconds(60)));
        using var repeating = new GrainDbClient(OptionsFor([cluster.Nodes[1]], TimeSpan.FromSeconds(3)));
        await client.CreateKeyspaceAsync("brief", cancellationToken: Token);
        Assert.True((await client.TransactAsync(Request(client, isRepetition: false), Token)).IsCommitted);

        await client.DeleteKeyspaceAsync("brief", Token);
        await RepeatAsync();
        await client.CreateKeyspaceAsync("brief", cancellationToken: Token);
        await RepeatAsync();

        Assert.Equal(1, (await client.Keyspace<long>(FaultCluster.Keyspace).GetAsync("sum", Token))?.Value);

        async Task RepeatAsync()
        {
            var failed = await Assert.ThrowsAsync<GrainDbException>(() =>
                repeating.TransactAsync(Request(repeating, isRepetition: true), Token)
            );
            Assert.Equal(Outcome.Unknown, failed.Outcome);
        }

        static TransactionRequest Request(GrainDbClient of, bool isRepetition) =>
            new TransactionRequest { IdempotencyKey = "once", IsRepetition = isRepetition }
                .Put(of.Keyspace("brief"), "note", "counted")
                .Increment(of.Keyspace<long>(FaultCluster.Keyspace), "sum", 1);
    }

    internal static GrainDbClientOptions OptionsFor(IEnumerable<ClusterNode> nodes, TimeSpan timeout) =>
        new()
        {
            Endpoints = [.. nodes.Select(node => node.Url)],
            Timeout = timeout,
            PreferNearest = false,
            ShareRequests = false,
        };
}
