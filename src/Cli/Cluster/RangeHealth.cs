using System.Text.Json;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Cluster;

/// <summary>What the states of its replicas mean for a range.</summary>
/// <param name="nodes">The nodes of the cluster.</param>
/// <param name="list">The answer of <c>GET /v1/ranges</c>.</param>
internal sealed class RangeHealth(List<JsonElement> nodes, JsonElement list)
{
    public const string Healthy = "healthy";
    public const string Degraded = "degraded";

    /// <summary>No majority can take a write. An eventual range may still serve the level <c>one</c>.</summary>
    public const string Unavailable = "unavailable";

    public const int UsualReplicas = 3;

    /// <summary>The nodes of regions that could hold the usual number of replicas.</summary>
    private readonly HashSet<string> _withEnoughNodes =
    [
        .. nodes
            .GroupBy(node => node.Text("region"), StringComparer.Ordinal)
            .Where(region => region.Count(node => node.Text("state") == "active") >= UsualReplicas)
            .SelectMany(region => region, (_, node) => node.Text("name")),
    ];

    private readonly HashSet<string?> _askedForFew =
    [
        .. list.Items("keyspacesWithFewReplicas").Select(keyspace => keyspace.GetString()),
    ];

    /// <summary>Only a server that tells the versions of nodes also tells which ranges lack replicas.</summary>
    private readonly bool _serverJudges = nodes.Exists(node => node.Text("version").Length > 0);

    public static bool Works(JsonElement replica) => replica.Text("state") is "idle" or "member";

    /// <summary>Whether a range still has the one replica with which its database began.</summary>
    public bool LacksReplicas(JsonElement range) =>
        _serverJudges ? range.Flag("lacksReplicas") : SeemsToLackReplicas(range);

    /// <summary>The regions that should have a reader of a range, and have no complete one.</summary>
    public static List<JsonElement> LacksReadersIn(JsonElement range) => range.Items("lacksReadersIn");

    public string Of(JsonElement range)
    {
        var replicas = range.Items("replicas");
        var working = replicas.Where(Works).Select(NodeOf).ToHashSet();
        // A replica that a move is still filling does not vote. While the voters change, the old and the new ones each
        // need a majority.
        var configuration = range.Member("configuration");
        var voters = configuration.Items("voters") is { Count: > 0 } known ? known : Voters(range);
        if (!HasMajority(voters) || (configuration.Flag("joint") && !HasMajority(configuration.Items("outgoing"))))
            return Unavailable;
        return replicas.TrueForAll(Works) && !LacksReplicas(range) && LacksReadersIn(range) is [] ? Healthy : Degraded;

        bool HasMajority(List<JsonElement> members) =>
            members.Select(NodeOf).Count(working.Contains) > members.Count / 2;
    }

    private bool SeemsToLackReplicas(JsonElement range) =>
        Voters(range) is [var first, ..] and { Count: < UsualReplicas }
        && _withEnoughNodes.Contains(NodeOf(first))
        && !_askedForFew.Contains(range.Text("keyspace"));

    private static List<JsonElement> Voters(JsonElement range) =>
        range.Items("replicas").FindAll(replica => replica.Text("role") != "reader");

    private static string NodeOf(JsonElement member) => member.Text("node");
}
