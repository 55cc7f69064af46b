using Microsoft.Extensions.Logging;

namespace GrainDb.AspNetCore;

internal static partial class StepsLog
{
    [LoggerMessage(1, LogLevel.Error, "Saga {Saga}: the action {Action} has failed")]
    public static partial void Threw(ILogger logger, Exception exception, string saga, string action);

    [LoggerMessage(
        2,
        LogLevel.Error,
        "Definitions cannot name a mapped step yet, because it is not registered: {Reason}"
    )]
    public static partial void NotRegistered(ILogger logger, string reason);
}
