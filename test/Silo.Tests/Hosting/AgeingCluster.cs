using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Net;
using System.Text;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Time;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace GrainDb.Silo.Tests.Hosting;

/// <summary>
/// Three servers in this process, with API keys, small ranges, and a wall clock that a test moves. Requests go to
/// node a.
/// </summary>
internal sealed class AgeingCluster : IAsyncDisposable
{
    private static readonly string[] Names = ["a", "b", "c"];

    private readonly TemporaryDirectory _directory = new();
    private readonly Dictionary<string, int[]> _ports = Names.ToDictionary(
        name => name,
        _ => (int[])[TestPorts.Take(), TestPorts.Take(), TestPorts.Take()]
    );
    private readonly Dictionary<string, (Server Server, ShutdownSignal Shutdown, Task Running)> _nodes = [];
    private readonly HttpClient _http = new() { Timeout = Hanging.Limit };
    private readonly MovedTime _time = new();

    /// <summary>Those of node a.</summary>
    public IServiceProvider Services => _nodes["a"].Server.Nodes[0].Services;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async Task StartAsync()
    {
        Directory.CreateDirectory(_directory["data"]);
        Array.ForEach(Names, Start);
        string? file = null;
        await UntilAsync(
            () => Task.FromResult((file = ListFiles().Find(path => Path.GetFileName(path) == "admin.key")) is not null),
            Hanging.Limit,
            "no node writes the admin key"
        );
        _http.DefaultRequestHeaders.Authorization = new("Bearer", (await File.ReadAllTextAsync(file!, Token)).Trim());
        _http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
        await UntilReadyAsync();
        await FillExporterCacheAsync();
    }

    public async Task RestartAsync(string node)
    {
        await StopAsync(node);
        Start(node);
        await UntilReadyAsync();
    }

    /// <summary>Moves the wall clock of all nodes, and waits until their timestamps follow it.</summary>
    public async Task PassAsync(TimeSpan time)
    {
        _time.Move(time);
        await UntilAsync(
            () =>
                Task.FromResult(
                    _nodes.Values.All(node =>
                        _time.GetUtcNow() - node.Server.Nodes[0].Services.GetRequiredService<DatabaseTime>().GetUtcNow()
                        < time / 2
                    )
                ),
            Hanging.Limit,
            "the nodes do not follow their clocks"
        );
        await UntilReadyAsync();
    }

    /// <summary>
    /// The exporter of each server hears the meters of all, and frees those of a stopped one at its next reading.
    /// </summary>
    public Task ReadAllMetricsAsync() =>
        Task.WhenAll(Names.Select(node => SendAsync(HttpMethod.Get, "/metrics", node: node)));

    public List<string> ListFiles() =>
        [.. Directory.EnumerateFileSystemEntries(_directory["data"], "*", SearchOption.AllDirectories)];

    /// <summary>As a client does, it repeats a request that gets 503, such as during an election.</summary>
    public async Task<string> SendAsync(HttpMethod method, string path, string? json = null, string node = "a")
    {
        var text = "";
        await UntilAsync(TrySendAsync, Hanging.Limit, $"{method} {path} is unavailable");
        return text;

        async Task<bool> TrySendAsync()
        {
            using var request = new HttpRequestMessage(method, UrlOf(node) + path);
            request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");

            // Buffering the answer would fill the shared pools of arrays, which count as heap.
            using var answer = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token);
            using var reader = new StreamReader(await answer.Content.ReadAsStreamAsync(Token));
            text = await reader.ReadToEndAsync(Token);
            if (!answer.IsSuccessStatusCode && answer.StatusCode != HttpStatusCode.ServiceUnavailable)
                Assert.Fail($"{method} {path}: {text}");
            return answer.IsSuccessStatusCode;
        }
    }

    public async Task UntilAsync(Func<Task<bool>> happened, TimeSpan within, string otherwise)
    {
        // HTTP sends no event.
        for (var waited = Stopwatch.StartNew(); !await happened(); await Task.Delay(200, Token))
            Assert.True(waited.Elapsed < within && _nodes.Values.All(node => !node.Running.IsCompleted), otherwise);
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_nodes.Keys.ToList().ConvertAll(StopAsync));
        _http.Dispose();
        _directory.Dispose();
    }

    /// <summary>
    /// Prometheus' exporter keeps the first 1 024 metrics that it has written, also those that have ended. In one
    /// process, each restart of another node ends some, and the heap would grow until that cache is full.
    /// </summary>
    private async Task FillExporterCacheAsync()
    {
        for (var batch = 0; batch < 4; batch++)
        {
            using var meter = new Meter(ProcessMeter.Meter.Name);
            for (var index = 0; index < 256; index++)
                meter.CreateObservableGauge(
                    $"filler{batch}.{index}",
                    () => 0,
                    null,
                    null,
                    [new(LivingGauges.PlacesTag, 1)]
                );
            var last = $"filler{batch}_255";
            await UntilAsync(
                async () => (await SendAsync(HttpMethod.Get, "/metrics")).Contains(last, StringComparison.Ordinal),
                Hanging.Limit,
                "the exporter does not hear a new meter"
            );
        }
    }

    private string UrlOf(string node) => $"http://127.0.0.1:{_ports[node][0]}";

    private void Start(string node)
    {
        var configuration = new ConfigurationBuilder()
            .AddInMemoryCollection([
                new("GrainDb:LogLevel", "Error"),
                new("Logging:LogLevel:Orleans", "Error"),
                new("GrainDb:MaxRangeMegabytes", "1"),
            ])
            .Build();
        var options = ServerOptionsReader.Read(
            configuration,
            new Dictionary<string, string>
            {
                ["Node"] = node,
                ["Data"] = _directory["data"],
                ["Membership"] = $"file:{_directory["members"]}",
                ["Bootstrap"] = string.Join(',', Names),
                ["Auth"] = "keys",
                ["Http"] = UrlOf(node),
                ["SiloPort"] = $"{_ports[node][1]}",
                ["GatewayPort"] = $"{_ports[node][2]}",
            }
        );
        var (server, shutdown) = (
            new Server(options, configuration, TextWriter.Null, TextWriter.Null, _time),
            new ShutdownSignal()
        );
        _nodes[node] = (server, shutdown, Task.Run(() => server.RunAsync(shutdown), Token));
    }

    private async Task StopAsync(string node)
    {
        var (server, shutdown, running) = _nodes[node];
        shutdown.Request();
        await running;
        await server.DisposeAsync();
        shutdown.Dispose();
    }

    private async Task UntilReadyAsync()
    {
        foreach (var node in Names)
            await UntilAsync(() => IsReadyAsync(node), Hanging.Limit, $"node {node} is not ready");
    }

    private async Task<bool> IsReadyAsync(string node)
    {
        try
        {
            using var answer = await _http.GetAsync(new Uri($"{UrlOf(node)}/health/ready"), Token);
            return answer.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false; // it does not listen yet
        }
    }

    private sealed class MovedTime : TimeProvider
    {
        private long _aheadTicks;

        public void Move(TimeSpan time) => Interlocked.Add(ref _aheadTicks, time.Ticks);

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddTicks(Volatile.Read(ref _aheadTicks));
    }
}
