using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>
/// What cannot start ends with exit code 2, one line on standard error, and nothing on standard output.
/// </summary>
public sealed class RefusalTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    private async Task<string> RefusedAsync(params string[] arguments)
    {
        await using var process = GrainDbProcess.Start(_directory.Path, arguments);
        Assert.Equal(2, await process.ExitAsync(TestContext.Current.CancellationToken));
        Assert.Equal("", process.Output);
        return Assert.Single(process.Errors.TrimEnd('\n').Split('\n'));
    }

    /// <summary>
    /// What is found out only by starting comes after the line of settings, and alone: no stack traces.
    /// </summary>
    private static string LastOfTwoLines(GrainDbProcess process)
    {
        var lines = process
            .Errors.TrimEnd('\n')
            .Split('\n')
            .Where(line => !line.Contains(" info: ", StringComparison.Ordinal))
            .ToList();
        if (lines.Count != 2)
            Assert.Fail(process.Errors);
        Assert.StartsWith("configuration: ", lines[0], StringComparison.Ordinal);
        return lines[1];
    }

    [Fact]
    public async Task A_wrong_option() =>
        Assert.Equal(
            "graindb: --nods: unknown option, --help shows the command line",
            await RefusedAsync("--nods", "3")
        );

    [LongFact]
    public async Task A_wrong_value_of_the_environment()
    {
        await using var process = GrainDbProcess.Start(
            _directory.Path,
            new Dictionary<string, string> { ["GrainDb__Nodes"] = "many" }
        );
        Assert.Equal(2, await process.ExitAsync(TestContext.Current.CancellationToken));
        Assert.Equal("graindb: GrainDb:Nodes many: must be a whole number from 1 to 16\n", process.Errors);
    }

    [LongFact]
    public async Task A_certificate_that_does_not_exist()
    {
        await using var process = GrainDbProcess.Start(
            _directory.Path,
            "--http",
            "https://127.0.0.1:0",
            "--tls-cert",
            "absent.pem"
        );
        Assert.Equal(2, await process.ExitAsync(TestContext.Current.CancellationToken));
        Assert.Contains("absent.pem: must be a PEM certificate", LastOfTwoLines(process), StringComparison.Ordinal);
    }

    [LongFact]
    public async Task A_network_that_was_opened_is_warned_of_at_every_start()
    {
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        await using var process = GrainDbProcess.Start(
            _directory.Path,
            "--node",
            "a",
            "--membership",
            "file:m",
            "--bootstrap",
            "a",
            "--http",
            url,
            "--silo-port",
            "0",
            "--gateway-port",
            "0",
            "--insecure-network",
            "10.0.0.0/24"
        );
        await process.AnswersAsync($"{url}/health/live", HttpStatusCode.OK, TestContext.Current.CancellationToken);
        var waited = Stopwatch.StartNew();
        while (
            !process.Errors.Contains("graindb: WARNING: ", StringComparison.Ordinal) && waited.Elapsed < Hanging.Limit
        )
            // Another thread reads the output of the process.
            await Task.Delay(20, TestContext.Current.CancellationToken);
        Assert.Contains(
            "graindb: WARNING: this node serves the network 10.0.0.0/24 without authentication: "
                + "every machine there can read and change all data\n",
            process.Errors,
            StringComparison.Ordinal
        );
    }

    [LongFact]
    public async Task A_data_directory_that_is_a_file()
    {
        await File.WriteAllTextAsync(_directory["data"], "", TestContext.Current.CancellationToken);
        Assert.StartsWith(
            $"graindb: --data {_directory["data"]}: not a usable directory: ",
            await RefusedAsync("--http", "http://127.0.0.1:0"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_taken_HTTP_port()
    {
        using var taken = new Socket(SocketType.Stream, ProtocolType.Tcp);
        taken.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        taken.Listen();
        var port = ((IPEndPoint)taken.LocalEndPoint!).Port;
        Assert.Equal(
            $"graindb: --http {port}: the port is in use on 127.0.0.1",
            await RefusedAsync("--http", $"http://127.0.0.1:{port}")
        );
    }

    [LongFact]
    public async Task A_taken_silo_port()
    {
        using var taken = new Socket(SocketType.Stream, ProtocolType.Tcp);
        taken.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        taken.Listen();
        var port = ((IPEndPoint)taken.LocalEndPoint!).Port;
        Assert.Equal(
            $"graindb: --silo-port {port}: the port is in use on 127.0.0.1",
            await RefusedAsync(
                "--node",
                "a",
                "--membership",
                "file:m",
                "--bootstrap",
                "a",
                "--http",
                "http://127.0.0.1:0",
                "--silo-port",
                $"{port}",
                "--gateway-port",
                "0"
            )
        );
    }

    [LongFact]
    public async Task A_second_process_on_the_same_data()
    {
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        await using var first = GrainDbProcess.Start(_directory.Path, "--nodes", "1", "--http", url);
        await first.AnswersAsync($"{url}/health/live", HttpStatusCode.OK, TestContext.Current.CancellationToken);
        Assert.Equal(
            $"graindb: --data {_directory["data"]}: "
                + $"in use by another graindb process ({_directory["data/embedded.lock"]} is locked)",
            await RefusedAsync("--http", "http://127.0.0.1:0")
        );
    }

    [LongFact]
    public async Task A_second_process_on_the_same_data_leaves_the_membership_alone_also_if_the_common_lock_has_ended()
    {
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        await using var first = GrainDbProcess.Start(_directory.Path, "--nodes", "1", "--http", url);
        await first.AnswersAsync($"{url}/health/ready", HttpStatusCode.OK, TestContext.Current.CancellationToken);
        File.Delete(_directory["data/embedded.lock"]); // as after a remount, nobody has the lock of this path

        Assert.Equal(
            $"graindb: --data {_directory["data"]}: "
                + $"in use by another graindb process ({_directory["data/node1"]} is locked)",
            await RefusedAsync("--http", "http://127.0.0.1:0")
        );
        Assert.NotEmpty(Directory.GetFileSystemEntries(_directory["data/cluster"]));
    }

    [LongFact]
    public async Task A_second_process_for_the_same_node()
    {
        string[] Node(string membership, string url) =>
            [
                "--node",
                "a",
                "--membership",
                membership,
                "--bootstrap",
                "a",
                "--http",
                url,
                "--silo-port",
                "0",
                "--gateway-port",
                "0",
            ];
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        await using var first = GrainDbProcess.Start(_directory.Path, Node("file:m1", url));
        await first.AnswersAsync($"{url}/health/ready", HttpStatusCode.OK, TestContext.Current.CancellationToken);

        await using var second = GrainDbProcess.Start(_directory.Path, Node("file:m2", "http://127.0.0.1:0"));
        Assert.Equal(2, await second.ExitAsync(TestContext.Current.CancellationToken));
        Assert.Equal("", second.Output);
        Assert.Equal(
            $"graindb: node a: the data directory {_directory["data/a"]} is in use by another process",
            LastOfTwoLines(second)
        );
    }

    [LongFact]
    public async Task Fewer_nodes_than_the_ranges_need()
    {
        Directory.CreateDirectory(_directory["data"]);
        await File.WriteAllTextAsync(
            _directory["data/embedded.json"],
            """{"nodes":3}""",
            TestContext.Current.CancellationToken
        );
        Assert.Equal(
            $"graindb: --nodes 2: {_directory["data"]} holds an embedded cluster of 3 nodes, and its ranges need 3",
            await RefusedAsync("--http", "http://127.0.0.1:0", "--nodes", "2")
        );
    }

    [LongFact]
    public async Task A_damaged_membership_table()
    {
        Directory.CreateDirectory(_directory["m"]);
        await File.WriteAllTextAsync(_directory["m/membership.json"], "{", TestContext.Current.CancellationToken);
        await using var process = GrainDbProcess.Start(
            _directory.Path,
            "--node",
            "a",
            "--membership",
            "file:m",
            "--bootstrap",
            "a",
            "--http",
            "http://127.0.0.1:0",
            "--silo-port",
            "0",
            "--gateway-port",
            "0"
        );
        Assert.Equal(2, await process.ExitAsync(TestContext.Current.CancellationToken));
        Assert.Equal("", process.Output);
        Assert.Equal(
            $"graindb: membership table {_directory["m/membership.json"]} is not a membership table; "
                + "stop all nodes that use it, delete it, and start them again",
            LastOfTwoLines(process)
        );
    }

    [Theory]
    [InlineData("--help", "graindb: a distributed, multi-version key-value database")]
    [InlineData("--version", "graindb 0.")]
    public async Task Help_and_version_end_with_0(string option, string begins)
    {
        await using var process = GrainDbProcess.Start(_directory.Path, option);
        Assert.Equal(0, await process.ExitAsync(TestContext.Current.CancellationToken));
        Assert.StartsWith(begins, process.Output, StringComparison.Ordinal);
        Assert.Equal("", process.Errors);
    }
}
