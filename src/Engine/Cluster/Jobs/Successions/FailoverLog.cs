using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Successions;

/// <summary>Log messages of forced failovers: event ids 2560–2579.</summary>
internal static partial class FailoverLog
{
    [LoggerMessage(
        2560,
        LogLevel.Warning,
        "failover {Failover}: {Ranges} ranges of region {Region} go on in {To}; their writes after {UpTo} are "
            + "lost. See docs/operations/failover.md#3-read-what-was-lost"
    )]
    public static partial void Switched(
        ILogger logger,
        string failover,
        int ranges,
        string region,
        string to,
        Timestamp upTo
    );

    [LoggerMessage(2561, LogLevel.Information, "range {Successor}: begun from a replica of range {Range} at {UpTo}")]
    public static partial void Filled(ILogger logger, RangeId successor, RangeId range, Timestamp upTo);

    [LoggerMessage(
        2562,
        LogLevel.Warning,
        "range {Range} was failed over; its lost writes ({Writes}) are listed under "
            + "/v1/conflicts?keyspace={Keyspace} (see docs/operations/failover.md#3-read-what-was-lost)"
    )]
    public static partial void Listed(ILogger logger, RangeId range, long writes, string keyspace);

    [LoggerMessage(
        2564,
        LogLevel.Warning,
        "{Operation}: {Ranges} ranges are recovered; {Empty} of them begin empty. Restore the keyspaces of empty "
            + "ranges from a backup"
    )]
    public static partial void Recovered(ILogger logger, string operation, int ranges, int empty);

    [LoggerMessage(
        2563,
        LogLevel.Warning,
        "failover {Failover}: this node could not do its part, and tries again: {Reason} (see whether the new "
            + "home is up; the files of a damaged old replica stay until you delete its keyspace)"
    )]
    public static partial void StepFailed(ILogger logger, string failover, string reason);

    [LoggerMessage(
        2565,
        LogLevel.Warning,
        "range {Range} was recovered; its replica here is damaged, so its files stay and its writes are not "
            + "listed. Check the disk"
    )]
    public static partial void NotListed(ILogger logger, RangeId range);
}
