using System.Text;
using System.Text.Json.Nodes;
using GrainDb.Client;
using GrainDb.Faults.Clusters;

namespace GrainDb.Faults.Scenarios;

/// <summary>Typed queries in a cluster that has nodes of the last release and of today's program.</summary>
public sealed class UpgradeQueryTests
{
    private const string Index = "totals";
    private const int PageSize = 4;

    private static readonly DateTimeOffset Noon = new(2030, 1, 10, 12, 0, 0, TimeSpan.Zero);

    /// <summary>In the order of their keys, which lie in all ranges.</summary>
    private static readonly Order[] Orders =
    [
        .. Enumerable
            .Range(0, 30)
            .Select(number => new Order(
                Key: $"{FaultCluster.RangePrefix(number / 10)}{number:00}",
                Customer: number % 4 == 0 ? "grace" : "ada",
                Total: number * 7 % 30,
                Placed: Noon.AddDays(number % 5 == 0 ? -5 : 5)
            )),
    ];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Typed_queries_and_their_cursors_give_equal_answers_through_nodes_of_both_releases()
    {
        var (release, network) = (UpgradeTests.Release(), new LoopbackNetwork { HasOwnMembership = true });
        await using var cluster = await FaultCluster.StartAsync(3, network, node => node.Program = release, Token);
        var nodes = cluster.Nodes;
        await FillAsync(nodes[0]);

        // A node that stops hands its ranges to the others. So each release leads ranges in one of the two rounds.
        await RestartAsync(nodes[0], GrainDbProcess.Binary);
        Assert.Contains(await cluster.LedRangesAsync(Token), range => range.Leader != nodes[0].Name);
        await AssertAnswersAsync(cluster);
        await AssertChoresAsync(cluster);

        await RestartAsync(nodes[1], GrainDbProcess.Binary);
        await RestartAsync(nodes[2], release);
        Assert.Contains(await cluster.LedRangesAsync(Token), range => range.Leader != nodes[2].Name);
        await AssertAnswersAsync(cluster);
        await AssertChoresAsync(cluster);
    }

    [LongFact]
    public async Task An_index_of_the_release_finds_numbers_in_strings_once_the_last_node_is_upgraded()
    {
        var (release, network) = (UpgradeTests.Release(), new LoopbackNetwork { HasOwnMembership = true });
        await using var cluster = await FaultCluster.StartAsync(3, network, node => node.Program = release, Token);
        var nodes = cluster.Nodes;
        await FillAsync(nodes[0]);
        using var client = Connect(nodes[0]);
        var spelled = Enumerable.Range(0, 3).Select(range => $"{FaultCluster.RangePrefix(range)}spelled").ToList();
        foreach (var (place, key) in spelled.Index())
        {
            var json = $$"""{"key":"{{key}}","total":"{{100 - place}}","placed":"{{Noon.AddDays(1):O}}"}""";
            var value = new Blob(Encoding.UTF8.GetBytes(json), "application/json");
            await client.Keyspace(FaultCluster.Keyspace).PutAsync(key, value, cancellationToken: Token);
        }

        await RestartAsync(nodes[0], GrainDbProcess.Binary);
        await RestartAsync(nodes[1], GrainDbProcess.Binary);
        foreach (var node in nodes)
            Assert.Equal([Orders.Single(order => order.Total == 29).Key], await ReadAsync([node], Dearest, Index));
        Assert.True(await IsWideningAsync());
        var begun = await LateOrders(client).OrderBy(order => order.Total).PageAsync(PageSize, null, Token);

        await RestartAsync(nodes[2], GrainDbProcess.Binary);
        using var looks = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        using var limit = new CancellationTokenSource(Hanging.Limit);
        while (await IsWideningAsync())
            await looks.WaitForNextTickAsync(limit.Token);

        Assert.Equal(spelled.AsEnumerable().Reverse(), (await ReadAsync([.. nodes], Dearest, Index)).Skip(1));
        var rest = await LateOrders(client).OrderBy(order => order.Total).PageAsync(100, begun.Cursor, Token);
        Assert.Equal(Orders.Count(order => order.Placed > Noon) + 3, begun.Items.Count + rest.Items.Count);

        static Query<Order> Dearest(Query<Order> all) =>
            all.Where(order => order.Total >= 29).OrderBy(order => order.Total);

        async Task<bool> IsWideningAsync()
        {
            var url = new Uri($"{nodes[0].Url}/v1/keyspaces/{FaultCluster.Keyspace}/indexes/{Index}");
            var index = JsonNode.Parse(await cluster.Http.GetStringAsync(url, Token))!;
            return index["widening"] is not null || (string?)index["state"] != "ready";
        }
    }

    /// <summary>Writes as another program might: names in any case, and a date for a time.</summary>
    private static async Task FillAsync(ClusterNode node)
    {
        using var client = Connect(node);
        foreach (var order in Orders)
        {
            var (total, placed) =
                order.Total % 2 == 0 ? ("total", $"{order.Placed:O}") : ("TOTAL", $"{order.Placed:yyyy-MM-dd}");
            var json = $$"""
                {"key":"{{order.Key}}","customer":"{{order.Customer}}",
                 "{{total}}":{{order.Total}},"placed":"{{placed}}"}
                """;
            var value = new Blob(Encoding.UTF8.GetBytes(json), "application/json");
            await client.Keyspace(FaultCluster.Keyspace).PutAsync(order.Key, value, cancellationToken: Token);
        }

        await client.Keyspace<Order>(FaultCluster.Keyspace).CreateIndexAsync(Index, "r", [each => each.Total], Token);
    }

    private static async Task AssertAnswersAsync(FaultCluster cluster)
    {
        var (nodes, late) = (cluster.Nodes, Array.FindAll(Orders, order => order.Placed > Noon));
        for (var first = 0; first < nodes.Count; first++)
        {
            ClusterNode[] turns = [.. nodes.Skip(first), .. nodes.Take(first)];

            var scanned = await ReadAsync(turns, query => query, index: null);
            var indexed = await ReadAsync(turns, query => query.OrderBy(order => order.Total), Index);
            var sorted = await ReadAsync(
                turns,
                query => query.OrderBy(order => order.Customer).ThenByDescending(order => order.Total),
                index: null
            );
            using var client = Connect(turns[0]);
            var sums = await LateOrders(client).SumByAsync(order => order.Customer, order => order.Total, Token);

            var heads = Enumerable.Range(0, 64).Select(number => $"{number}").Append("gr").ToList();
            var ofGrace = await LateOrders(client)
                .Where(order => heads.Any(head => order.Customer.StartsWith(head, StringComparison.Ordinal)))
                .CountAsync(Token);

            Assert.Equal(late.Count(order => order.Customer == "grace"), ofGrace);
            Assert.Equal(KeysOf(late), scanned.Order(StringComparer.Ordinal));
            Assert.Equal(KeysOf(late.OrderBy(order => order.Total)), indexed);
            Assert.Equal(
                KeysOf(
                    late.OrderBy(order => order.Customer, StringComparer.Ordinal).ThenByDescending(order => order.Total)
                ),
                sorted
            );
            Assert.Equal(late.Length, await CountPlainlyAsync(cluster, turns[0]));
            Assert.Equal(2, sums.Count);
            Assert.All(late.GroupBy(order => order.Customer, StringComparer.Ordinal), group =>
                Assert.Equal(group.Sum(order => order.Total), sums[group.Key])
            );
        }

        static IEnumerable<string> KeysOf(IEnumerable<Order> orders) => orders.Select(order => order.Key);
    }

    /// <summary>Counts, builds of indexes and long deletions, whose steps run at leaders of both releases.</summary>
    private static async Task AssertChoresAsync(FaultCluster cluster)
    {
        const int PerRange = 1_500;
        foreach (var node in cluster.Nodes)
        {
            using var client = Connect(node);
            var orders = client.Keyspace<Order>(FaultCluster.Keyspace);
            var prefixes = Enumerable.Range(0, 3).Select(range => $"{FaultCluster.RangePrefix(range)}x").ToList();
            var keys = prefixes.SelectMany(prefix => Enumerable.Range(0, PerRange).Select(number => prefix + number));
            await orders.PutManyAsync(keys.Select(key => ((Key)key, new Order(key, "many", 0, default))), null, Token);
            await orders.CreateIndexAsync("customers", "r", [each => each.Customer], Token);

            Assert.Equal(Orders.Length + (3 * PerRange), await orders.CountAsync(KeyRange.Prefix("r"), Token));
            var page = await orders.Query("r").Where(each => each.Customer == "many").PageAsync(10_000, null, Token);
            Assert.Equal(("customers", 3 * PerRange), (page.Index, page.Items.Count));

            // Its first steps follow one cursor, and the others go to the ranges one by one.
            Assert.Equal(Orders.Length + (3 * PerRange), await orders.DeleteRangeAsync(KeyRange.Prefix("r"), Token));
            Assert.Equal(0, await orders.CountAsync(KeyRange.Prefix("r"), Token));
            await FillAsync(node);
            await orders.DeleteIndexAsync("customers", Token);
        }
    }

    /// <summary>Returns the keys of all pages. Each page is asked of the next node.</summary>
    private static async Task<List<string>> ReadAsync(
        ClusterNode[] turns,
        Func<Query<Order>, Query<Order>> refine,
        string? index
    )
    {
        var (keys, cursor, pages) = (new List<string>(), default(string), 0);
        do
        {
            using var client = Connect(turns[pages++ % turns.Length]);
            var page = await refine(LateOrders(client)).PageAsync(PageSize, cursor, Token);
            Assert.Equal(index, page.Index);
            keys.AddRange(page.Items.Select(item => item.Value.Key));
            cursor = page.Cursor;
        } while (cursor is not null);
        return keys;
    }

    /// <summary>
    /// A typed field says how it is read, and a plain one does not. So only here a leader would miss the dates if the
    /// asked node did not tell it the dialect.
    /// </summary>
    private static async Task<int> CountPlainlyAsync(FaultCluster cluster, ClusterNode node)
    {
        var query = $$"""{"where":{"path":"$.placed","as":"time","gt":"{{Noon:O}}"},"count":true}""";
        using var body = new StringContent(query, Encoding.UTF8, "application/json");
        var url = new Uri($"{node.Url}/v1/query/{FaultCluster.Keyspace}");
        using var answer = await cluster.Http.PostAsync(url, body, Token);
        var page = JsonNode.Parse(await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Token))!;
        return (int)page["count"]!;
    }

    private static Query<Order> LateOrders(GrainDbClient client) =>
        client.Keyspace<Order>(FaultCluster.Keyspace).Query("r").Where(order => order.Placed > Noon);

    private static GrainDbClient Connect(ClusterNode node) => new($"{node.Url};Timeout=60");

    private static async Task RestartAsync(ClusterNode node, string program)
    {
        await node.StopAsync(Token);
        node.Program = program;
        node.Start();
        await node.MayStopAsync(Token);
    }

    private sealed record Order(string Key, string Customer, int Total, DateTimeOffset Placed);
}
