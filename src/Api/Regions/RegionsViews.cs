using System.ComponentModel;
using System.Text.Json.Serialization;
using GrainDb.Interfaces.Regions;

namespace GrainDb.Api.Regions;

/// <summary>The regions of the database.</summary>
internal sealed record RegionList(IReadOnlyList<RegionStatusView> Regions);

/// <summary>One region, as the node that answers sees it.</summary>
internal sealed record RegionStatusView
{
    public required string Name { get; init; }

    public required IReadOnlyList<RegionNode> Nodes { get; init; }

    [Description("Whether any of its nodes is up.")]
    public required bool Reachable { get; init; }

    [Description("Whether it has only witnesses, which vote for the catalog and hold nothing else.")]
    public required bool IsWitness { get; init; }

    [Description("Whether the node that responds is in it.")]
    public required bool IsOwn { get; init; }

    [Description("Whether a failover would be possible if this region were lost.")]
    public required bool CanFailOver { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    [Description("Why no failover would be possible.")]
    public string? WhyNot { get; init; }

    [Description("The readers in this region, by the home of their ranges.")]
    public required IReadOnlyList<ReaderLagView> Readers { get; init; }

    internal static RegionStatusView Of(RegionStatus region) =>
        new()
        {
            Name = region.Name,
            Nodes = region.Nodes,
            Reachable = region.IsReachable,
            IsWitness = region.IsWitness,
            IsOwn = region.IsOwn,
            CanFailOver = region.WhyNoFailover is null,
            WhyNot = region.WhyNoFailover,
            Readers = [.. region.Readers.Select(ReaderLagView.Of)],
        };
}

/// <summary>How far the readers of one region are behind one home.</summary>
internal sealed record ReaderLagView
{
    [Description("The home.")]
    public required string From { get; init; }

    [Description("Number of ranges with a reader.")]
    public required int Ranges { get; init; }

    [Description("Age of upTo; null without it.")]
    public required long? LagMs { get; init; }

    [Description("Committed records that the readers have not applied; null if a leader or a reader does not respond.")]
    public required long? LagRecords { get; init; }

    [Description(
        "The newest snapshot that all these readers can serve; null if one of them has none, or does not respond."
    )]
    public required string? UpTo { get; init; }

    internal static ReaderLagView Of(ReaderLag lag) =>
        new()
        {
            From = lag.From,
            Ranges = lag.Ranges,
            LagMs = (long?)lag.Age?.TotalMilliseconds,
            LagRecords = lag.Records,
            UpTo = lag.UpTo.IsZero ? null : lag.UpTo.ToString(),
        };
}
