using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs;

/// <summary>Log messages of supervisors and changes of voters. They share the ids 1300–1399 with replicas.</summary>
internal static partial class SupervisionLog
{
    [LoggerMessage(
        1305,
        LogLevel.Information,
        "range {Range}: leader is silent; starting an election",
        EventName = "Standing"
    )]
    public static partial void StartingElection(ILogger logger, RangeId range);

    [LoggerMessage(
        1306,
        LogLevel.Warning,
        "range {Range}: replica {Old} is lost; replacing it by {New}. You need do nothing"
    )]
    public static partial void Replacing(ILogger logger, RangeId range, string old, string @new);

    [LoggerMessage(
        1307,
        LogLevel.Warning,
        "range {Range}: replica {Old} is not replaced yet: {Reason} (if this repeats, start the nodes that are down)"
    )]
    public static partial void NotReplaced(ILogger logger, RangeId range, string old, string reason);

    [LoggerMessage(1308, LogLevel.Information, "range {Range}: handing leadership to node {Node}")]
    public static partial void HandingOver(ILogger logger, RangeId range, string node);

    [LoggerMessage(
        1310,
        LogLevel.Warning,
        "range {Range}: this leader has no quorum; leaving the range to another node. Check the network between "
            + "the nodes"
    )]
    public static partial void GivingUp(ILogger logger, RangeId range);

    [LoggerMessage(
        1311,
        LogLevel.Warning,
        "range {Range}: its row in the catalog is outdated: {Reason} (if this repeats, start the nodes that are down)"
    )]
    public static partial void NotRecorded(ILogger logger, RangeId range, string reason);

    [LoggerMessage(1315, LogLevel.Information, "range {Range}: moving from {Old} to {New}")]
    public static partial void Moving(ILogger logger, RangeId range, string old, string @new);

    [LoggerMessage(
        1316,
        LogLevel.Warning,
        "range {Range} does not move to {New} yet: {Reason} (if this repeats, start the nodes that are down)"
    )]
    public static partial void NotMoved(ILogger logger, RangeId range, string @new, string reason);

    [LoggerMessage(
        1318,
        LogLevel.Warning,
        "range {Range}: the change of its voters {Voters} is not finished yet: {Reason} (if this repeats, start "
            + "the nodes that are down)"
    )]
    public static partial void NotFinished(ILogger logger, RangeId range, string voters, string reason);
}
