using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using GrainDb.Engine.Backups;
using GrainDb.Interfaces.Keys;
using GrainDb.Silo.Tests.Processes;
using GrainDb.Silo.Tests.Servers;

namespace GrainDb.Silo.Tests.Backups;

/// <summary>
/// Follows <c>docs/operations/disaster.md</c>, and takes the commands from it. The store has TLS and keys, and
/// misbehaves. As S3, it also knows no conditions, lists no uploads and demands encryption.
/// </summary>
public sealed class BadDayTests : BucketTestBase
{
    private static readonly string[] Page = File.ReadAllLines(
        Path.Combine(Repository.Root, "docs/operations/disaster.md")
    );

    [LongTheory]
    [InlineData("program")]
    [InlineData("silo")]
    public async Task Everything_comes_back_from_the_bucket_also_after_an_abandoned_attempt(string kind)
    {
        await using var store = await StartStoreAsync();
        store.Relay.Refuses = request =>
            StoreRelay.Conditions(request)
            ?? StoreRelay.ListsOfUploads(request)
            ?? StoreRelay.UnencryptedUploads(request);
        await using (var lost = new EmptyHost(store, kind))
        {
            await lost.StartAsync(awaitsRestore: false);
            await WriteAsync(lost);
            await lost.AwaitBackupAsync();
        }

        string database;
        await using (var first = new EmptyHost(store, kind))
        {
            await first.StartAsync(awaitsRestore: true);
            await first.RunAsync(0, Command("restore latest"));
            await AssertBackAsync(first, operation: 8);
            await first.AwaitBackupAsync();
            database = (string)(await first.AskAsync("GET", "admin/backups"))["backups"]![0]!["database"]!;
        }

        await using (var abandoned = new EmptyHost(store, kind))
        {
            await abandoned.StartAsync(awaitsRestore: false);
            await abandoned.AwaitBackupAsync();
            Assert.Matches("has keys", await abandoned.RunAsync(3, Command("restore latest")));
        }

        await using var second = new EmptyHost(store, kind);
        await second.StartAsync(awaitsRestore: true);
        Assert.Matches($"--database\\): {database}, saved", await second.RunAsync(3, Command("restore latest")));
        Assert.Matches($"(?s)RESTORES FROM.*{database}", await second.RunAsync(0, Command("backup list")));
        await second.RunAsync(0, [.. Command("restore latest --database")[..^1], database]);
        await AssertBackAsync(second, operation: 9);
        Assert.Matches("trip-4711", await second.RunAsync(0, Command("saga list")));
        await second.RunAsync(0, Command("saga resume"));
        await second.AskAsync("POST", "sagas/trip-4711/signals/go", "{}");
        Assert.Equal("completed", (string?)(await second.AskAsync("GET", "sagas/trip-4711?wait=50s"))["status"]);
    }

    /// <summary>The arguments of the page's first command that begins so.</summary>
    private static string[] Command(string beginning) =>
        Page.First(line => line.StartsWith($"graindb {beginning}", StringComparison.Ordinal))
            .Split('#')[0]
            .Trim()
            .Split(' ')[1..];

    private static async Task WriteAsync(EmptyHost host)
    {
        await host.AskAsync("PUT", "kv/default/order", """{"total":5}""");
        await host.AskAsync("PUT", "keyspaces/default/indexes/by-total", """{"fields":[{"path":"$.total"}]}""");
        await host.AskAsync("PUT", "keyspaces/hits", """{"family":"eventual","conflict":"crdt:counter"}""");
        await host.AskAsync("POST", "crdt/hits/home", """{"increment":5}""");
        await host.AskAsync("PUT", "inventory/apple", """{"available":9,"price":"1.00"}""");
        await host.AskAsync(
            "PUT",
            "saga-definitions/trip/1",
            """
            {"steps":[{"name":"a","service":"inventory","action":"reserve","compensation":"release","waitFor":"go"}]}
            """
        );
        await host.AskAsync(
            "POST",
            "sagas",
            """{"id":"trip-4711","definition":"trip","input":{"lines":[{"sku":"apple","quantity":1}]}}"""
        );
        await host.CallGrainAsync("POST", "counters/c/7?publish=true");
        await host.CallGrainAsync("POST", "counters/c/reminder");
    }

    private static async Task AssertBackAsync(EmptyHost host, int operation)
    {
        Assert.Equal(5, (int)(await host.AskAsync("GET", "kv/default/order"))["total"]!);
        Assert.Equal("5", $"{(await host.AskAsync("GET", "crdt/hits/home"))["value"]}");
        await UntilAsync(async () =>
            (string?)(await host.AskAsync("GET", "keyspaces/default/indexes/by-total"))["state"] == "ready"
        );
        var found = await host.AskAsync("POST", "query/default", """{"where":{"path":"$.total","eq":5}}""");
        Assert.Equal(("by-total", "order"), ((string?)found["index"], (string?)found["items"]![0]!["key"]));
        Assert.True((bool?)(await host.AskAsync("GET", "sagas/trip-4711"))["paused"]);
        if (host.IsProgram)
            await host.RunAsync(0, Command("delete"));

        await host.CallGrainAsync("POST", $"counters/c/{operation}?publish=true");
        var tally = await host.CallGrainAsync("GET", "counters/c");
        Assert.Equal(Enumerable.Range(7, operation - 6), tally["operations"]!.AsArray().GetValues<int>());
        await UntilAsync(async () =>
            (int)(await host.CallGrainAsync("GET", "counters/c"))["reminders"]! > (int)tally["reminders"]!
        );
        await UntilAsync(async () =>
            (await host.CallGrainAsync("GET", "listeners/c"))["operations"]!
                .AsArray()
                .GetValues<int>()
                .Contains(operation)
        );
    }

    /// <summary>The program with an application beside it, or a silo with its own node. Its end is a kill.</summary>
    private sealed class EmptyHost(BucketServer store, string kind) : IAsyncDisposable
    {
        private readonly TemporaryDirectory _directory = new();
        private readonly Dictionary<string, string> _variables = store.Variables;
        private readonly Ports _ports = new();
        private readonly string _application = $"http://127.0.0.1:{TestPorts.Take()}";
        private HttpClient? _http;
        private GrainDbProcess? _program;
        private GrainDbProcess? _silo;

        public bool IsProgram => kind == "program";

        private string Encryption => store is S3Server ? "AES256" : "";

        private string Url => IsProgram ? $"https{_ports.Url[4..]}" : _ports.Url;

        public async Task StartAsync(bool awaitsRestore)
        {
            // This cluster has one node, so it leaves out --nodes 3.
            await using (var init = GrainDbProcess.Start(_directory.Path, Command("init")[..^2]))
                await init.EndsWellAsync(Token);
            _variables["GRAINDB_CA"] = _directory["data/ca.pem"];
            _variables["GRAINDB_KEY"] = (await File.ReadAllTextAsync(_directory["data/admin.key"], Token)).Trim();
            var trust = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
            };
            trust.CustomTrustStore.ImportFromPemFile(_variables["GRAINDB_CA"]);
            _http = new(new SocketsHttpHandler { SslOptions = { CertificateChainPolicy = trust } });
            _http.DefaultRequestHeaders.Authorization = new("Bearer", _variables["GRAINDB_KEY"]);
            _http.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
            if (IsProgram)
            {
                // The page's address is that of an example, and no test may use it.
                var start = Command("--node")
                    .Select(word =>
                        IPAddress.TryParse(word, out _) ? "127.0.0.1"
                        : word == "5m" ? "10s"
                        : word.StartsWith("s3://", StringComparison.Ordinal) ? store.Place
                        : word
                    );
                _variables["GrainDb__S3Encryption"] = Encryption;
                _program = GrainDbProcess.Start(
                    _directory.Path,
                    _variables,
                    [.. start, "--auth=keys", "--http", Url, .. _ports.Of("a")[4..]]
                );
                await _program.StartEnded.WaitAsync(Hanging.Limit, Token);
                return;
            }

            _silo = StartSilo(
                "Provider=own",
                "Node=a",
                "DataDirectory=data",
                $"ClusterPort={_ports.Cluster}",
                $"HttpPort={new Uri(Url).Port}",
                $"BackupDirectory={store.Place}",
                $"S3Endpoint={store.Endpoint}",
                $"S3Encryption={Encryption}",
                $"AzureContainer={(store is AzuriteServer ? BucketServer.Bucket : "")}",
                "BackupEvery=00:00:10",
                $"AwaitRestore={awaitsRestore}",
                "StartupTask=true"
            );
            await _silo.AnswersAsync($"{Url}/v1/keyspaces/cache", HttpStatusCode.OK, Token);
        }

        public Task<JsonNode> AskAsync(string method, string path, string? json = null) =>
            SendAsync(method, $"{Url}/v1/{path}", json);

        public async Task<JsonNode> CallGrainAsync(string method, string path)
        {
            _silo ??= StartSilo(
                "Provider=graindb",
                $"Connection={Url};Key={_variables["GRAINDB_KEY"]};CA={_variables["GRAINDB_CA"]};Timeout=60"
            );
            await _silo.AnswersAsync($"{_application}/ready", HttpStatusCode.OK, Token);
            return await SendAsync(method, $"{_application}/{path}", json: null);
        }

        /// <summary>Puts a key, and waits for a backup that has it.</summary>
        public async Task AwaitBackupAsync()
        {
            await AskAsync("PUT", "kv/default/greeting", "1");
            var now = BackupSchedule.NameAt(Timestamp.FromTime(DateTimeOffset.UtcNow));
            await UntilAsync(async () =>
                string.CompareOrdinal((string?)(await AskAsync("GET", "nodes"))["backups"]?["newest"], now) > 0
            );
        }

        public async Task<string> RunAsync(int exitCode, string[] arguments)
        {
            await using var verb = GrainDbProcess.Start(
                _directory.Path,
                _variables,
                [.. arguments, "--endpoint", Url, "--timeout", "60s"]
            );
            Assert.True(await verb.ExitAsync(Token) == exitCode, verb.Output + verb.Errors);
            return verb.Output + verb.Errors;
        }

        public async ValueTask DisposeAsync()
        {
            foreach (var process in new[] { _silo, _program }.OfType<GrainDbProcess>())
            {
                await process.DisposeAsync();
                TestContext.Current.TestOutputHelper!.WriteLine(process.Output + process.Errors);
            }

            _http?.Dispose();
            _directory.Dispose();
        }

        private GrainDbProcess StartSilo(params string[] settings) =>
            GrainDbProcess.StartThrough(
                [Path.Combine(Repository.Root, "test/Tools/OrleansApp/bin/Debug/net11.0/GrainDb.OrleansApp")],
                _directory.Path,
                _variables,
                [$"SiloPort={TestPorts.Take()}", $"Urls={_application}", "Faults=true", .. settings]
            );

        private async Task<JsonNode> SendAsync(string method, string url, string? json)
        {
            using var request = new HttpRequestMessage(new(method), url);
            request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
            using var answer = await _http!.SendAsync(request, Token);
            var text = await answer.Content.ReadAsStringAsync(Token);
            Assert.True(answer.IsSuccessStatusCode, $"{url}: {text}");
            return JsonNode.Parse(text.Length > 0 ? text : "{}")!;
        }
    }
}
