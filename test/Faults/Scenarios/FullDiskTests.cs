using System.Net;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Recording;
using Xunit;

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
            new WorkloadOptions { ValueBytes = ValueBytes }, new LoopbackNetwork(), node => node.MountDisk(Megabytes), cancellationToken);
        foreach (var _ in run.Rounds(few: 1))
        {
            var leader = await run.Cluster.LeaderAsync(cancellationToken);
            foreach (var victim in new[] { leader, run.Cluster.Nodes[leader.Number % FaultRun.Nodes] })
            {
                var what = $"disk of {victim.Name}{(victim == leader ? " (leader)" : "")} full";
                var fault = run.History.Now;
                victim.Disk!.Fill();
                Assert.True(await run.Cluster.SeesAsync(victim, "readOnly", cancellationToken), $"{what}: no replica says so");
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

    [Fact]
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
        Assert.Matches($"the disk of {disk.Directory}/node. is full", await process.AnswersAsync($"{url}/health/ready", HttpStatusCode.ServiceUnavailable, cancellationToken));
        await process.AnswersAsync($"{url}/health/ready?exclude=disk", HttpStatusCode.OK, cancellationToken); // for a balancer: reads go on
        using var client = new HttpClient();
        foreach (var keyspace in new[] { "default", "cache" }) // one of each family
        {
            var answers = await Task.WhenAll(Enumerable.Range(0, 4).Select(key => PutAsync(client, $"{url}/v1/kv/{keyspace}/{key}", cancellationToken)));
            Assert.All(answers, answer => Assert.Equal(HttpStatusCode.ServiceUnavailable, answer.Status));
            Assert.All(answers, answer => Assert.Contains($"disk full: {disk.Directory}", answer.Body, StringComparison.Ordinal));
        }

        var metrics = await client.GetStringAsync(new Uri($"{url}/metrics"), cancellationToken);
        Assert.Equal(Nodes, metrics.Split('\n')
            .Count(line => line.StartsWith("graindb_disk_full{", StringComparison.Ordinal) && line.Contains(disk.Directory, StringComparison.Ordinal)
                && line.Contains("} 1", StringComparison.Ordinal)));
        var failures = process.Errors.Split('\n').Where(line => line.Contains(" fail: GrainDb.", StringComparison.Ordinal)).ToList();
        Assert.True(failures.Count == Nodes, string.Join('\n', failures));

        disk.Free();
        await process.AnswersAsync($"{url}/health/ready", HttpStatusCode.OK, cancellationToken);
        foreach (var keyspace in new[] { "default", "cache" })
            Assert.True((await PutAsync(client, $"{url}/v1/kv/{keyspace}/after", cancellationToken)).Status is HttpStatusCode.Created or HttpStatusCode.OK);
    }

    /// <summary>Writes a value that does not fit into what the logs have already, until it is answered: where the time was over in the middle of an attempt, nobody can say why.</summary>
    private static async Task<(HttpStatusCode Status, string Body)> PutAsync(HttpClient client, string url, CancellationToken cancellationToken)
    {
        while (true)
        {
            using var request = new HttpRequestMessage(HttpMethod.Put, new Uri(url)) { Content = new ByteArrayContent(new byte[512 * 1024]) };
            request.Headers.Add("GrainDb-Timeout", "2s");
            using var response = await client.SendAsync(request, cancellationToken);
            if (response.StatusCode != HttpStatusCode.GatewayTimeout)
                return (response.StatusCode, await response.Content.ReadAsStringAsync(cancellationToken));
        }
    }
}
