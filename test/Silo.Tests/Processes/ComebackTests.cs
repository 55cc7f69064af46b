using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using GrainDb.Silo.Clustering;
using GrainDb.Silo.Tests.Clustering;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>
/// A node that the test declares dead in its membership table. The test also plays another silo, which the node cannot
/// reach.
/// </summary>
public sealed class ComebackTests : IDisposable
{
    private readonly TableFixture _fixture = new();
    private readonly HttpClient _http = new() { Timeout = Hanging.Limit };
    private readonly int _port = TestPorts.Take();

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private string Url => $"http://127.0.0.1:{_port}";

    public void Dispose()
    {
        _http.Dispose();
        _fixture.Dispose();
    }

    [LongFact]
    public async Task A_node_keeps_trying_until_it_can_join_and_answers_HTTP_meanwhile()
    {
        await using var node = await StartReadyAsync("disk1", _port);
        using var otherSocket = BindOther();
        var other = await AddOtherAsync(otherSocket);

        await DeclareDeadAsync(other, SiloStatus.Active);
        await LogsAsync(node, "Node a joins again as soon as it reaches node other");
        Assert.DoesNotContain((await other.ReadAll()).Members, member =>
            member.Item1 is { SiloName: "a", Status: not SiloStatus.Dead }
        );
        await node.AnswersAsync($"{Url}/health/live", HttpStatusCode.OK, Cancelled);
        await node.AnswersAsync($"{Url}/health/ready", HttpStatusCode.ServiceUnavailable, Cancelled);
        using var refused = await _http.PutAsync(
            new Uri($"{Url}/v1/kv/default/key"),
            new StringContent("value"),
            Cancelled
        );
        Assert.Contains(
            "\"code\":\"unavailable\",\"outcome\":\"notApplied\"",
            await refused.Content.ReadAsStringAsync(Cancelled),
            StringComparison.Ordinal
        );

        // Now it reaches the other one, which answers no probe. So it is declared dead again in the middle of its
        // start.
        otherSocket.Listen();
        await DeclareDeadAsync(other, SiloStatus.Joining);
        await LogsAsync(node, "Node a could not join again");

        other.Dispose();
        await LogsAsync(node, "it was away because it was declared dead");
        await node.AnswersAsync($"{Url}/v1/kv/default/key", HttpStatusCode.NotFound, Cancelled);
        Assert.Equal($"graindb ready node=a http={Url}\n", node.Output);
        node.Terminate();
        await node.EndsWellAsync(Cancelled);
    }

    [LongFact]
    public async Task A_node_whose_volume_is_away_waits_for_it_and_does_not_begin_empty()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows moves no directory with open files");
        var table = await _fixture.StartTableAsync();
        await using var node = await StartReadyAsync("disk1", _port);
        var (disk, key) = (Path.Combine(Path.GetDirectoryName(_fixture.Directory)!, "disk1"), $"{Url}/v1/kv/default/k");
        using var written = await _http.PutAsync(new Uri(key), new StringContent("value"), Cancelled);
        written.EnsureSuccessStatusCode();

        Directory.Move(disk, disk + ".away");
        await DeclareDeadAsync(table, SiloStatus.Active);
        await LogsAsync(node, "waits for its data directory");
        Directory.Move(disk + ".away", disk);

        await LogsAsync(node, "it was away because it was declared dead");
        await node.AnswersAsync(key, HttpStatusCode.OK, Cancelled);
    }

    [LongFact]
    public async Task A_node_that_waits_to_come_back_stops_when_it_is_asked_to()
    {
        await using var node = await StartReadyAsync("disk1", _port);
        using var otherSocket = BindOther();
        await DeclareDeadAsync(await AddOtherAsync(otherSocket), SiloStatus.Active);
        await LogsAsync(node, "joins again as soon as");

        node.Terminate();

        await node.EndsWellAsync(Cancelled);
        Assert.DoesNotContain("graindb: stopped", node.Errors, StringComparison.Ordinal);
    }

    [LongFact]
    public async Task A_node_that_was_replaced_while_it_hung_ends_and_leaves_its_successor_alone()
    {
        var table = await _fixture.StartTableAsync();
        await using var first = await StartReadyAsync("disk1", _port);
        using (
            await FileLock.TakeAsync(
                Path.Combine(_fixture.Directory, "membership.lock"),
                Hanging.Limit,
                TimeProvider.System
            )
        )
            first.Pause(); // not while it has the lock
        await DeclareDeadAsync(table, SiloStatus.Active);
        await using var second = await StartReadyAsync("disk2", TestPorts.Take());
        var successor = Assert
            .Single((await table.ReadAll()).Members, member => member.Item1.Status == SiloStatus.Active)
            .Item1.SiloAddress;

        first.Resume();

        Assert.Equal(2, await first.ExitAsync(Cancelled));
        Assert.Contains(
            $"graindb: node a was replaced by a node of the same name at {successor.Endpoint} ",
            first.Errors,
            StringComparison.Ordinal
        );
        Assert.Equal(SiloStatus.Active, (await table.ReadAll()).TryGet(successor)!.Item1.Status);
    }

    private async Task<GrainDbProcess> StartReadyAsync(string disk, int port)
    {
        var node = GrainDbProcess.Start(
            Path.GetDirectoryName(_fixture.Directory)!,
            "--node",
            "a",
            "--membership",
            $"file:{_fixture.Directory}",
            "--cluster-id",
            TableFixture.ClusterId,
            "--bootstrap",
            "a",
            "--data",
            disk,
            "--http",
            $"http://127.0.0.1:{port}",
            "--silo-port",
            $"{TestPorts.Take()}",
            "--gateway-port",
            "0"
        );
        try
        {
            await node.AnswersAsync($"http://127.0.0.1:{port}/health/startup", HttpStatusCode.OK, Cancelled);
            return node;
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }
    }

    /// <summary>Refuses connections until it listens.</summary>
    private static Socket BindOther()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return socket;
    }

    /// <summary>Adds an active silo, which runs until the result is disposed.</summary>
    private async Task<FileMembershipTable> AddOtherAsync(Socket socket)
    {
        var row = TableFixture.NewEntry(
            SiloAddress.New((IPEndPoint)socket.LocalEndPoint!, SiloAddress.AllocateNewGeneration()),
            SiloStatus.Active
        );
        (row.SiloName, row.SuspectTimes, row.IAmAliveTime) = ("other", [], DateTime.UtcNow.AddHours(1));
        var table = await _fixture.StartTableAsync(row.SiloAddress);
        await UntilAsync(
            async () => await table.InsertRow(row, (await table.ReadAll()).Version.Next()),
            () => "the table takes no row"
        );
        return table;
    }

    /// <summary>Waits until the node has a row with this status, and declares it dead.</summary>
    private static Task DeclareDeadAsync(FileMembershipTable table, SiloStatus status) =>
        UntilAsync(
            async () =>
            {
                var known = await table.ReadAll();
                if (
                    known.Members.FirstOrDefault(member =>
                        member.Item1.SiloName == "a" && member.Item1.Status == status
                    )
                    is not var (row, etag)
                )
                    return false;
                row.Status = SiloStatus.Dead;
                return await table.UpdateRow(row, etag, known.Version.Next());
            },
            () => $"the node does not become {status}"
        );

    private static Task LogsAsync(GrainDbProcess node, string text) =>
        UntilAsync(
            () => Task.FromResult(node.Errors.Contains(text, StringComparison.Ordinal)),
            () => $"no '{text}' in the log: {node.Errors}"
        );

    private static async Task UntilAsync(Func<Task<bool>> happened, Func<string> otherwise)
    {
        // Another process sends no event to wait for.
        for (var waited = Stopwatch.StartNew(); !await happened(); await Task.Delay(20, Cancelled))
        {
            if (waited.Elapsed > Hanging.Limit)
                Assert.Fail(otherwise());
        }
    }
}
