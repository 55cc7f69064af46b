using System.Net;
using System.Security.Cryptography;
using GrainDb.Faults.Clusters;

namespace GrainDb.Faults.Scenarios;

/// <summary>The last release, started by mistake where today's program has run.</summary>
public sealed class UpgradeRefusalTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_last_release_refuses_a_directory_and_changes_no_byte(bool hasOwnMembership)
    {
        var release = UpgradeTests.Release();
        var network = new LoopbackNetwork { HasOwnMembership = hasOwnMembership };
        await using var cluster = await FaultCluster.StartEmptyAsync(1, network, node => node.Program = release, Token);
        var node = cluster.Nodes[0];
        await node.StopAsync(Token);
        await StartAsync(node, GrainDbProcess.Binary);
        await node.KillAsync(Token);
        var before = FilesOf(node);

        node.Program = release;
        node.Start();
        await node.EndsAsync(Token);

        Assert.Contains("a later release has used", node.Log, StringComparison.Ordinal);
        Assert.Equal(before, FilesOf(node));
        await StartAsync(node, GrainDbProcess.Binary);
    }

    [LongFact]
    public async Task A_node_of_the_last_release_cannot_join_until_it_is_upgraded()
    {
        var release = UpgradeTests.Release();
        var network = new LoopbackNetwork { HasOwnMembership = true };
        await using var cluster = await FaultCluster.StartEmptyAsync(1, network, prepare: null, Token);
        var (first, old) = (cluster.Nodes[0], cluster.Add());

        old.Program = release;
        old.Start();
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Token);
        limit.CancelAfter(Hanging.Limit);
        while (
            !first.Log.Contains("node node2 runs release 0.7.0, which is too old", StringComparison.Ordinal)
            || !old.Log.Contains("the database uses record format 13", StringComparison.Ordinal)
        )
            await Task.Delay(50, limit.Token); // between two looks at other processes

        using var ready = await cluster.Http.GetAsync(new Uri($"{old.Url}/health/ready"), Token);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, ready.StatusCode);
        Assert.DoesNotContain(old.Name, await NodesAsync(), StringComparison.Ordinal);

        await old.StopAsync(Token);
        await StartAsync(old, GrainDbProcess.Binary);
        Assert.Contains(old.Name, await NodesAsync(), StringComparison.Ordinal);

        Task<string> NodesAsync() => cluster.Http.GetStringAsync(new Uri($"{first.Url}/v1/nodes"), Token);
    }

    private static Task StartAsync(ClusterNode node, string program)
    {
        node.Program = program;
        node.Start();
        return node.ReadyAsync(Token);
    }

    private static List<string> FilesOf(ClusterNode node) =>
        [
            .. Directory
                .GetFiles(node.DataRoot, "*", SearchOption.AllDirectories)
                .Select(path => $"{path} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path)))}")
                .Order(StringComparer.Ordinal),
        ];
}
