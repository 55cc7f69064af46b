using System.Net;
using GrainDb.Faults.Clusters;
using GrainDb.Support.Processes;

namespace GrainDb.Faults.Scenarios;

/// <summary>Another program fills the disks of all three nodes, and writes use up what the logs have left.</summary>
public sealed class AllDisksFullTests
{
    /// <summary>A leader may hand over once a second, so a range that wanders does so several times in this.</summary>
    private static readonly TimeSpan Watched = TimeSpan.FromSeconds(6);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongTheory]
    [InlineData(0)]
    [InlineData(4)]
    public async Task Every_acknowledged_key_can_be_read_and_no_range_changes_its_leader(int freeMegabytes)
    {
        var reason = SmallDisk.WhyNot();
        Assert.SkipWhen(reason is not null, reason ?? "");
        await using var cluster = await FaultCluster.StartAsync(
            FaultRun.Nodes,
            new LoopbackNetwork(),
            node => node.MountDisk(megabytes: 256),
            Token
        );
        var keys = FaultCluster.RangePrefixes.Select(prefix => new List<string> { $"{prefix}first" }).ToArray();
        foreach (var first in keys)
            Assert.True(await TryPutAsync(cluster, first[0], bytes: 200_000, timeout: "30s"));
        var before = await SettledLeadersAsync(cluster);

        // The disks must fill at the same moment, or a leader rightly goes to a node that still has room. So the slow
        // part comes first, and leaves more than a node needs to call its disk free.
        foreach (var node in cluster.Nodes)
            node.Disk!.FillUpTo(freeMegabytes: 24);
        foreach (var node in cluster.Nodes)
        {
            if (freeMegabytes == 0)
                node.Disk!.Fill();
            else
                node.Disk!.FillUpTo(freeMegabytes);
        }

        // The ranges stop at different points of their segments: only the first leaves no room for a small record.
        int[][] sizes =
        [
            [3000, 1],
            [3000],
            [20_000],
        ];
        await Task.WhenAll(keys.Select((ofRange, range) => UseUpAsync(cluster, ofRange, sizes[range])));
        await Task.Delay(Watched, Token);

        foreach (var (index, key) in keys.SelectMany(ofRange => ofRange).Index())
        {
            using var read = await cluster.Http.GetAsync(UrlOf(cluster.Nodes[index % FaultRun.Nodes], key), Token);
            if (read.StatusCode != HttpStatusCode.OK)
                Assert.Fail($"{key}: {await read.Content.ReadAsStringAsync(Token)}");
        }

        Assert.Equal(before, await LeadersAsync(cluster));

        // Two nodes with room take over from the third.
        foreach (var node in cluster.Others(await cluster.LeaderAsync(Token)))
            node.Disk!.Free();
        foreach (var ofRange in keys)
            Assert.True(await TryPutAsync(cluster, ofRange[0], bytes: 200_000, timeout: "30s"));
    }

    private static async Task<string> LeadersAsync(FaultCluster cluster) =>
        string.Join(", ", (await cluster.LedRangesAsync(Token)).Select(range => (range.Id, range.Leader, range.Epoch)));

    /// <summary>A new range may still go to the first node of its order.</summary>
    private static async Task<string> SettledLeadersAsync(FaultCluster cluster)
    {
        await cluster.UntilAsync("the first node of each range leads it", async () =>
            (await cluster.LedRangesAsync(Token)).All(range => range.Leader == range.Replicas[0].Node)
        );
        return await LeadersAsync(cluster);
    }

    private static async Task UseUpAsync(FaultCluster cluster, List<string> acknowledged, int[] sizes)
    {
        foreach (var bytes in sizes)
        {
            while (await TryPutAsync(cluster, NextKey(), bytes, timeout: "3s"))
                acknowledged.Add(NextKey());
        }

        string NextKey() => $"{acknowledged[0]}{acknowledged.Count}";
    }

    private static async Task<bool> TryPutAsync(FaultCluster cluster, string key, int bytes, string timeout)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, UrlOf(cluster.Nodes[0], key));
        request.Content = new ByteArrayContent(new byte[bytes]);
        request.Headers.Add("GrainDb-Timeout", timeout);
        using var response = await cluster.Http.SendAsync(request, Token);
        return response.IsSuccessStatusCode;
    }

    private static Uri UrlOf(ClusterNode node, string key) => new($"{node.Url}/v1/kv/{FaultCluster.Keyspace}/{key}");
}
