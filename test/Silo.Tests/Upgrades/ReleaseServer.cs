using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Hosting;
using Microsoft.Extensions.Configuration;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>Today's server, in this process, on the data of an archive and with its clock and its admin key.</summary>
internal sealed class ReleaseServer : IAsyncDisposable
{
    /// <summary>Of any archive. Each region serves on a port of its own.</summary>
    private const int MostRegions = 3;

    private readonly ShutdownSignal _shutdown = new();
    private readonly StringWriter _log = new(CultureInfo.InvariantCulture);
    private readonly HttpClient _client = new();
    private readonly ReadyLines _ready;
    private readonly Server _server;
    private readonly Task<int> _running;

    /// <param name="archive">Its directory <c>data</c> is opened.</param>
    /// <param name="settings">Further keys of the section <c>GrainDb</c>, with their values.</param>
    public ReleaseServer(ReleaseArchive archive, params (string Key, string Value)[] settings)
    {
        (string Key, string Value)[] common =
        [
            ("LogLevel", "Warning"),
            ("Auth", archive.AdminKey is null ? "auto" : "keys"),
        ];
        var configuration = new ConfigurationBuilder()
            .AddInMemoryCollection(
                common.Concat(settings).ToDictionary(each => $"GrainDb:{each.Key}", string? (each) => each.Value)
            )
            .Build();
        var http = $"http://127.0.0.1:{TestPorts.TakeRow(MostRegions)}";
        var options = ServerOptionsReader.Read(
            configuration,
            new Dictionary<string, string> { ["Data"] = archive["data"], ["Http"] = http }
        );

        // First requests wait for elections, and for transactions that were cut off.
        _client.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
        if (archive.AdminKey is { } key)
            _client.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", key);
        _ready = new ReadyLines(
            options switch
            {
                EmbeddedOptions { Regions.Count: > 0 } embedded => embedded.Regions.Count,
                EmbeddedOptions embedded => embedded.Nodes,
                _ => 1,
            }
        );
        _server = new Server(options, configuration, _ready, TextWriter.Synchronized(_log), archive.Time);
        _running = Task.Run(() => _server.RunAsync(_shutdown));
    }

    /// <summary>The headers of the last answer to <see cref="SendAsync"/>.</summary>
    public IReadOnlyDictionary<string, string> LastHeaders { get; private set; } = new Dictionary<string, string>();

    /// <summary>The address of each node that is ready, by its name.</summary>
    public IReadOnlyDictionary<string, Uri> Urls => _ready.Urls;

    /// <summary>The node that gets the requests. At first it is the one with the lowest name.</summary>
    public string Node { get; set; } = "";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async Task ReadyAsync()
    {
        var first = await Task.WhenAny(_ready.All, _running).WaitAsync(Hanging.Limit, Token);
        if (first == _running)
            throw new InvalidOperationException($"the server ended with {await _running}: {_log}");
        Node = Urls.Keys.Min(StringComparer.Ordinal)!;
    }

    public async Task<ReadAnswer> ReadAsync(string path, string? apiKey = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(Urls[Node], path));
        if (apiKey is not null)
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", apiKey);
        using var response = await _client.SendAsync(request, Token);
        return new ReadAnswer(
            path,
            (int)response.StatusCode,
            response.Headers.ETag?.ToString(),
            await response.Content.ReadAsStringAsync(Token)
        );
    }

    public async Task<IReadOnlyList<ReadAnswer>> ReadAgainAsync(IEnumerable<ReadAnswer> before)
    {
        var now = new List<ReadAnswer>();
        foreach (var answer in before)
            now.Add(await ReadAsync(answer.Path));
        return now;
    }

    public async Task AssertAnswersAsync(IReadOnlyList<ReadAnswer> before) =>
        ReadAnswer.AssertAlike(before, await ReadAgainAsync(before));

    /// <summary>A lease of <c>write_leases</c> is alive, and its end deletes its keys in both ranges.</summary>
    public async Task AssertLeaseHoldsItsKeysAsync(string keyspace, string lease)
    {
        string[] keys = ["a-lease", "z-lease"];
        await SendAsync(HttpMethod.Post, $"/v1/leases/{lease}/renew", "");
        var held = (await ReadAsync($"/v1/leases/{lease}")).Json().GetProperty("keys").EnumerateArray();
        Assert.Equal(keys, held.Select(each => each.GetProperty("key").GetString()!).Order(StringComparer.Ordinal));

        await SendAsync(HttpMethod.Delete, $"/v1/leases/{lease}", "");
        foreach (var key in keys)
            Assert.Equal(404, (await ReadAsync($"/v1/kv/{keyspace}/{key}")).Status);
    }

    /// <summary>The index of <c>write_index</c> has its entries, and takes another. An order needs an index.</summary>
    public async Task AssertIndexGoesOnAsync()
    {
        await UntilReadyAsync("/v1/keyspaces/indexed/indexes/by-total");

        await SendAsync(HttpMethod.Put, "/v1/kv/indexed/today", """{"customer":"ada","total":10}""");
        var found = await SendAsync(
            HttpMethod.Post,
            "/v1/query/indexed",
            """{"where":{"path":"$.customer","eq":"ada"},"orderBy":{"path":"$.total"}}"""
        );
        Assert.Equal(
            ["refund", "late", "today", "large", "changed"],
            found.GetProperty("items").EnumerateArray().Select(item => item.GetProperty("key").GetString())
        );
    }

    /// <summary>The index of <c>write_index</c> is widened, and then sorts a number in a string.</summary>
    public async Task AssertIndexIsWidenedAsync()
    {
        const string Query = """
            {"typed":true,"where":{"path":"$.customer","read":{},"eq":"grace"},
             "orderBy":{"path":"$.total","read":{"type":"number"}}}
            """;
        await SendAsync(HttpMethod.Put, "/v1/kv/indexed/spelled", """{"customer":"grace","total":"2"}""");
        await UntilAsync("/v1/keyspaces/indexed/indexes/by-total", index =>
            index.GetProperty("state").GetString() == "ready" && !index.TryGetProperty("widening", out _)
        );

        var found = await SendAsync(HttpMethod.Post, "/v1/query/indexed", Query);

        Assert.Equal("by-total", found.GetProperty("index").GetString());
        Assert.Equal(
            ["spelled", "other"],
            found.GetProperty("items").EnumerateArray().Select(item => item.GetProperty("key").GetString())
        );
    }

    /// <summary>The index of <c>write_wide_index</c> finds its field in any case, in old keys and a new one.</summary>
    public async Task AssertWideIndexGoesOnAsync(string query)
    {
        await UntilReadyAsync("/v1/keyspaces/wide/indexes/by-name");
        var all = JsonNode.Parse(query)!.AsObject();
        all.Remove("limit");

        await SendAsync(HttpMethod.Put, "/v1/kv/wide/today", """{"nAME":"Alan"}""");
        var found = await SendAsync(HttpMethod.Post, "/v1/query/wide", all.ToJsonString());
        Assert.Equal("by-name", found.GetProperty("index").GetString());
        Assert.Equal(
            ["other-case", "today", "as-spelled", "shared"],
            found.GetProperty("items").EnumerateArray().Select(item => item.GetProperty("key").GetString())
        );
    }

    /// <summary>
    /// The keyspaces of <c>write_keyspace_settings</c> keep their settings. An application can still create the one
    /// with changed split keys as it did at first.
    /// </summary>
    public async Task AssertKeyspaceSettingsStayAsync()
    {
        var resplit = await SendAsync(HttpMethod.Put, "/v1/keyspaces/resplit", """{"splitKeys":["m"]}""");
        Assert.Equal("""["m","t"]""", resplit.GetProperty("splitKeys").GetRawText());
        Assert.Equal("never", (await ReadAsync("/v1/keyspaces/unsaved")).Json().GetProperty("backups").GetString());
        Assert.Equal("full", (await ReadAsync("/v1/keyspaces/seldom")).Json().GetProperty("backups").GetString());
    }

    /// <summary>Sends a request that must succeed; the result is its answer, which is JSON or nothing.</summary>
    public async Task<JsonElement> SendAsync(
        HttpMethod method,
        string path,
        string body,
        string mediaType = "application/json",
        params (string Name, string Value)[] headers
    )
    {
        using var request = new HttpRequestMessage(method, new Uri(Urls[Node], path));
        request.Content = new ByteArrayContent(Encoding.UTF8.GetBytes(body));
        // To the letter, because a repeated request is known by it.
        request.Content.Headers.ContentType = new MediaTypeHeaderValue(mediaType);
        foreach (var (name, value) in headers)
            request.Headers.Add(name, value);
        using var response = await _client.SendAsync(request, Token);
        var answer = await response.Content.ReadAsStringAsync(Token);
        Assert.True(response.IsSuccessStatusCode, $"{method} {path}: {answer}");
        LastHeaders = response.Headers.ToDictionary(
            header => header.Key,
            header => string.Join(',', header.Value),
            StringComparer.OrdinalIgnoreCase
        );
        return answer.Length == 0 ? default : JsonElement.Parse(answer);
    }

    public async ValueTask DisposeAsync()
    {
        _shutdown.Request();
        // A start that failed was reported by ReadyAsync.
        if (!_running.IsFaulted || _ready.All.IsCompleted)
            await _running;
        await _server.DisposeAsync();
        _shutdown.Dispose();
        _client.Dispose();
        await _ready.DisposeAsync();
        await _log.DisposeAsync();
    }

    /// <summary>A restore builds an index anew, and an index of 6d7058cc gains further entries.</summary>
    private Task UntilReadyAsync(string index) =>
        UntilAsync(index, found => found.GetProperty("state").GetString() == "ready");

    public async Task UntilAsync(string path, Func<JsonElement, bool> holds)
    {
        using var limit = new CancellationTokenSource(Hanging.Limit);
        using var looks = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (!holds((await ReadAsync(path)).Json()))
            await looks.WaitForNextTickAsync(limit.Token);
    }

    /// <summary>Standard output of the server: <c>graindb ready node=NAME http=URL</c> for each node.</summary>
    private sealed class ReadyLines(int nodes) : StringWriter(CultureInfo.InvariantCulture)
    {
        private readonly TaskCompletionSource _all = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ConcurrentDictionary<string, Uri> Urls { get; } = new(StringComparer.Ordinal);

        public Task All => _all.Task;

        public override Task WriteLineAsync(ReadOnlyMemory<char> buffer, CancellationToken cancellationToken = default)
        {
            if (buffer.ToString().Split(' ', '=') is ["graindb", "ready", "node", var node, "http", var url])
                Urls[node] = new Uri(url);
            if (Urls.Count == nodes)
                _all.TrySetResult();
            return Task.CompletedTask;
        }
    }
}
