using System.Diagnostics;
using System.Net;
using GrainDb.Faults.Clusters;

namespace GrainDb.Faults.Scenarios;

/// <summary>
/// A node returns far behind, and a second one is stopped before the snapshot has arrived. The range must serve after
/// that one transfer.
/// </summary>
public sealed class SnapshotForMajorityTests
{
    /// <summary>About a minute at the rate below.</summary>
    private const int Values = 65;

    private const int ValueBytes = 900_000;

    private static readonly Dictionary<string, string> Settings = new()
    {
        ["GrainDb__RetainedLogMegabytes"] = "1",
        ["GrainDb__SnapshotMegabytesPerSecond"] = "1",
    };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task The_range_serves_after_one_transfer_and_nothing_calls_it_healthy_before()
    {
        await using var cluster = await FaultCluster.StartAsync(
            FaultRun.Nodes,
            new LoopbackNetwork(),
            node => node.Environment = Settings,
            Token
        );
        try
        {
            await RunAsync(cluster);
        }
        catch
        {
            FaultRun.TellLogs(cluster);
            throw;
        }
    }

    private static async Task RunAsync(FaultCluster cluster)
    {
        await UntilWrittenAsync(cluster, cluster.Nodes[0], "first", [1]);
        var range = (await cluster.LookAsync(cluster.Nodes[0], Token))![0];
        // The first node in the range's order leads whenever it can.
        var nodes = range.Replicas.Select(replica => cluster.Nodes.Single(node => node.Name == replica.Node)).ToList();
        var (leader, second, behind) = (nodes[0], nodes[1], nodes[2]);
        await behind.StopAsync(Token);
        await WriteBeyondTheLogAsync(cluster, leader, range.Id);

        behind.Start();
        await behind.ReadyAsync(Token);
        var transfer = Stopwatch.StartNew();
        Assert.True(await cluster.SeesAsync(behind, "behind", Token));
        Assert.StartsWith("degraded: 3 of 3 nodes up", await StatusAsync(leader), StringComparison.Ordinal);
        Assert.Contains(
            "\"behind\"",
            await cluster.Http.GetStringAsync(new Uri($"{leader.Url}/v1/ranges?unhealthy=true"), Token),
            StringComparison.Ordinal
        );
        await AssertNotYetAsync(cluster, leader, "/health/may-stop");
        await AssertNotYetAsync(cluster, behind, "/health/ready?include=replicas");

        await second.StopAsync(Token);
        Assert.StartsWith("unavailable: ", await StatusAsync(leader), StringComparison.Ordinal);
        await UntilWrittenAsync(cluster, behind, "after", [1]);

        var sent = await cluster.CounterAsync(leader, "graindb_snapshot_sent_bytes_total", Token);
        Report.Say(
            $"writes again {transfer.Elapsed.TotalSeconds:0.0} s after {behind.Name} was ready; "
                + $"{sent / 1e6:0.0} MB were sent"
        );
        Assert.InRange(sent, Values * ValueBytes, Values * ValueBytes * 1.2);
        second.Start();
        await second.MayStopAsync(Token);

        // The node that is back is getting its ranges, and a probe that meets such a handover is asked again.
        await behind.AnswersAsync("/health/ready?include=replicas", HttpStatusCode.OK, Token);
        Assert.StartsWith("healthy: 3 of 3 nodes up", await StatusAsync(leader), StringComparison.Ordinal);
    }

    /// <summary>The log reaches back to the older of two checkpoints.</summary>
    private static async Task WriteBeyondTheLogAsync(FaultCluster cluster, ClusterNode leader, long range)
    {
        for (var n = 0; n < Values; n++)
            await UntilWrittenAsync(cluster, leader, $"large-{n}", new byte[ValueBytes]);
        for (var n = 0; n < 2; n++)
        {
            await UntilWrittenAsync(cluster, leader, "small", [1]);
            using var answer = await cluster.Http.PostAsync(
                new Uri($"{leader.Url}/v1/ranges/{range}/checkpoint"),
                content: null,
                Token
            );
            Assert.Equal(HttpStatusCode.Accepted, answer.StatusCode);
        }

        Assert.True(LogFiles.FirstLsnOf(leader, range) > Values / 2, "the leader's log still reaches back");
    }

    private static async Task UntilWrittenAsync(FaultCluster cluster, ClusterNode through, string key, byte[] value)
    {
        var url = new Uri($"{through.Url}/v1/kv/{FaultCluster.Keyspace}/{FaultCluster.RangePrefix(0)}{key}");
        var waited = Stopwatch.StartNew();
        while (true)
        {
            using var content = new ByteArrayContent(value);
            using var answer = await cluster.Http.PutAsync(url, content, Token);
            if (answer.IsSuccessStatusCode)
                return;
            Assert.True(
                answer.StatusCode is HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout
                    && waited.Elapsed < Hanging.Limit,
                await answer.Content.ReadAsStringAsync(Token)
            );
        }
    }

    private static async Task AssertNotYetAsync(FaultCluster cluster, ClusterNode node, string probe)
    {
        using var answer = await cluster.Http.GetAsync(new Uri(node.Url + probe), Token);
        Report.Say($"{probe}: {await answer.Content.ReadAsStringAsync(Token)}");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, answer.StatusCode);
    }

    private static async Task<string> StatusAsync(ClusterNode node)
    {
        await using var status = GrainDbProcess.Start(node.DataRoot, "status", "--endpoint", node.Url);
        await status.ExitAsync(Token);
        Report.Say(status.Output);
        return status.Output + status.Errors;
    }
}
