using System.Text.Json.Serialization;

namespace GrainDb.Interfaces.Ring;

/// <summary>The state of a node in the topology.</summary>
public enum NodeState : byte
{
    /// <summary>Known, not yet in the ring.</summary>
    Joining,

    /// <summary>In the ring.</summary>
    Active,

    /// <summary>Out of the ring: its ranges move to other nodes. It stays up.</summary>
    Draining,

    /// <summary>Removed from the ring for good.</summary>
    Removed,
}

/// <summary>One node of a ring.</summary>
/// <param name="Name">Stable name.</param>
/// <param name="Weight">Relative capacity, above zero.</param>
/// <param name="VirtualNodes">Positions on the ring.</param>
/// <param name="Share">Exact fraction of the hash space whose primary it is.</param>
/// <param name="State">Topology state.</param>
public sealed record RingNodeView(string Name, double Weight, int VirtualNodes, double Share, NodeState State)
{
    /// <summary>What the node really holds; null in a plan.</summary>
    public NodeHoldings? Holds { get; init; }
}

/// <summary>The replicas that a node holds.</summary>
/// <param name="Ranges">Their number.</param>
/// <param name="Keys">Keys of those ranges that are in memory.</param>
/// <param name="Bytes">Bytes, also of idle ranges.</param>
/// <param name="KeysShare">Its fraction of the keys that the nodes of its ring hold.</param>
/// <param name="BytesShare">Its fraction of their bytes.</param>
public sealed record NodeHoldings(int Ranges, long Keys, long Bytes, double KeysShare, double BytesShare);

/// <summary>One region's ring.</summary>
/// <param name="Name">Region.</param>
/// <param name="Version">Grows with every change.</param>
/// <param name="VirtualNodesPerUnit">Virtual nodes of weight 1.</param>
/// <param name="Nodes">By name.</param>
public sealed record RingRegionView(
    string Name,
    long Version,
    int VirtualNodesPerUnit,
    IReadOnlyList<RingNodeView> Nodes
);

/// <summary>All rings.</summary>
/// <param name="Regions">By name.</param>
public sealed record RingView(IReadOnlyList<RingRegionView> Regions);

/// <summary>The range and the nodes of a key.</summary>
/// <param name="Keyspace">The keyspace.</param>
/// <param name="Token">The key's position on the ring, 16 hex digits.</param>
/// <param name="Range">Its range.</param>
/// <param name="Replicas">The range's replicas in order.</param>
/// <param name="RingNodes">The first distinct nodes clockwise from the token.</param>
/// <param name="Leader">The node that leads; null when none does.</param>
public sealed record KeyLocationView(
    string Keyspace,
    string Token,
    long Range,
    IReadOnlyList<string> Replicas,
    IReadOnlyList<string> RingNodes,
    string? Leader
);

/// <summary>The part of a key sample that falls to one node.</summary>
/// <param name="Node">Stable name.</param>
/// <param name="Primaries">Sample keys whose primary it is.</param>
/// <param name="Replicas">Sample keys of which it has a copy.</param>
/// <param name="Expected">Expected number of primaries by its weight.</param>
/// <param name="Deviation">(primaries − expected) / expected.</param>
public sealed record NodeDistributionView(
    string Node,
    long Primaries,
    long Replicas,
    double Expected,
    double Deviation
);

/// <summary>Distribution of a key sample.</summary>
/// <param name="Keys">Size of the sample.</param>
/// <param name="ReplicationFactor">Distinct nodes per key.</param>
/// <param name="Nodes">By name.</param>
public sealed record RingDistributionView(int Keys, int ReplicationFactor, IReadOnlyList<NodeDistributionView> Nodes);

/// <summary>A node to add in a plan.</summary>
/// <param name="Name">Stable name, unused so far.</param>
/// <param name="Region">Region.</param>
/// <param name="Weight">Above zero.</param>
public sealed record PlannedNode(string Name, string Region, double Weight);

/// <summary>The changes of a plan, in any combination.</summary>
/// <param name="Add">Nodes to add.</param>
/// <param name="Remove">Names of nodes to remove.</param>
/// <param name="Weights">New weights by name.</param>
public sealed record RingPlanRequest(
    IReadOnlyList<PlannedNode> Add,
    IReadOnlyList<string> Remove,
    IReadOnlyDictionary<string, double> Weights
);

/// <summary>One replica that a plan moves.</summary>
/// <param name="Range">The range.</param>
/// <param name="From">The node that loses the replica; null when the range only gains one.</param>
/// <param name="To">The node that gets the replica; null when the range only loses one.</param>
/// <param name="Keys">Keys of the range; null when it is not in memory.</param>
/// <param name="Bytes">Bytes that a new replica needs; null when no node of the range answers.</param>
public sealed record PlannedMove(long Range, string? From, string? To, long? Keys, long? Bytes);

/// <summary>All replicas that a plan moves from one node to another.</summary>
/// <param name="From">The node that loses them; null when the ranges only gain a replica.</param>
/// <param name="To">The node that gets them; null when the ranges only lose a replica.</param>
/// <param name="Ranges">Their number.</param>
/// <param name="Keys">Keys, as far as they are known.</param>
/// <param name="Bytes">Bytes, as far as they are known.</param>
public sealed record PlannedPair(string? From, string? To, int Ranges, long Keys, long Bytes);

/// <summary>A strong range to which a plan gives another preferred leader.</summary>
/// <param name="Range">The range.</param>
/// <param name="Keyspace">Its keyspace.</param>
/// <param name="From">The node that should lead it now.</param>
/// <param name="To">The node that should lead it afterwards.</param>
public sealed record PlannedLeader(long Range, string Keyspace, string From, string To);

/// <summary>The part of the hash space whose primary changes from one node to another.</summary>
/// <param name="From">Old primary.</param>
/// <param name="To">New primary.</param>
/// <param name="Fraction">Fraction of the whole hash space.</param>
public sealed record RingFlow(string From, string To, double Fraction);

/// <summary>What a plan moves, as fractions of the hash space.</summary>
/// <param name="Primaries">Fraction whose primary changes.</param>
/// <param name="ReplicaSets">Fraction whose set of replicas changes.</param>
/// <param name="Flows">Per pair of nodes, largest first.</param>
public sealed record RingPlanFractions(double Primaries, double ReplicaSets, IReadOnlyList<RingFlow> Flows);

/// <summary>What a change of the ring would move.</summary>
/// <param name="Id">Id of the plan.</param>
/// <param name="BasedOn">Version of the ring from which it was computed.</param>
/// <param name="Moves">Replicas of existing ranges that would move.</param>
/// <param name="Fractions">What would move, as fractions of the hash space.</param>
/// <param name="Before">The current rings.</param>
/// <param name="After">The rings after the change.</param>
public sealed record RingPlanView(
    string Id,
    long BasedOn,
    IReadOnlyList<PlannedMove> Moves,
    RingPlanFractions Fractions,
    RingView Before,
    RingView After
)
{
    /// <summary>The moves added up for each pair of nodes, most bytes first.</summary>
    public IReadOnlyList<PlannedPair> Pairs { get; init; } = [];

    /// <summary>The ranges that get another leader, whether or not their replicas move.</summary>
    public IReadOnlyList<PlannedLeader> Leaders { get; init; } = [];

    /// <summary>About how long the moves take, if clients do not slow them down.</summary>
    public double ForecastSeconds { get; init; }

    /// <summary>Why its commit would be refused with <c>would_lose_replicas</c>; otherwise null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Refusal { get; init; }
}
