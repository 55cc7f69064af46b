using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using GrainDb.Membership.Trust;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>
/// The program with the cluster's own membership, on loopback. <c>test/Faults</c> has it on several hosts.
/// </summary>
public sealed class OwnMembershipTests : IDisposable
{
    private static readonly Dictionary<string, string> LogEverything = new()
    {
        ["GrainDb__LogLevel"] = "Trace",
        ["Logging__LogLevel__Default"] = "Trace",
        ["Logging__LogLevel__Microsoft.AspNetCore"] = "Trace",
    };

    private readonly TemporaryDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [LongFact]
    public async Task A_database_changes_over_with_its_data_and_then_admits_only_its_own_nodes()
    {
        var (a, b) = (new Ports(), new Ports());
        string[] inFiles = ["--membership", "file:m", "--bootstrap", "a"];
        await using (var old = await ReadyAsync("a", a, inFiles))
        {
            await RunAsync(0, "put", "greeting", "hello", "--endpoint", a.Url);
            // It still runs.
            Assert.Contains("data/a", await RunAsync(2, "migrate-membership", "--node", "a"), StringComparison.Ordinal);
            old.Terminate();
            await old.EndsWellAsync(Token);
        }

        Assert.Contains("migrate-membership", await RunAsync(2, a.Of("a")), StringComparison.Ordinal);
        await RunAsync(0, "migrate-membership", "--node", "a");
        Assert.Contains(
            "uses the cluster's own membership",
            await RunAsync(2, [.. a.Of("a"), .. inFiles]),
            StringComparison.Ordinal
        );

        // It waits for the first.
        await using var second = Start("b", b, "--join", $"127.0.0.1:{a.Cluster}", "--token-file", "data/join.token");
        await using var first = await ReadyAsync("a", a);
        await second.AnswersAsync($"{b.Url}/health/ready", HttpStatusCode.OK, Token);
        Assert.Equal("hello", await second.AnswersAsync($"{b.Url}/v1/kv/default/greeting", HttpStatusCode.OK, Token));
        var token = (await RunAsync(0, "tokens", "create", "later", "--endpoint", b.Url))
            .Split('\n')
            .Single(line => line.StartsWith("gdbjoin_", StringComparison.Ordinal));

        using var key = Authority.NewKey();
        var now = TimeProvider.System.GetUtcNow();
        var foreign = NodeCertificate.Of(
            Authority.Create(now).Issue("b", key.ExportSubjectPublicKeyInfo(), ["localhost"], now),
            key
        );
        var own = new NodeCertificate(await File.ReadAllTextAsync(_directory["data/b/cluster/node.pem"], Token));
        foreach (var port in (int[])[a.Silo, a.Gateway])
            Assert.Equal(
                (false, false),
                (await IsLetInAsync(port, null), await IsLetInAsync(port, foreign.Certificate))
            );
        Assert.True(await IsLetInAsync(a.Silo, own.Certificate));

        second.Terminate();
        await second.EndsWellAsync(Token);
        first.Terminate();
        await first.EndsWellAsync(Token);
        var logs = first.Errors + second.Errors;
        Assert.Contains("trce: ", logs, StringComparison.Ordinal);
        foreach (
            var secret in (string[])
                [
                    token[^40..],
                    (await File.ReadAllTextAsync(_directory["data/join.token"], Token)).Trim()[^40..],
                    own.Pem.Split('\n')[^3],
                    "PRIVATE KEY",
                ]
        )
            Assert.DoesNotContain(secret, logs, StringComparison.Ordinal);
    }

    [LongTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_new_database_refuses_writes_until_its_named_nodes_have_copies(bool isEndedByOperator)
    {
        var (a, b, c) = (new Ports(), new Ports(), new Ports());
        using var http = new HttpClient { Timeout = Hanging.Limit };
        await RunAsync(0, "init", "--nodes", "3");
        await using var first = await ReadyAsync("a", a);
        await using var second = await JoinAsync("b", b);
        var transaction = JsonNode.Parse((await SendAsync("POST", "txn")).Body)!["id"];
        const string put = """{"writes":[{"put":{"keyspace":"default","key":"k","value":"1"}}]}""";
        (string, string, string?)[] writes =
        [
            ("PUT", "kv/default/k", "1"),
            ("PUT", "kv/cache/k", "1"),
            ("POST", "transact", put),
            ("POST", $"txn/{transaction}/commit", put),
            ("POST", "leases", """{"ttl":"10s"}"""),
        ];
        foreach (var (method, path, body) in writes)
        {
            var refusal = await SendAsync(method, path, body);
            Assert.Matches("of the 3 nodes that init has named", refusal.Body);
            Assert.Equal("notApplied", (string?)JsonNode.Parse(refusal.Body)!["outcome"]);
        }

        await RunAsync(0, "tokens", "create", "later", "--endpoint", b.Url);

        await using var third = isEndedByOperator ? null : await JoinAsync("c", c);
        if (isEndedByOperator)
            Assert.Equal(HttpStatusCode.NoContent, (await SendAsync("POST", "admin/allow-writes")).Status);

        await RunAsync(0, "put", "k", "1", "--endpoint", b.Url, "--timeout", "60s");
        var ranges = JsonNode.Parse((await SendAsync("GET", "ranges")).Body)!["ranges"]!.AsArray();
        if (!isEndedByOperator)
            Assert.All(ranges, range => Assert.Equal(3, range!["replicas"]!.AsArray().Count));

        Task<GrainDbProcess> JoinAsync(string node, Ports ports) =>
            ReadyAsync(node, ports, "--join", $"127.0.0.1:{a.Cluster}", "--token-file", "data/join.token");

        async Task<(HttpStatusCode Status, string Body)> SendAsync(string method, string path, string? json = null)
        {
            using var request = new HttpRequestMessage(new(method), new Uri($"{b.Url}/v1/{path}"));
            request.Content = json is null ? null : new StringContent(json, null, "application/json");
            using var answer = await http.SendAsync(request, Token);
            return (answer.StatusCode, await answer.Content.ReadAsStringAsync(Token));
        }
    }

    [LongFact]
    public async Task A_node_with_an_empty_directory_makes_no_database()
    {
        var ports = new Ports();
        Assert.Contains("graindb init", await RunAsync(2, ports.Of("a")), StringComparison.Ordinal);

        await using var waiting = Start(
            "a",
            ports,
            "--join",
            $"127.0.0.1:{ports.Cluster}",
            "--token-file",
            "later.token"
        );
        await Membership.Members.UntilAsync(() =>
            waiting.Errors.Contains("later.token is missing", StringComparison.Ordinal)
        );
        waiting.Terminate();

        await waiting.EndsWellAsync(Token);
        Assert.Equal("", waiting.Output);
        Assert.False(File.Exists(_directory["data/a/node.json"]));
    }

    [LongFact]
    public async Task A_removed_node_stops_in_order_and_then_neither_starts_nor_reaches_a_silo()
    {
        var (a, b) = (new Ports(), new Ports());
        await RunAsync(0, "init");
        await using var first = await ReadyAsync("a", a);
        await using var second = await ReadyAsync(
            "b",
            b,
            "--join",
            $"127.0.0.1:{a.Cluster}",
            "--token-file",
            "data/join.token"
        );
        var certificate = new NodeCertificate(
            await File.ReadAllTextAsync(_directory["data/b/cluster/node.pem"], Token)
        );
        Assert.True(await IsLetInAsync(a.Silo, certificate.Certificate));

        using var http = new HttpClient();
        using var begun = await http.PostAsync(new Uri($"{a.Url}/v1/nodes/b/decommission"), content: null, Token);
        begun.EnsureSuccessStatusCode();
        await Membership.Members.UntilAsync(() =>
            second.Errors.Contains("this node was removed", StringComparison.Ordinal)
        );
        second.Terminate();
        await second.EndsWellAsync(Token);
        await Membership.Members.UntilAsync(() => first.Errors.Contains("[9112]", StringComparison.Ordinal));

        var refusal = await RunAsync(2, [.. b.Of("b"), "--allowed-hosts", "db.example"]);
        Assert.Contains("node b was removed", refusal, StringComparison.Ordinal);
        Assert.Equal(certificate.Pem, await File.ReadAllTextAsync(_directory["data/b/cluster/node.pem"], Token));
        Assert.False(await IsLetInAsync(a.Silo, certificate.Certificate));
    }

    /// <summary>A silo greets whom it has let in, and closes the connection of everybody else.</summary>
    private static async Task<bool> IsLetInAsync(int port, X509Certificate2? certificate)
    {
        using var connection = new TcpClient();
        await connection.ConnectAsync(IPAddress.Loopback, port, Token);
        await using var tls = new SslStream(connection.GetStream());
        try
        {
            await tls.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions
                {
                    TargetHost = "localhost",
                    RemoteCertificateValidationCallback = (_, shown, _, _) =>
                        shown is X509Certificate2 own && NodeCertificate.NodeOf(own) == "a",
                    LocalCertificateSelectionCallback = (_, _, _, _, _) => certificate,
                },
                Token
            );
            return await tls.ReadAsync(new byte[1], Token).AsTask().WaitAsync(Hanging.Limit, Token) > 0;
        }
        catch (Exception exception) when (exception is IOException or AuthenticationException)
        {
            return false;
        }
    }

    private GrainDbProcess Start(string node, Ports ports, params string[] options) =>
        GrainDbProcess.Start(_directory.Path, LogEverything, [.. ports.Of(node), .. options]);

    private async Task<GrainDbProcess> ReadyAsync(string node, Ports ports, params string[] options)
    {
        var process = Start(node, ports, options);
        try
        {
            await process.AnswersAsync($"{ports.Url}/health/ready", HttpStatusCode.OK, Token);
            return process;
        }
        catch
        {
            await process.DisposeAsync();
            throw;
        }
    }

    private async Task<string> RunAsync(int exitCode, params string[] arguments)
    {
        await using var process = GrainDbProcess.Start(_directory.Path, arguments);
        Assert.True(exitCode == await process.ExitAsync(Token), process.Errors);
        return process.Output + process.Errors;
    }
}
