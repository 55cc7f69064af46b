using System.Diagnostics;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using GrainDb.Silo.Tests.Access;
using GrainDb.Silo.Tests.Membership;
using GrainDb.Silo.Tests.Telemetry;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>What the program tells an operator who has made a mistake, and what it tells the monitoring.</summary>
public sealed class OperatorTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _http = TestPorts.Take();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Url => $"http://127.0.0.1:{_http}";

    public void Dispose() => _directory.Dispose();

    [LongFact]
    public async Task Certificates_backups_and_the_version_show_also_after_a_restart()
    {
        await RunAsync("init");
        await using (var first = Start([.. Node("a", Url), "--backups", "backups"]))
        {
            await ReadyAsync(first);
            Assert.Equal(0, (await MetricsAsync(first))["graindb_backup_last_success_seconds"].Single());
            await RunAsync("backup", "--to", "monday", "--endpoint", Url);
            first.Terminate();
            await first.EndsWellAsync(Token);
        }

        await using var again = Start(Node("a", Url));
        await ReadyAsync(again);

        var metrics = await MetricsAsync(again);
        Assert.All(DocumentedMetricsTests.OfSettings, name => Assert.NotEmpty(metrics[name]));
        Assert.Equal([0], metrics["graindb_backup_last_success_seconds"].Select(DaysUntil));
        Assert.Equal(
            [1, 30],
            metrics["graindb_certificate_expiry_seconds"].Select(end => Math.Round(DaysUntil(end) / 365)).Order()
        );
        var node = JsonElement.Parse(await again.AnswersAsync($"{Url}/v1/nodes/a", HttpStatusCode.OK, Token));
        Assert.Matches(@"^\d+\.\d+\.\d+", node.GetProperty("version").GetString());

        static double DaysUntil(double unixTime) =>
            Math.Round((unixTime - TimeProvider.System.GetUtcNow().ToUnixTimeSeconds()) / 86400);
    }

    [LongFact]
    public async Task The_expiry_of_the_certificate_for_HTTPS_follows_its_file()
    {
        var (first, renewed) = (TestCertificate.Create(), TestCertificate.Create(lastsDays: 90));
        await File.WriteAllTextAsync(_directory["both.pem"], $"{first.Certificate}\n{first.Key}", Token);
        var url = $"https://127.0.0.1:{_http}";
        await using var server = Start(["--nodes", "1", "--http", url, "--tls-cert", "both.pem"]);
        using var handler = new SocketsHttpHandler();
        handler.SslOptions.RemoteCertificateValidationCallback = (_, shown, _, _) =>
            shown?.GetCertHashString() is { } hash && (hash == first.Thumbprint || hash == renewed.Thumbprint);
        using var client = new HttpClient(handler);
        await Members.UntilAsync(() => server.HasExited || server.Output.Contains(url, StringComparison.Ordinal));
        Assert.Equal(EndOf(first), await ExpiryAsync());

        await File.WriteAllTextAsync(_directory["both.pem"], $"{renewed.Certificate}\n{renewed.Key}", Token);

        // Another process sends no event to wait for.
        for (var waited = Stopwatch.StartNew(); await ExpiryAsync() != EndOf(renewed); await Task.Delay(100, Token))
            Assert.True(waited.Elapsed < Hanging.Limit, server.Errors);

        async Task<long> ExpiryAsync()
        {
            var line = Assert.Single(
                (await client.GetStringAsync(new Uri($"{url}/metrics"), Token)).Split('\n'),
                each => each.StartsWith("graindb_certificate_expiry_seconds{", StringComparison.Ordinal)
            );
            Assert.Contains("use=\"https\"", line, StringComparison.Ordinal);
            return (long)ValueOf(line);
        }

        static long EndOf(TestCertificate pem)
        {
            using var certificate = X509Certificate2.CreateFromPem(pem.Certificate);
            return new DateTimeOffset(certificate.NotAfter).ToUnixTimeSeconds();
        }
    }

    [LongFact]
    public async Task The_appsettings_of_another_program_stop_no_start()
    {
        await File.WriteAllTextAsync(
            _directory["appsettings.json"],
            """{"Region":"eu-west-1","Services":{"graindb":{"http":["http://localhost:8080"]}}}""",
            Token
        );

        await using var server = Start(["--nodes", "1", "--http", Url]);

        await ReadyAsync(server);
        await LogsAsync(server, "WARNING: appsettings.json: Region is outside the section GrainDb");
    }

    [LongFact]
    public async Task An_expired_certificate_is_logged_before_any_client_comes()
    {
        var expired = TestCertificate.Create(inDays: -10);
        await File.WriteAllTextAsync(_directory["both.pem"], $"{expired.Certificate}\n{expired.Key}", Token);

        await using var server = Start([
            "--nodes",
            "1",
            "--http",
            $"https://127.0.0.1:{_http}",
            "--tls-cert",
            "both.pem",
        ]);

        await LogsAsync(server, "[2154] clients refuse HTTPS, because its certificate expired on");
    }

    [LongFact]
    public async Task A_join_at_the_port_of_HTTP_tells_the_cause_and_the_right_port()
    {
        await RunAsync("init");
        await using var first = Start(Node("a", Url));
        await ReadyAsync(first);

        await using var second = Start([
            .. Node("b", $"http://127.0.0.1:{TestPorts.Take()}"),
            "--join",
            $"127.0.0.1:{_http}",
            "--token-file",
            "data/join.token",
        ]);

        await LogsAsync(second, "--join needs the cluster port");
        await LogsAsync(second, "The SSL connection could not be established: ");
    }

    [LongFact]
    public async Task A_join_before_the_first_node_is_up_does_not_blame_the_port()
    {
        await RunAsync("init");
        File.Delete(_directory["data/founding"]);
        var first = $"127.0.0.1:{TestPorts.Take()}";

        await using var second = Start([.. Node("b", Url), "--join", first, "--token-file", "data/join.token"]);

        await LogsAsync(second, $"{first}: ");
        Assert.DoesNotContain("needs the cluster port", second.Errors, StringComparison.Ordinal);
    }

    [LongFact]
    public async Task The_files_of_an_embedded_cluster_are_checked_before_they_are_read()
    {
        if (!OperatingSystem.IsLinux())
            throw Xunit.Sdk.SkipException.ForSkip("needs the file modes of Linux");
        Directory.CreateDirectory(_directory["data"]);
        await File.WriteAllTextAsync(_directory["data/embedded.json"], "", Token);
        File.SetUnixFileMode(_directory["data/embedded.json"], UnixFileMode.None);

        await using var server = StartBoundByModes(["--nodes", "1", "--http", Url]);

        Assert.Equal(2, await server.ExitAsync(Token));
        Assert.Contains($"write {_directory["data/embedded.json"]};", server.Errors, StringComparison.Ordinal);
    }

    [LongFact]
    public async Task Paths_that_the_user_may_not_write_are_named_at_the_start()
    {
        if (!OperatingSystem.IsLinux())
            throw Xunit.Sdk.SkipException.ForSkip("needs the file modes of Linux");
        Directory.CreateDirectory(_directory["data/node1/ranges/7"]);
        await File.WriteAllTextAsync(_directory["data/node1/ranges/7/log"], "", Token);
        File.SetUnixFileMode(_directory["data/node1/ranges/7/log"], UnixFileMode.UserRead);
        Directory.CreateDirectory(_directory["backups"], UnixFileMode.UserRead | UnixFileMode.UserExecute);

        await using var server = StartBoundByModes(["--nodes", "1", "--http", Url, "--backups", "backups"]);

        Assert.Equal(2, await server.ExitAsync(Token));
        Assert.Contains(
            $"may not read or write {_directory["data/node1/ranges/7/log"]};",
            server.Errors,
            StringComparison.Ordinal
        );
        Assert.Contains(
            $"WARNING: --backups {_directory["backups"]}: backups will fail",
            server.Errors,
            StringComparison.Ordinal
        );
    }

    private static string[] Node(string name, string url) =>
        [
            "--node",
            name,
            "--http",
            url,
            "--silo-port",
            $"{TestPorts.Take()}",
            "--gateway-port",
            $"{TestPorts.Take()}",
            "--cluster-port",
            $"{TestPorts.Take()}",
        ];

    private static async Task LogsAsync(GrainDbProcess process, string text)
    {
        await Members.UntilAsync(() => process.HasExited || process.Errors.Contains(text, StringComparison.Ordinal));
        Assert.Contains(text, process.Errors, StringComparison.Ordinal);
    }

    private GrainDbProcess Start(string[] arguments) => GrainDbProcess.Start(_directory.Path, arguments);

    private GrainDbProcess StartBoundByModes(string[] arguments)
    {
        const string Dropped = "-dac_override,-dac_read_search"; // modes bind root only without these capabilities
        string[] asUser = Environment.IsPrivilegedProcess
            ? ["setpriv", $"--bounding-set={Dropped}", $"--inh-caps={Dropped}"]
            : [];
        return GrainDbProcess.StartThrough(
            [.. asUser, GrainDbProcess.Binary],
            _directory.Path,
            new Dictionary<string, string>(),
            arguments
        );
    }

    private Task<string> ReadyAsync(GrainDbProcess process) =>
        process.AnswersAsync($"{Url}/health/ready", HttpStatusCode.OK, Token);

    private async Task RunAsync(params string[] arguments)
    {
        await using var process = Start(arguments);
        await process.EndsWellAsync(Token);
    }

    /// <summary>The values of GrainDb's series, by the name of their metric.</summary>
    private async Task<ILookup<string, double>> MetricsAsync(GrainDbProcess process) =>
        (await process.AnswersAsync($"{Url}/metrics", HttpStatusCode.OK, Token))
            .Split('\n')
            .Where(line => line.StartsWith("graindb_", StringComparison.Ordinal))
            .ToLookup(line => line[..line.IndexOfAny(['{', ' '])], ValueOf);

    private static double ValueOf(string line) => double.Parse(line[(line.LastIndexOf('}') + 1)..].Split(' ')[1]);
}
