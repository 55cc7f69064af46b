using System.Net;
using GrainDb.Silo.Clustering;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>Processes that share a membership table and claim one name: one of them runs.</summary>
public sealed class OneNodePerNameTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    /// <summary>As on two hosts or two disks: each has a data directory of its own.</summary>
    private GrainDbProcess Start(string disk, int port = 0, int silo = 0) =>
        GrainDbProcess.Start(
            _directory.Path,
            "--node",
            "a",
            "--membership",
            "file:m",
            "--bootstrap",
            "a",
            "--data",
            disk,
            "--http",
            $"http://127.0.0.1:{port}",
            "--silo-port",
            $"{silo}",
            "--gateway-port",
            "0"
        );

    private static async Task RefusedAsync(GrainDbProcess process, int silo)
    {
        Assert.Equal(2, await process.ExitAsync(TestContext.Current.CancellationToken));
        Assert.Equal("", process.Output);
        var line = Assert.Single(process.Errors.Split('\n'), line =>
            line.StartsWith("graindb: ", StringComparison.Ordinal)
        );
        Assert.StartsWith(
            $"graindb: node a at 127.0.0.1:{silo} on host {Dns.GetHostName()} ",
            line,
            StringComparison.Ordinal
        ); // runs, or, on a machine that is too busy for its answer, has not ended
        Assert.EndsWith("each node needs a name of its own (--node)", line, StringComparison.Ordinal);
    }

    [LongFact]
    public async Task A_second_node_of_a_name_is_refused_and_the_first_one_stays()
    {
        var (port, silo) = (TestPorts.Take(), TestPorts.Take());
        await using var first = Start("disk1", port, silo);
        await first.AnswersAsync(
            $"http://127.0.0.1:{port}/health/ready",
            HttpStatusCode.OK,
            TestContext.Current.CancellationToken
        );

        await using var second = Start("disk2");
        await RefusedAsync(second, silo);
        await first.AnswersAsync(
            $"http://127.0.0.1:{port}/health/ready",
            HttpStatusCode.OK,
            TestContext.Current.CancellationToken
        );
    }

    [LongFact]
    public async Task Of_two_that_start_in_the_same_moment_exactly_one_stays()
    {
        var (ports, silos) = (
            new[] { TestPorts.Take(), TestPorts.Take() },
            new[] { TestPorts.Take(), TestPorts.Take() }
        );
        await using var one = Start("disk1", ports[0], silos[0]);
        await using var other = Start("disk2", ports[1], silos[1]);

        var refused = await await Task.WhenAny(EndOf(one), EndOf(other));
        var stays = refused == one ? 1 : 0;
        await RefusedAsync(refused, silos[stays]);
        await (refused == one ? other : one).AnswersAsync(
            $"http://127.0.0.1:{ports[stays]}/health/ready",
            HttpStatusCode.OK,
            TestContext.Current.CancellationToken
        );

        static async Task<GrainDbProcess> EndOf(GrainDbProcess process)
        {
            await process.ExitAsync(TestContext.Current.CancellationToken);
            return process;
        }
    }

    [LongFact]
    public async Task A_node_with_a_new_disk_takes_the_name_of_a_killed_one_at_once()
    {
        var port = TestPorts.Take();
        await using var first = Start("disk1", port);
        await first.AnswersAsync(
            $"http://127.0.0.1:{port}/health/ready",
            HttpStatusCode.OK,
            TestContext.Current.CancellationToken
        );
        first.Kill();
        await first.ExitAsync(TestContext.Current.CancellationToken);

        port = TestPorts.Take();
        await using var second = Start("disk2", port);
        await second.AnswersAsync(
            $"http://127.0.0.1:{port}/health/live",
            HttpStatusCode.OK,
            TestContext.Current.CancellationToken
        );
        var row = Assert.Single(new MembershipTableFile(_directory["m/membership.json"]).Read().Silos, row =>
            row.Status != SiloStatus.Dead
        );
        Assert.Equal("a", row.SiloName);
    }
}
