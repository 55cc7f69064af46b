using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Sagas;

/// <summary>Log messages of sagas, with event ids 1600–1699. Inputs and outputs are never logged.</summary>
internal static partial class SagasLog
{
    [LoggerMessage(1600, LogLevel.Debug, "saga {Saga}: appended {Rows} rows; status {Status}")]
    public static partial void Appended(ILogger logger, string saga, int rows, string status);

    [LoggerMessage(
        1601,
        LogLevel.Warning,
        "saga {Saga} is stuck in step {Step}: {Reason} (repair its service, and see "
            + "docs/operations/troubleshooting.md#sagas)"
    )]
    public static partial void Stuck(ILogger logger, string saga, string step, string? reason);

    [LoggerMessage(
        1602,
        LogLevel.Information,
        "saga {Saga}: the outcome of an append was {Outcome}, reading the log again: {Reason}"
    )]
    public static partial void ReadAgain(ILogger logger, string saga, string outcome, string? reason);

    [LoggerMessage(
        1603,
        LogLevel.Error,
        "saga {Saga}: its log is unusable, and the saga does not continue. If a newer release has run here, run "
            + "it again"
    )]
    public static partial void Unusable(ILogger logger, Exception exception, string saga);

    [LoggerMessage(
        1604,
        LogLevel.Error,
        "saga {Saga}: service {Service} threw an exception in {Action}; treating the outcome as unknown. The "
            + "step is tried again. Repair the service, or report it if the service is built in"
    )]
    public static partial void ServiceThrew(
        ILogger logger,
        Exception exception,
        string saga,
        string service,
        string action
    );

    [LoggerMessage(
        1605,
        LogLevel.Error,
        "range {Range}: the supervision of live sagas failed. The next round tries again. Report it if it repeats"
    )]
    public static partial void NotSupervised(ILogger logger, Exception exception, RangeId range);

    [LoggerMessage(
        1606,
        LogLevel.Error,
        "could not store the built-in saga definition {Name} version {Version}: {Reason} (run the same release "
            + "on all nodes; if you stored that version yourself, orders keep the earlier one)"
    )]
    public static partial void NotStored(ILogger logger, string name, int version, string reason);

    [LoggerMessage(
        1620,
        LogLevel.Warning,
        "saga definition {Name} version {Version} has a path that gives no value; store a new version: {Problem}"
    )]
    public static partial void UnsupportedPath(ILogger logger, string name, int version, string problem);

    [LoggerMessage(
        1640,
        LogLevel.Warning,
        "saga definition {Name} version {Version}, step {Step}: {Path} found nothing in saga {Saga}, and was sent as "
            + "null. Store a new version that corrects the path, or ends it with ? if the value may be absent"
    )]
    public static partial void MissingPath(
        ILogger logger,
        string name,
        int version,
        string step,
        string path,
        string saga
    );

    [LoggerMessage(
        1607,
        LogLevel.Error,
        "range {Range}: a row of the saga index is unreadable. If a newer release has run here, run it again"
    )]
    public static partial void UnreadableIndex(ILogger logger, Exception exception, RangeId range);

    [LoggerMessage(1608, LogLevel.Debug, "could not wake saga {Saga}: {Reason}")]
    public static partial void NotWoken(ILogger logger, string saga, string reason);

    [LoggerMessage(
        1609,
        LogLevel.Error,
        "saga {Saga}: its activation failed and will be replaced. Report it: this is a bug"
    )]
    public static partial void DriveFailed(ILogger logger, Exception exception, string saga);

    [LoggerMessage(1610, LogLevel.Debug, "could not wait for saga {Saga}: {Reason}")]
    public static partial void NotWaited(ILogger logger, string saga, string reason);

    [LoggerMessage(
        1611,
        LogLevel.Error,
        "range {Range}: could not delete sagas whose retention has ended: {Reason} (if this repeats, remove that cause)"
    )]
    public static partial void NotSwept(ILogger logger, RangeId range, string reason);

    [LoggerMessage(
        1612,
        LogLevel.Warning,
        "could not delete saga {Saga} and others whose retention has ended; trying again later: {Reason} (if "
            + "this repeats, remove that cause)"
    )]
    public static partial void NotForgotten(ILogger logger, string saga, string reason);
}
