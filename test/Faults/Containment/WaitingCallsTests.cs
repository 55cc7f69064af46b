using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using GrainDb.Client;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;
using GrainDb.Faults.Regions;
using GrainDb.Support.Processes;

namespace GrainDb.Faults.Containment;

/// <summary>
/// Calls that wait for a range make no other call fail. Each test has a caller with plain HTTP/1.1, which retries
/// nothing and needs a connection for each call, and then the .NET client.
/// </summary>
public sealed class WaitingCallsTests : IDisposable
{
    private const int Megabytes = 256;

    private readonly TemporaryDirectory _directory = new();
    private readonly HttpClient _http = new() { Timeout = Hanging.Limit };
    private readonly string _url = $"http://127.0.0.1:{TestPorts.Take()}";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _http.Dispose();
        _directory.Dispose();
    }

    [LongFact]
    public async Task Gets_go_on_beside_those_for_an_unavailable_range()
    {
        using var client = new GrainDbClient(_url);
        var (lost, keys) = (client.Keyspace("lost"), client.Keyspace("default"));
        JsonNode? ranges;
        await using (await StartAsync(_directory["data"]))
        {
            await client.CreateKeyspaceAsync("lost", cancellationToken: Token);
            await lost.PutAsync("key", "1", null, Token);
            await keys.PutAsync("key", "1", null, Token);
            ranges = await _http.GetFromJsonAsync<JsonNode>($"{_url}/v1/ranges?keyspace=lost", Token);
        }

        var id = ((long)ranges!["ranges"]![0]!["id"]!).ToString(CultureInfo.InvariantCulture);
        var all = Directory.GetDirectories(_directory["data"], "ranges", SearchOption.AllDirectories).Single();
        Directory.Delete(Path.Combine(all, id), recursive: true);
        await using var server = await StartAsync(_directory["data"]);

        await new WaitingCalls(
            "HTTP",
            () => SendAsync("GET", $"{_url}/v1/kv/lost/key"),
            () => SendAsync("GET", $"{_url}/v1/kv/default/key")
        ).AssertAsync();
        await new WaitingCalls(
            "the client",
            () => lost.GetAsync("key", Token),
            () => keys.GetAsync("key", Token)
        ).AssertAsync();
    }

    [LongFact]
    public async Task Transactions_that_read_go_on_beside_those_that_wait_for_room()
    {
        var reason = SmallDisk.WhyNot();
        Assert.SkipWhen(reason is not null, reason ?? "");
        using var disk = SmallDisk.Mount(_directory["data"], Megabytes);
        await using var server = await StartAsync(disk.Directory);
        using var client = new GrainDbClient(_url);
        using var hasty = new GrainDbClient($"{_url};Timeout=2");
        var keys = client.Keyspace("default");
        await keys.PutAsync("key", "1", null, Token);
        disk.Fill();

        // Logs have space ahead, which the writes must not find.
        var value = new string('v', 4096);
        await Assert.ThrowsAsync<GrainDbException>(async () =>
        {
            while (true)
                await hasty.Keyspace("default").PutAsync("filler", value, null, Token);
        });

        var write = $$$"""{"writes":[{"put":{"keyspace":"default","key":"new","json":"{{{value}}}"}}]}""";
        await new WaitingCalls(
            "HTTP",
            () => SendAsync("POST", $"{_url}/v1/transact", write),
            () => SendAsync("POST", $"{_url}/v1/transact", """{"reads":[{"keyspace":"default","key":"key"}]}""")
        ).AssertAsync();
        await new WaitingCalls(
            "the client",
            () => client.TransactAsync(new TransactionRequest().Put(keys, "new", (Blob)value), Token),
            () => keys.GetManyAsync(["key", "other"], Token)
        ).AssertAsync();
    }

    [LongFact]
    public async Task Gets_go_on_beside_those_for_a_region_that_is_cut_off()
    {
        var few = new WorkloadOptions { Clients = 3, Prefixes = [RegionRun.InEu] };
        await using var regions = await RegionRun.StartAsync(RegionRun.NewNetwork(), few);
        await regions.Run.Workload.StopAsync();
        var (near, far) = ($"{RegionRun.InEu}key", $"{RegionRun.InUs}key");
        var url = regions.In("eu")[0].Url;
        using var client = new GrainDbClient(url);
        var keys = client.Keyspace(FaultCluster.Keyspace);
        await keys.PutAsync(near, "1", null, Token);
        await keys.PutAsync(far, "1", null, Token);

        // The first calls hang, until the node learns that the region is away.
        await new WaitingCalls(
            "HTTP",
            () => SendAsync("GET", $"{url}/v1/kv/{FaultCluster.Keyspace}/{far}"),
            () => SendAsync("GET", $"{url}/v1/kv/{FaultCluster.Keyspace}/{near}")
        ).AssertAsync(() => regions.CutOff("us"));
        await new WaitingCalls(
            "the client",
            () => keys.GetAsync(far, Token),
            () => keys.GetAsync(near, Token)
        ).AssertAsync();
    }

    [LongFact]
    public async Task A_record_that_full_followers_refuse_makes_neither_its_retries_nor_scans_wait()
    {
        const string Keys = $"/v1/kv/{FaultCluster.Keyspace}";
        var reason = SmallDisk.WhyNot();
        Assert.SkipWhen(reason is not null, reason ?? "");
        await using var cluster = await FaultCluster.StartAsync(
            nodes: 3,
            new LoopbackNetwork(),
            node => node.MountDisk(Megabytes),
            Token
        );
        using var client = new GrainDbClient(cluster.Nodes[0].Url);
        var (keys, interval) = (client.Keyspace(FaultCluster.Keyspace), KeyRange.Prefix("r0/"));
        await keys.PutAsync("r0/brief", "1", TimeSpan.FromHours(1), Token);
        var name = (await cluster.LookAsync(cluster.Nodes[0], Token))![0].Leader;
        var leader = cluster.Nodes.Single(node => node.Name == name);
        foreach (var follower in cluster.Others(leader))
            follower.Disk!.Fill();

        Assert.Contains("outcome_unknown", await PutAsync(), StringComparison.Ordinal);
        for (var retry = 0; retry < 10; retry++)
            Assert.Contains("has logged the write", await PutAsync(), StringComparison.Ordinal);
        Assert.Equal(1, await keys.CountAsync(interval, Token));
        await SendAsync("GET", $"{leader.Url}{Keys}?prefix=r0/");
        await SendAsync("POST", $"{leader.Url}/v1/query/{FaultCluster.Keyspace}", """{"prefix":"r0/"}""");

        foreach (var follower in cluster.Others(leader))
            follower.Disk!.Free();
        await cluster.UntilAsync("the write takes effect", async () => await keys.CountAsync(interval, Token) == 2);

        async Task<string> PutAsync()
        {
            using var request = new HttpRequestMessage(HttpMethod.Put, $"{leader.Url}{Keys}/r0/large")
            {
                Content = new ByteArrayContent(new byte[900_000]),
                Headers = { { "Idempotency-Key", "large" }, { "GrainDb-Timeout", "5s" } },
            };
            using var response = await _http.SendAsync(request, Token);
            return await response.Content.ReadAsStringAsync(Token);
        }
    }

    private async Task<GrainDbProcess> StartAsync(string data)
    {
        var server = GrainDbProcess.Start(_directory.Path, "--nodes", "1", "--data", data, "--http", _url);
        await server.AnswersAsync($"{_url}/v1/keyspaces/default", HttpStatusCode.OK, Token);
        return server;
    }

    /// <exception cref="HttpRequestException">The call has failed.</exception>
    private async Task SendAsync(string method, string url, string? json = null)
    {
        using var request = new HttpRequestMessage(new(method), url);
        request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
        using var response = await _http.SendAsync(request, Token);
        if (!response.IsSuccessStatusCode)
            throw new HttpRequestException(await response.Content.ReadAsStringAsync(Token));
    }
}
