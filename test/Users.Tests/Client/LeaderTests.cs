using System.Text;
using GrainDb.Client.Http;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Client.Tests;

/// <summary>Which endpoint gets the call for a key.</summary>
public sealed class LeaderTests(ClusterFixture fixture)
{
    private readonly FakeTimeProvider _time = new();

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Theory, OnlyInCi]
    [InlineData("led-by-hash", """{"partitioning":"hash","partitions":6}""")]
    [InlineData("led-by-key", """{"splitKeys":["2","3","5","7"]}""")]
    public async Task A_call_goes_to_the_node_that_last_led_its_range(string name, string settings)
    {
        await fixture.CreateAsync($"/v1/keyspaces/{name}", settings);
        var options = ClusterFixture.OptionsFor(fixture.Cluster);
        options.PreferNearest = true;
        using var handler = new WatchedHandler();
        using var client = new GrainDbClient(new Transport(options, handler, TimeProvider.System));
        await PutAllAsync();
        await client.Transport.Leaders!.Reading;
        Assert.NotNull(client.Transport.Leaders.Find(new(name, "1"))?.Leader); // before any answer has named it

        var (leaders, followed) = (new Dictionary<string, int>(), 0);
        handler.Around = async (request, send) =>
        {
            var response = await send();
            if (!response.Headers.TryGetValues("GrainDb-Served-By", out var servedBy))
                return response;
            var fields = servedBy.Single().Split(", ");
            if (leaders.TryGetValue(fields[1], out var port))
            {
                Assert.Equal(port, request.RequestUri!.Port);
                followed++;
            }
            leaders[fields[1]] = fixture.Cluster.Nodes.Single(node => fields[2] == $"node={node.Name}").Address.Port;
            return response;
        };

        await PutAllAsync();

        Assert.InRange(leaders.Count, 5, 6);
        Assert.Equal(Leaders.MissesBeforeRead - leaders.Count, followed);

        async Task PutAllAsync()
        {
            for (var key = 0; key < Leaders.MissesBeforeRead; key++)
                await client.Keyspace(name).PutAsync($"{key}", "1", null, Ending);
        }
    }

    [Fact, OnlyInCi]
    public async Task A_read_only_transaction_begins_at_the_leader_that_the_last_one_needed()
    {
        await fixture.CreateAsync("/v1/keyspaces/led-reads", """{"partitioning":"hash","partitions":6}""");
        var options = ClusterFixture.OptionsFor(fixture.Cluster);
        options.PreferNearest = true;
        using var handler = new WatchedHandler();
        using var client = new GrainDbClient(new Transport(options, handler, TimeProvider.System));
        var keys = client.Keyspace("led-reads");
        for (var key = 0; key < Leaders.MissesBeforeRead; key++)
            await keys.PutAsync($"{key}", "1", null, Ending);
        await client.Transport.Leaders!.Reading;

        for (var key = 0; key < 10; key++)
        {
            await ReadAsync($"{key}");
            var leader = client.Transport.Leaders.Find(new("led-reads", $"{key}"))!.Leader!;
            handler.Seen.Clear();
            await ReadAsync($"{key}");
            Assert.Equal(new Uri(leader.Address).Port, handler.Seen.First(uri => uri.Segments[^1] == "txn").Port);
        }

        Task ReadAsync(string key) =>
            client.TransactAsync(txn => txn.GetAsync(keys, key, Ending), new() { IsReadOnly = true }, Ending);
    }

    [Fact]
    public async Task The_first_increment_learns_the_regions_of_the_endpoints()
    {
        var options = ClusterFixture.OptionsFor(fixture.Cluster);
        options.PreferNearest = true;
        using var handler = new WatchedHandler();
        using var client = new GrainDbClient(new Transport(options, handler, TimeProvider.System));

        await client.Counters("hits").IncrementAsync("led", cancellationToken: Ending);
        await client.Transport.Leaders!.Reading;

        Assert.Equal(options.Endpoints.Count, handler.Seen.Count(uri => uri.Segments[^1] == "layout"));
    }

    [Fact]
    public async Task Answers_correct_leaders_and_ranges_and_only_near_nodes_that_work_are_followed()
    {
        var endpoints = new Endpoints(["http://a", "http://b", "http://c"], _time);
        var nodes = new[] { ("a", "eu"), ("b", "eu"), ("c", "us") };
        var range = 1;
        var leaders = new Leaders(
            endpoints,
            new(endpoints, (at, _) => Task.FromResult<Answer?>(LayoutOf(nodes[at.Address[^1] - 'a'], range)), _time),
            _time
        );

        Assert.Equal("http://b", await ChosenAfterAsync("b"));
        Assert.Equal("http://a", await ChosenAfterAsync("c"));
        Assert.Equal("http://a", await ChosenAfterAsync("unlisted"));
        range++; // a split
        Assert.Equal("http://b", await ChosenAfterAsync("b"));
        endpoints.Failed(endpoints.All[1]);
        Assert.Equal("http://b", await ChosenAfterAsync("b")); // it has sent its layout, and gets one trial
        Assert.Equal("http://a", endpoints.Choose(endpoints.All[1]).Address);
        endpoints.Succeeded(endpoints.All[1]);
        Assert.Equal("http://b", await ChosenAfterAsync("b"));
        (nodes[1], range) = (("d", "eu"), range + 1); // a load balancer
        Assert.Equal("http://a", await ChosenAfterAsync("d"));

        async Task<string> ChosenAfterAsync(string leader)
        {
            _time.Advance(Leaders.ShortestInterval);
            var key = new QualifiedKey("default", "key");
            for (var call = 0; call < 2 * Leaders.MissesBeforeRead; call++)
            {
                leaders
                    .Find(key)
                    ?.Learn(AnswerOf($"GrainDb-Served-By:range={range}, node={leader}, role=leader\n", ""));
                await leaders.Reading;
            }
            return endpoints.Choose(leaders.Find(key)?.Leader).Address;
        }
    }

    private static Answer AnswerOf(string headers, string body) =>
        Answer.Of(new(0, Encoding.ASCII.GetBytes("200\n" + headers), Encoding.ASCII.GetBytes(body)))!;

    private static Answer LayoutOf((string Name, string Region) node, int range) =>
        AnswerOf(
            "",
            $$"""{"node":"{{node.Name}}","region":"{{node.Region}}","ranges":[{"id":{{range}},"start64":""}]}"""
        );
}
