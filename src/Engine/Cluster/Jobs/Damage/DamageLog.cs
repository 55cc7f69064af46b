using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Damage;

/// <summary>Log messages of mending runs: event ids 1160–1169.</summary>
internal static partial class DamageLog
{
    [LoggerMessage(1160, LogLevel.Information, "range {Range}: the runs on this node are sound again")]
    public static partial void Mended(ILogger logger, RangeId range);

    [LoggerMessage(
        1161,
        LogLevel.Error,
        "range {Range} is still damaged on this node: {Reason}. If that lasts, see: graindb give-up"
    )]
    public static partial void Waits(ILogger logger, RangeId range, string reason);

    [LoggerMessage(
        1162,
        LogLevel.Warning,
        "range {Range}: fixing its runs failed, and is tried again: {Reason} (if this repeats, remove that cause)"
    )]
    public static partial void NotMended(ILogger logger, RangeId range, string reason);

    [LoggerMessage(1163, LogLevel.Warning, "range {Range}: an operator has given up {Keys}. Check the disk")]
    public static partial void GivenUp(ILogger logger, RangeId range, string keys);
}
