using Microsoft.Extensions.Logging;

namespace GrainDb.Api.Errors;

/// <summary>Log events 4000 to 4019. They never contain keys or values.</summary>
internal static partial class ErrorLog
{
    [LoggerMessage(4000, LogLevel.Error, "{Method} at {Route} failed unexpectedly (traceId {TraceId}). Report it")]
    public static partial void Unhandled(
        ILogger logger,
        Exception exception,
        string method,
        string route,
        string traceId
    );

    [LoggerMessage(4001, LogLevel.Debug, "The client of {Method} disconnected before the response")]
    public static partial void RequestAborted(ILogger logger, string method);

    [LoggerMessage(4002, LogLevel.Debug, "Kestrel refused a request: {Reason}")]
    public static partial void Refused(ILogger logger, string reason);

    [LoggerMessage(4003, LogLevel.Warning, "A request has the unknown header {Name}, which this node ignores")]
    public static partial void UnknownHeader(ILogger logger, string name);
}
