using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Clustering.Servers;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Tests.Servers;
using GrainDb.Support.Processes;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>Nodes whose membership table is in a database.</summary>
public sealed class MembershipServerTests : IDisposable
{
    /// <summary>Each is a process that starts twice.</summary>
    private const int Nodes = 3;

    private readonly TemporaryDirectory _directory = new();

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    private GrainDbProcess Start(string membership, int port, int node = 1, string disk = "data") =>
        GrainDbProcess.Start(
            _directory.Path,
            "--node",
            $"node{node}",
            "--membership",
            membership,
            "--bootstrap",
            string.Join(',', Enumerable.Range(1, Nodes).Select(number => $"node{number}")),
            "--data",
            disk,
            "--http",
            $"http://127.0.0.1:{port}",
            "--silo-port",
            "0",
            "--gateway-port",
            "0"
        );

    [LongFact]
    public async Task On_PostgreSQL_a_cluster_comes_back_on_other_ports_after_kill()
    {
        await using var server = await PostgresServer.StartAsync();
        await ComesBackAsync($"postgres:{server.Connection}");
    }

    [LongFact]
    public async Task On_Redis_a_cluster_comes_back_on_other_ports_after_kill()
    {
        await using var server = await RedisServer.StartAsync();
        await ComesBackAsync($"redis:{server.Connection}");
    }

    private async Task ComesBackAsync(string membership)
    {
        using var client = new HttpClient { Timeout = Hanging.Limit };
        client.DefaultRequestHeaders.Add("GrainDb-Timeout", "60s");
        await RunAsync(
            async (port, _) =>
            {
                using var request = new HttpRequestMessage(
                    HttpMethod.Put,
                    $"http://127.0.0.1:{port}/v1/kv/default/greeting"
                )
                {
                    Content = new StringContent("hello"),
                };
                // So the node finds out the outcome when the leader changes.
                request.Headers.Add("Idempotency-Key", "greeting");
                using var written = await client.SendAsync(request, Cancelled);
                Assert.True(written.IsSuccessStatusCode, $"{written.StatusCode}");
            }
        );
        await RunAsync(
            async (port, first) =>
            {
                Assert.Equal(
                    "hello",
                    await client.GetStringAsync(new Uri($"http://127.0.0.1:{port}/v1/kv/default/greeting"), Cancelled)
                );
                await using var second = Start(membership, 0, disk: "disk2");
                Assert.Equal(2, await second.ExitAsync(Cancelled));
                Assert.Contains(
                    $"on host {Dns.GetHostName()} is already running; each node needs a name of its own (--node)\n",
                    second.Errors,
                    StringComparison.Ordinal
                );
                await HangsAndComesBackAsync(first, $"http://127.0.0.1:{port}/v1/nodes");
            }
        );

        async Task RunAsync(Func<int, GrainDbProcess, Task> use)
        {
            var ports = Enumerable.Range(0, Nodes).Select(_ => TestPorts.Take()).ToArray();
            List<GrainDbProcess> nodes = [.. ports.Select((port, index) => Start(membership, port, index + 1))];
            try
            {
                await Task.WhenAll(
                    nodes.Select(
                        (node, index) =>
                            node.AnswersAsync(
                                $"http://127.0.0.1:{ports[index]}/health/ready",
                                HttpStatusCode.OK,
                                Cancelled
                            )
                    )
                );
                await use(ports[^1], nodes[0]);
            }
            finally
            {
                nodes.ForEach(node => node.Kill());
                foreach (var node in nodes)
                    await node.DisposeAsync();
            }
        }
    }

    private static async Task HangsAndComesBackAsync(GrainDbProcess node, string nodesAtAnother)
    {
        using var client = new HttpClient { Timeout = Hanging.Limit };
        node.Pause();
        await UntilShownAsync(nodes => nodes.Contains("\"live\":false", StringComparison.Ordinal));
        node.Resume();
        await UntilShownAsync(nodes =>
            !nodes.Contains("\"live\":false", StringComparison.Ordinal)
            && node.Errors.Contains("Node node1 is back", StringComparison.Ordinal)
        );

        async Task UntilShownAsync(Func<string, bool> isShown)
        {
            // Between two questions to another process.
            for (var waited = Stopwatch.StartNew(); waited.Elapsed < Hanging.Limit; await Task.Delay(50, Cancelled))
            {
                using var answer = await client.GetAsync(new Uri(nodesAtAnother), Cancelled);
                if (answer.IsSuccessStatusCode && isShown(await answer.Content.ReadAsStringAsync(Cancelled)))
                    return;
            }

            Assert.Fail(node.Errors);
        }
    }

    /// <summary>It ends in bounded time, with one line that says why and holds no secret.</summary>
    private async Task RefusedAsync(string membership, string because)
    {
        await using var node = Start(membership, 0);
        Assert.Equal(2, await node.ExitAsync(Cancelled));
        Assert.Equal("", node.Output);
        var line = Assert.Single(node.Errors.TrimEnd('\n').Split('\n'));
        Assert.StartsWith("graindb: --membership", line, StringComparison.Ordinal);
        Assert.Contains(because, line, StringComparison.Ordinal);
        Assert.DoesNotContain("cret", line, StringComparison.Ordinal);
    }

    [LongTheory]
    [InlineData("postgres:Host=127.0.0.1;Password=s;ecret", "must be as in postgres:Host=")]
    [InlineData("postgres://graindb:secret@127.0.0.1/db", "must be as in postgres:Host=")]
    [InlineData("redis:127.0.0.1:6379,password=s,ecret=1", "must be as in redis:")]
    [InlineData("redis:password=secret", "must be as in redis:")]
    public Task What_is_no_connection_string(string membership, string because) => RefusedAsync(membership, because);

    [LongFact]
    public async Task A_server_that_is_away()
    {
        var port = TestPorts.Take();
        await RefusedAsync(
            $"postgres:Host=127.0.0.1;Port={port};Username=u;Password=secret",
            $"PostgreSQL server 127.0.0.1:{port} cannot be used: Connection refused"
        );
        await RefusedAsync(
            $"redis:127.0.0.1:{port},password=secret,abortConnect=false",
            $"Redis server 127.0.0.1:{port} cannot be used: "
        );
    }

    [LongFact]
    public async Task A_server_that_never_answers()
    {
        using var mute = new Socket(SocketType.Stream, ProtocolType.Tcp);
        mute.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        mute.Listen();
        var port = ((IPEndPoint)mute.LocalEndPoint!).Port;
        foreach (
            var choice in new MembershipChoice[]
            {
                new MembershipChoice.InPostgres($"Host=127.0.0.1;Port={port};Username=u;Password=secret;Timeout=1000"),
                new MembershipChoice.InRedis($"127.0.0.1:{port},password=secret,connectTimeout=1000000"),
            }
        )
        {
            var refused = await Assert.ThrowsAsync<StartRefusedException>(() =>
                MembershipServer.PrepareAsync(choice, TimeSpan.FromSeconds(1))
            );
            Assert.Equal($"--membership {choice.Redacted}: the server did not respond within 1 s", refused.Message);
        }
    }

    [LongFact]
    public async Task A_wrong_password()
    {
        await using var postgres = await PostgresServer.StartAsync();
        await RefusedAsync(
            $"postgres:Host=127.0.0.1;Port={postgres.Port};Username=graindb;Password=wrong-cret;Database=postgres",
            "password authentication failed for user \"graindb\""
        );
        await using var redis = await RedisServer.StartAsync();
        await RefusedAsync(
            $"redis:127.0.0.1:{redis.Port},password=wrong-cret",
            $"Redis server 127.0.0.1:{redis.Port} cannot be used: "
        );
    }
}
