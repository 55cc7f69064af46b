using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs;

/// <summary>Log messages of background loops, with event ids 1090–1099.</summary>
internal static partial class BackgroundLoopLog
{
    [LoggerMessage(1090, LogLevel.Error, "a round of {Loop} failed; the next round continues. Report it if it repeats")]
    public static partial void Failed(ILogger logger, Exception exception, string loop);

    [LoggerMessage(1091, LogLevel.Error, "{Loop} ran out of memory and begins again; give the node more memory")]
    public static partial void OutOfMemory(ILogger logger, string loop);

    [LoggerMessage(
        1092,
        LogLevel.Error,
        "{Loop} got no thread or memory and begins again, probably because {Reason} (see "
            + "docs/operations/disks.md#open-files)"
    )]
    public static partial void OutOfDescriptors(ILogger logger, string loop, string reason);
}
