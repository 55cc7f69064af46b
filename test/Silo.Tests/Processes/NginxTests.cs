using System.Net;
using GrainDb.Client;
using GrainDb.Silo.Tests.Servers;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>
/// The manual's nginx block before three processes. Each test also runs the block without the directives that it is
/// about, to show that they are what makes it pass.
/// </summary>
public sealed class NginxTests : IAsyncLifetime
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int[] _ports = [.. Enumerable.Range(0, 9).Select(_ => TestPorts.Take())];
    private readonly List<GrainDbProcess> _nodes = [];
    private readonly List<AnswerRelay> _relays = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false })
    {
        Timeout = Hanging.Limit,
        DefaultRequestHeaders = { { "GrainDb-Timeout", "60s" } },
    };

    /// <summary>Gets the node that next answers 201. That answer is then lost.</summary>
    private Func<int, Task>? _afterCommit;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private IEnumerable<int> Upstream => _relays.Select(relay => relay.Port);

    public async ValueTask InitializeAsync()
    {
        Assert.SkipUnless(NginxServer.IsInstalled, "needs the package nginx-light");
        foreach (var node in Enumerable.Range(0, 3))
        {
            _nodes.Add(Start(node));
            _relays.Add(new(_ports[node], answer => PassesAsync(node, answer)));
        }

        await UntilHealthyAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        foreach (var part in _relays.Concat<IAsyncDisposable>(_nodes))
            await part.DisposeAsync();
        _directory.Dispose();
    }

    [LongFact]
    public async Task A_write_whose_node_dies_before_the_answer_is_never_called_not_applied()
    {
        await using (var repeating = await NginxServer.StartAsync(Upstream, "proxy_next_upstream off;"))
        {
            _afterCommit = _ => Task.CompletedTask;
            Assert.Equal(HttpStatusCode.PreconditionFailed, await AddAsync(repeating, "repeated"));
        }

        await using var nginx = await NginxServer.StartAsync(Upstream);
        using var client = new GrainDbClient($"{nginx.Endpoint};Timeout=60");
        var keys = client.Keyspace<string>("default");
        _afterCommit = KillAsync;
        Assert.Equal(HttpStatusCode.BadGateway, await AddAsync(nginx, "plain"));
        Assert.NotNull(await client.Keyspace("default").GetAsync("plain", Token));

        var dead = _nodes.IndexOf(Assert.Single(_nodes, node => node.HasExited));
        await _nodes[dead].DisposeAsync();
        _nodes[dead] = Start(dead);
        await UntilHealthyAsync();

        // The client repeats the write itself, and gets the answer that the dead node has stored.
        _afterCommit = KillAsync;
        var version = await keys.TryAddAsync("client", "mine", cancellationToken: Token);
        Assert.Single(_nodes, node => node.HasExited);
        Assert.Equal((await keys.GetAsync("client", Token))!.Version, version);
    }

    [LongFact]
    public async Task A_scan_as_ndjson_has_pages_that_end_at_the_longest_keys()
    {
        await using var nginx = await NginxServer.StartAsync(Upstream);
        string[] keys = [.. "abc".Select(last => new string('k', 4095) + last)];
        foreach (var key in keys)
            Assert.Equal(HttpStatusCode.Created, await AddAsync(nginx, key));

        string? cursor = null;
        foreach (var key in keys)
        {
            using var page = await ScanAsync(nginx, cursor);
            Assert.Equal(HttpStatusCode.OK, page.StatusCode);
            Assert.Contains(key, await page.Content.ReadAsStringAsync(Token), StringComparison.Ordinal);
            cursor = page.Headers.TryGetValues("GrainDb-Cursor", out var values) ? values.Single() : null;
        }

        // The default of the buffer is one page of memory, and larger pages have room for the cursor.
        if (Environment.SystemPageSize > 4096)
            return;
        await using var small = await NginxServer.StartAsync(
            Upstream,
            "proxy_buffer_size 32k;",
            "proxy_buffers 4 32k;"
        );
        using var refused = await ScanAsync(small, cursor: null);
        Assert.Equal(HttpStatusCode.BadGateway, refused.StatusCode);
    }

    private GrainDbProcess Start(int node) =>
        GrainDbProcess.Start(
            _directory.Path,
            [
                .. $"--node node{node + 1} --http http://127.0.0.1:{_ports[node]}".Split(' '),
                .. $"--silo-port {_ports[node + 3]} --gateway-port {_ports[node + 6]}".Split(' '),
                .. "--membership file:m --bootstrap node1,node2,node3".Split(' '),
            ]
        );

    private async Task UntilHealthyAsync()
    {
        foreach (var (node, port) in _nodes.Zip(_ports))
        {
            await node.AnswersAsync($"http://127.0.0.1:{port}/health/ready", HttpStatusCode.OK, Token);
            await node.AnswersAsync($"http://127.0.0.1:{port}/health/may-stop", HttpStatusCode.OK, Token);
        }
    }

    private async Task KillAsync(int node)
    {
        _nodes[node].Kill();
        await _nodes[node].ExitAsync(CancellationToken.None);
    }

    private async Task<bool> PassesAsync(int node, ReadOnlyMemory<byte> answer)
    {
        if (!answer.Span.StartsWith("HTTP/1.1 201"u8) || Interlocked.Exchange(ref _afterCommit, null) is not { } act)
            return true;
        await act(node);
        return false;
    }

    /// <summary>Puts a key that must be new, without an idempotency key.</summary>
    private async Task<HttpStatusCode> AddAsync(NginxServer nginx, string key)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, $"{nginx.Endpoint}/v1/kv/default/{key}");
        request.Headers.Add("If-None-Match", "*");
        request.Content = new StringContent("value");
        using var answer = await _http.SendAsync(request, Token);
        return answer.StatusCode;
    }

    private async Task<HttpResponseMessage> ScanAsync(NginxServer nginx, string? cursor)
    {
        var query = cursor is null ? "limit=1" : $"limit=1&cursor={cursor}";
        using var request = new HttpRequestMessage(HttpMethod.Get, $"{nginx.Endpoint}/v1/kv/default?{query}");
        request.Headers.Add("Accept", "application/x-ndjson");
        return await _http.SendAsync(request, Token);
    }
}
