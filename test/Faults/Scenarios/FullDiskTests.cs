using System.Diagnostics;
using System.Net;
using System.Text.RegularExpressions;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;
using GrainDb.Support.Processes;

namespace GrainDb.Faults.Scenarios;

/// <summary>Disks fill up, and have space again later.</summary>
public sealed class FullDiskTests
{
    private const int Megabytes = 256;

    /// <summary>Logs have space ahead; values of this size use it up in a moment.</summary>
    private const int ValueBytes = 16 * 1024;

    private static readonly TimeSpan FullFor = TimeSpan.FromSeconds(2);

    [LongFact]
    public async Task The_others_go_on_and_it_heals_when_space_returns()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        var reason = SmallDisk.WhyNot();
        Assert.SkipWhen(reason is not null, reason ?? "");
        await using var run = await FaultRun.StartAsync(
            new WorkloadOptions { ValueBytes = ValueBytes },
            new LoopbackNetwork(),
            node => node.MountDisk(Megabytes),
            cancellationToken
        );
        foreach (var _ in run.Rounds(few: 1))
        {
            var leader = await run.Cluster.LeaderAsync(cancellationToken);
            foreach (var victim in new[] { leader, run.Cluster.Nodes[leader.Number % FaultRun.Nodes] })
            {
                var what = $"disk of {victim.Name}{(victim == leader ? " (leader)" : "")} full";
                var fault = run.History.Now;
                victim.Disk!.Fill();
                Assert.True(
                    await run.Cluster.SeesAsync(victim, "readOnly", cancellationToken),
                    $"{what}: no replica says so"
                );
                Report.Say($"{what}: noticed after {(run.History.Now - fault).TotalMilliseconds:0} ms");
                await run.WritesAgainAsync(what, run.History.Now, run.Cluster.Others(victim));
                await run.LoadAsync(FullFor);
                Assert.True(victim.IsRunning, $"{victim.Name} ended because its disk was full");
                victim.Disk.Free();
                await run.WholeAgainAsync($"disk of {victim.Name} has space again");
            }
        }

        await run.FinishAsync();
    }

    [LongFact]
    public async Task Answers_readiness_and_metrics_name_a_full_disk_and_the_log_names_it_once()
    {
        const int Nodes = 3;
        var cancellationToken = TestContext.Current.CancellationToken;
        var reason = SmallDisk.WhyNot();
        Assert.SkipWhen(reason is not null, reason ?? "");
        using var directory = new TemporaryDirectory();
        using var disk = SmallDisk.Mount(directory["data"], Megabytes);
        var url = $"http://127.0.0.1:{TestPorts.Take()}";
        await using var process = GrainDbProcess.Start(directory.Path, "--data", disk.Directory, "--http", url);
        await process.AnswersAsync($"{url}/health/ready", HttpStatusCode.OK, cancellationToken);

        disk.Fill();
        using var client = ClientPatience.Unhurried.NewHttpClient();

        // Each node notices it by itself. And a node is also not ready while it is too busy to say why.
        await UntilAsync(
            () => client.GetStringAsync(new Uri($"{url}/metrics"), cancellationToken),
            metrics => metrics.Split('\n').Count(IsFullGauge) == Nodes,
            cancellationToken
        );
        await UntilAsync(
            () => Task.FromResult(process.Errors),
            log => FailuresIn(log).Count >= Nodes,
            cancellationToken
        );
        await UntilAsync(
            () => process.AnswersAsync($"{url}/health/ready", HttpStatusCode.ServiceUnavailable, cancellationToken),
            said =>
                Regex.IsMatch(said, $"the disk of {disk.Directory}/node. is full", RegexOptions.None, Hanging.Limit),
            cancellationToken
        );
        // For a balancer: reads go on.
        await process.AnswersAsync($"{url}/health/ready?exclude=disk", HttpStatusCode.OK, cancellationToken);
        foreach (var keyspace in new[] { "default", "cache" }) // one of each family
        {
            await Task.WhenAll(
                Enumerable
                    .Range(0, 4)
                    .Select(key =>
                        UntilAsync(
                            () => RefusedAsync(client, $"{url}/v1/kv/{keyspace}/{key}", cancellationToken),
                            said =>
                                said.StartsWith("503 ", StringComparison.Ordinal)
                                && said.Contains($"disk full: {disk.Directory}", StringComparison.Ordinal),
                            cancellationToken
                        )
                    )
            );
        }

        var failures = FailuresIn(process.Errors);
        Assert.True(failures.Count == Nodes, string.Join('\n', failures));

        disk.Free();
        await process.AnswersAsync($"{url}/health/ready", HttpStatusCode.OK, cancellationToken);
        foreach (var keyspace in new[] { "default", "cache" })
        {
            using var written = await client.PutAsync(
                new Uri($"{url}/v1/kv/{keyspace}/after"),
                LargeValue(),
                cancellationToken
            );
            Assert.True(
                written.StatusCode is HttpStatusCode.Created or HttpStatusCode.OK,
                await written.Content.ReadAsStringAsync(cancellationToken)
            );
        }

        bool IsFullGauge(string line) =>
            line.StartsWith("graindb_disk_full{", StringComparison.Ordinal)
            && line.Contains(disk.Directory, StringComparison.Ordinal)
            && line.Contains("} 1", StringComparison.Ordinal);
    }

    /// <summary>Does not fit into the space that the logs have already.</summary>
    private static ByteArrayContent LargeValue() => new(new byte[512 * 1024]);

    private static List<string> FailuresIn(string log) =>
        [.. log.Split('\n').Where(line => line.Contains(" fail: GrainDb.", StringComparison.Ordinal))];

    /// <summary>
    /// Status and body of a write that must not succeed. If its time is over before it has met the disk, the answer
    /// cannot name the disk.
    /// </summary>
    private static async Task<string> RefusedAsync(HttpClient client, string url, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, new Uri(url)) { Content = LargeValue() };
        request.Headers.Add("GrainDb-Timeout", "2s");
        using var response = await client.SendAsync(request, cancellationToken);
        var said = $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync(cancellationToken)}";
        Assert.True(response.StatusCode is HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout, said);
        return said;
    }

    private static async Task UntilAsync(
        Func<Task<string>> ask,
        Func<string, bool> isRight,
        CancellationToken cancellationToken
    )
    {
        var waited = Stopwatch.StartNew();
        for (var said = await ask(); !isRight(said); said = await ask())
        {
            Assert.True(waited.Elapsed < Hanging.Limit, said);
            await Task.Delay(50, cancellationToken); // between two questions to another process
        }
    }
}
