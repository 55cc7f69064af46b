using System.Net;
using System.Text.Json;
using GrainDb.Faults.Clusters;
using GrainDb.Faults.Eventual;
using GrainDb.Faults.Recording;
using GrainDb.Faults.Scenarios;

namespace GrainDb.Faults.Regions;

/// <summary>
/// Nine processes in three regions, 40 ms apart. The keys of <see cref="FaultCluster.Keyspace"/> have three rules:
/// <see cref="InEu"/>, <see cref="InUs"/> and <see cref="Everywhere"/>. The clients reach every node without delay.
/// </summary>
internal sealed class RegionRun : IAsyncDisposable
{
    /// <summary>At home in eu, with readers in us and ap.</summary>
    public const string InEu = "eu/";

    /// <summary>At home in us, with a reader in eu.</summary>
    public const string InUs = "us/";

    /// <summary>At home in us, and survives the loss of any region.</summary>
    public const string Everywhere = "world/";

    public const string Unreachable = "503 region_unreachable";

    public static readonly TimeSpan OneWay = TimeSpan.FromMilliseconds(40);

    public static readonly IReadOnlyList<string> Names = ["eu", "us", "ap"];

    private const int NodesPerRegion = 3;

    private const string Rules = $$$"""
        {"regions":{"home":"eu","readers":["us","ap"],"rules":[
          {"prefix":"{{{InUs}}}","home":"us","readers":["eu"]},
          {"prefix":"{{{Everywhere}}}","home":"us","survive":"region"}]}}
        """;

    private readonly NamespaceNetwork _network;

    private RegionRun(FaultRun run, NamespaceNetwork network) => (Run, _network) = (run, network);

    public FaultRun Run { get; }

    public FaultCluster Cluster => Run.Cluster;

    /// <summary>For requests that must not fail.</summary>
    public EventualCalls Calls { get; } = new(ClientPatience.Unhurried, Token);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static NamespaceNetwork NewNetwork()
    {
        var reason = NamespaceNetwork.WhyNot()
            ?? (File.Exists("/dev/net/tun") ? null : "delays between regions: no /dev/net/tun");
        Assert.SkipWhen(reason is not null, reason ?? "");
        return NamespaceNetwork.Create(Names.Count * NodesPerRegion, Names.Count, OneWay);
    }

    /// <summary>
    /// Starts the nodes, waits until everything is in its place, and starts clients that use all nodes.
    /// </summary>
    public static async Task<RegionRun> StartAsync(
        NamespaceNetwork network,
        WorkloadOptions clients,
        Action<ClusterNode>? prepare = null
    )
    {
        var cluster = await FaultCluster.StartEmptyAsync(Names.Count * NodesPerRegion, network, Prepare, Token);
        try
        {
            using var calls = new EventualCalls(ClientPatience.Unhurried, Token);
            await cluster.UntilAsync("the first keyspaces have their replicas", async () =>
                await IsSettledAsync(calls, cluster)
            );
            await cluster.UntilAsync("the keyspace is created", async () =>
                (
                    await calls.SendAsync(HttpMethod.Put, cluster.Nodes[0], $"keyspaces/{FaultCluster.Keyspace}", Rules)
                ).IsDone
            );
            return new RegionRun(await FaultRun.StartAsync(cluster, clients, Token), network);
        }
        catch
        {
            FaultRun.TellLogs(cluster);
            await cluster.DisposeAsync();
            throw;
        }

        void Prepare(ClusterNode node)
        {
            node.Region = Names[(node.Number - 1) / NodesPerRegion];
            prepare?.Invoke(node);
        }
    }

    public IReadOnlyList<ClusterNode> In(string region) => [.. Cluster.Nodes.Where(node => node.Region == region)];

    public IReadOnlyList<ClusterNode> Outside(string region) => [.. Cluster.Nodes.Where(node => node.Region != region)];

    public void CutOff(string region) =>
        _network.Wire!.CutOff(Names.Index().Single(known => known.Item == region).Index);

    public void Heal() => _network.Wire!.CutOff(null);

    /// <summary>Sends a request that must succeed.</summary>
    public async Task<EventualAnswer> DoAsync(HttpMethod method, ClusterNode node, string path, string? body = null)
    {
        var answer = await Calls.SendAsync(method, node, path, body);
        Assert.True(answer.IsDone, $"{node.Name}: {method} {path}: {answer}");
        return answer;
    }

    /// <summary>Creates a keyspace, and waits until all nodes know it: one that is cut off cannot look it up.</summary>
    public async Task CreateAsync(string keyspace, string configuration, string route = "kv")
    {
        await UntilAsync($"{keyspace} is created", async () =>
            (await Calls.SendAsync(HttpMethod.Put, Cluster.Nodes[0], $"keyspaces/{keyspace}", configuration)).IsDone
        );
        foreach (var node in Cluster.Nodes)
            await UntilAsync($"{node.Name} knows {keyspace}", async () =>
                (await Calls.SendAsync(HttpMethod.Get, node, $"{route}/{keyspace}/never")).Status
                == (int)HttpStatusCode.NotFound
            );
    }

    /// <summary>Waits until a node serves a key from a replica in its own region.</summary>
    public Task ReadsAtHomeAsync(ClusterNode node, string path) =>
        UntilAsync($"{node.Name} reads {path} in its region", async () =>
        {
            using var answer = await Cluster.Http.GetAsync(
                new Uri($"{node.Url}/v1/kv/{path}?consistency=eventual"),
                Token
            );
            return answer.IsSuccessStatusCode
                && answer
                    .Headers.GetValues("GrainDb-Served-By")
                    .Single()
                    .StartsWith($"region={node.Region},", StringComparison.Ordinal);
        });

    /// <summary>
    /// The node that leads a key of <see cref="FaultCluster.Keyspace"/>, as soon as one in the region does.
    /// </summary>
    public async Task<ClusterNode> LeaderAsync(string key, string region)
    {
        ClusterNode? leader = null;
        await UntilAsync($"{key} is led in {region}", async () =>
        {
            var found = await Calls.SendAsync(
                HttpMethod.Get,
                Cluster.Nodes[0],
                $"ring/locate?keyspace={FaultCluster.Keyspace}&key={key}"
            );
            leader =
                found.IsDone && found.Json.TryGetProperty("leader", out var name)
                    ? In(region).FirstOrDefault(node => node.Name == name.GetString())
                    : null;
            return leader is not null;
        });
        return leader!;
    }

    public Task UntilAsync(string what, Func<Task<bool>> happened) => Cluster.UntilAsync(what, happened);

    public async ValueTask DisposeAsync()
    {
        Calls.Dispose();
        await Run.DisposeAsync();
    }

    /// <summary>
    /// Whether all nodes have joined, every region can be lost, and no range has too few replicas or moves.
    /// </summary>
    private static async Task<bool> IsSettledAsync(EventualCalls calls, FaultCluster cluster) =>
        await AllAsync(calls, cluster, "regions", region =>
            region.GetProperty("canFailOver").GetBoolean()
            && region.GetProperty("nodes").GetArrayLength() == NodesPerRegion
        ) == Names.Count
        && await AllAsync(calls, cluster, "ranges", range =>
            range.GetProperty("replicas").EnumerateArray().Count(IsVoter) == FaultCluster.ReplicationFactor
        )
            is not null
        && await AllAsync(calls, cluster, "operations", operation =>
            operation.GetProperty("state").GetString() != "running"
        )
            is not null;

    private static bool IsVoter(JsonElement replica) =>
        !replica.TryGetProperty("role", out var role) || role.GetString() != "reader";

    /// <returns>The length of a list; null unless all its items are right.</returns>
    private static async Task<int?> AllAsync(
        EventualCalls calls,
        FaultCluster cluster,
        string list,
        Func<JsonElement, bool> isRight
    ) =>
        await calls.SendAsync(HttpMethod.Get, cluster.Nodes[0], list) is { IsDone: true } answer
        && answer.Json.GetProperty(list) is var items
        && items.EnumerateArray().All(isRight)
            ? items.GetArrayLength()
            : null;
}
