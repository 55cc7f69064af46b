using GrainDb.Interfaces.Ranges;

namespace GrainDb.Interfaces.Nodes;

/// <summary>What a node has done since it was last asked, as far as that decides where leaders should be.</summary>
/// <param name="Machine">Equal for the nodes of a region that share their processors.</param>
/// <param name="Processors">The processors that its process may use.</param>
/// <param name="Cores">How many of them the process has used, on average.</param>
/// <param name="Pairs">The pairs of ranges whose joint commits it has coordinated.</param>
/// <param name="Leaders">The busiest ranges that it leads.</param>
[GenerateSerializer, Immutable, Alias("graindb.commit-load")]
public sealed record CommitLoad(
    [property: Id(0)] string Machine,
    [property: Id(1)] int Processors,
    [property: Id(2)] double Cores,
    [property: Id(3)] PairRate[] Pairs,
    [property: Id(4)] LeaderShare[] Leaders
);

/// <summary>How often two ranges commit together.</summary>
/// <param name="Low">The range with the lower id.</param>
/// <param name="High">The other range.</param>
/// <param name="PerSecond">Their joint commits.</param>
[GenerateSerializer, Immutable, Alias("graindb.pair-rate")]
public sealed record PairRate(
    [property: Id(0)] RangeId Low,
    [property: Id(1)] RangeId High,
    [property: Id(2)] double PerSecond
);

/// <summary>How much of a node's work is for one range that it leads.</summary>
/// <param name="Range">The range.</param>
/// <param name="Share">Its part of the requests to the node's leaders, from 0 to 1.</param>
[GenerateSerializer, Immutable, Alias("graindb.leader-share")]
public sealed record LeaderShare([property: Id(0)] RangeId Range, [property: Id(1)] double Share);
