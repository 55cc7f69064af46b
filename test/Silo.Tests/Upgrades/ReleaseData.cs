using System.Formats.Tar;
using System.Globalization;
using System.IO.Compression;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Hosting;
using Microsoft.Extensions.Configuration;
using Xunit;

namespace GrainDb.Silo.Tests.Upgrades;

/// <summary>
/// Today's server on a copy of the data that the last release wrote (<c>write-data.sh</c>). Its clock continues at the
/// moment of writing, so that nothing of the data has expired, whenever the test runs.
/// </summary>
public sealed class ReleaseData : IAsyncLifetime
{
    internal const string Release = "1969709";

    private readonly TemporaryDirectory _directory = new();
    private readonly ShutdownSignal _shutdown = new();
    private readonly StringWriter _log = new(CultureInfo.InvariantCulture);
    private Server? _server;
    private Task<int>? _running;

    /// <summary>What the last release answered to reads, by path.</summary>
    internal IReadOnlyList<ReadAnswer> Before { get; private set; } = [];

    /// <summary>What today's server answers to the same reads, before anything else is asked of it.</summary>
    internal IReadOnlyList<ReadAnswer> Now { get; private set; } = [];

    internal Warehouse Warehouse { get; } = new();

    public HttpClient Client { get; } = new();

    public async ValueTask InitializeAsync()
    {
        await using (
            var archive = File.OpenRead(Path.Combine(AppContext.BaseDirectory, "Upgrades", $"{Release}.tar.gz"))
        )
        await using (var content = new GZipStream(archive, CompressionMode.Decompress))
            await TarFile.ExtractToDirectoryAsync(content, _directory.Path, overwriteFiles: false);
        Before =
        [
            .. File.ReadLines(_directory["answers.jsonl"])
                .Select(line => JsonSerializer.Deserialize<ReadAnswer>(line, JsonSerializerOptions.Web)!),
        ];
        var writtenAt = DateTimeOffset.Parse(
            await File.ReadAllTextAsync(_directory["written-at"]),
            CultureInfo.InvariantCulture
        );

        var warehouse = await Warehouse.StartAsync();
        Client.BaseAddress = new Uri($"http://127.0.0.1:{TestPorts.Take()}");
        // First requests wait for elections, and for transactions that were cut off.
        Client.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
        var settings = new Dictionary<string, string?>
        {
            ["GrainDb:LogLevel"] = "Warning",
            ["GrainDb:SagaTargets"] = warehouse.GetLeftPart(UriPartial.Authority),
            ["GrainDb:SagaServices:warehouse:Url"] = warehouse.AbsoluteUri,
            ["GrainDb:SagaServices:warehouse:Actions:pick"] = "return",
            ["GrainDb:SagaServices:warehouse:Actions:pack"] = "",
            ["GrainDb:SagaServices:warehouse:Actions:weigh"] = "",
        };
        var configuration = new ConfigurationBuilder().AddInMemoryCollection(settings).Build();
        var options = ServerOptionsReader.Read(
            configuration,
            new Dictionary<string, string>
            {
                ["Data"] = _directory["data"],
                ["Http"] = Client.BaseAddress.AbsoluteUri.TrimEnd('/'),
            }
        );
        var ready = new ReadyLines(options is EmbeddedOptions embedded ? embedded.Nodes : 1);
        _server = new Server(
            options,
            configuration,
            ready,
            TextWriter.Synchronized(_log),
            new ContinuedTime(writtenAt)
        );
        _running = Task.Run(() => _server.RunAsync(_shutdown));
        if (await Task.WhenAny(ready.All, _running) == _running)
            throw new InvalidOperationException($"the server ended with {await _running}: {_log}");

        var now = new List<ReadAnswer>();
        foreach (var answer in Before)
            now.Add(await ReadAsync(answer.Path));
        Now = now;
    }

    public async ValueTask DisposeAsync()
    {
        _shutdown.Request();
        if (_running is not null)
            await _running;
        if (_server is not null)
            await _server.DisposeAsync();
        await Warehouse.DisposeAsync();
        _shutdown.Dispose();
        Client.Dispose();
        await _log.DisposeAsync();
        _directory.Dispose();
    }

    internal async Task<ReadAnswer> ReadAsync(string path)
    {
        using var response = await Client.GetAsync(
            new Uri(path, UriKind.Relative),
            TestContext.Current.CancellationToken
        );
        return new ReadAnswer(
            path,
            (int)response.StatusCode,
            response.Headers.ETag?.ToString(),
            await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken)
        );
    }

    /// <summary>Sends a request that must succeed; the result is its answer, which is JSON or nothing.</summary>
    internal async Task<JsonElement> SendAsync(
        HttpMethod method,
        string path,
        string body,
        string mediaType = "application/json",
        params (string Name, string Value)[] headers
    )
    {
        using var request = new HttpRequestMessage(method, new Uri(path, UriKind.Relative))
        {
            Content = new ByteArrayContent(Encoding.UTF8.GetBytes(body)),
        };
        // To the letter: a repeated request is known by it.
        request.Content.Headers.ContentType = new MediaTypeHeaderValue(mediaType);
        foreach (var (name, value) in headers)
            request.Headers.Add(name, value);
        using var response = await Client.SendAsync(request, TestContext.Current.CancellationToken);
        var answer = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        Assert.True(response.IsSuccessStatusCode, $"{method} {path}: {answer}");
        LastHeaders = response.Headers.ToDictionary(
            header => header.Key,
            header => string.Join(',', header.Value),
            StringComparer.OrdinalIgnoreCase
        );
        return answer.Length == 0 ? default : JsonDocument.Parse(answer).RootElement;
    }

    internal IReadOnlyDictionary<string, string> LastHeaders { get; private set; } = new Dictionary<string, string>();

    /// <summary>A clock that goes on from a moment in the past.</summary>
    private sealed class ContinuedTime(DateTimeOffset from) : TimeProvider
    {
        private readonly TimeSpan _behind = System.GetUtcNow() - from;

        public override DateTimeOffset GetUtcNow() => System.GetUtcNow() - _behind;
    }

    /// <summary>Standard output of the server: a line for each node that is ready.</summary>
    private sealed class ReadyLines(int nodes) : StringWriter(CultureInfo.InvariantCulture)
    {
        private readonly TaskCompletionSource _all = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _missing = nodes;

        public Task All => _all.Task;

        public override Task WriteLineAsync(string? value)
        {
            if (Interlocked.Decrement(ref _missing) == 0)
                _all.SetResult();
            return Task.CompletedTask;
        }
    }
}

/// <summary>What a GET was answered.</summary>
internal sealed record ReadAnswer(string Path, int Status, string? Etag, string Body);
