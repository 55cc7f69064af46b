using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Placement.Links;

/// <summary>Log messages of links between regions: event ids 2500–2519.</summary>
internal static partial class LinkLog
{
    [LoggerMessage(
        2500,
        LogLevel.Warning,
        "no node of region {Region} responds; requests that need it are refused. Check the link, and run `graindb "
            + "regions`. If the region is lost, see docs/operations/failover.md"
    )]
    public static partial void Unreachable(ILogger logger, string region);

    [LoggerMessage(2501, LogLevel.Information, "region {Region} responds")]
    public static partial void Reachable(ILogger logger, string region);

    [LoggerMessage(2502, LogLevel.Information, "no link to node {Node} in region {Region}: {Reason}")]
    public static partial void Ended(ILogger logger, string node, string region, string reason);
}
