using System.Diagnostics.Tracing;
using System.Globalization;

namespace GrainDb.Silo.Telemetry;

/// <summary>
/// Logs why metrics and traces do not reach the collector. The SDK reports this only to its event source.
/// </summary>
internal sealed partial class ExportFailures : EventListener
{
    /// <summary>Pause between two messages.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMinutes(5);

    private const string Exporter = "OpenTelemetry-Exporter-OpenTelemetryProtocol";

    private readonly Lock _gate = new();
    private readonly TimeProvider _time;
    private readonly ILogger? _logger; // null while the constructor of the base class runs, which already sends events
    private long? _loggedAt;

    public ExportFailures(TimeProvider time, ILogger<ExportFailures> logger)
    {
        _time = time;
        _logger = logger;
    }

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == Exporter)
            EnableEvents(eventSource, EventLevel.Warning);
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        if (_logger is null || eventData.EventSource.Name != Exporter)
            return;
        lock (_gate)
        {
            if (_loggedAt is { } last && _time.GetElapsedTime(last) < Pause)
                return;
            _loggedAt = _time.GetTimestamp();
        }

        var reason = string.Format(
            CultureInfo.InvariantCulture,
            eventData.Message ?? eventData.EventName ?? "",
            [.. eventData.Payload ?? []]
        );
        NotExported(_logger, reason.Split('\n')[0].Trim()); // the rest is a stack trace
    }

    [LoggerMessage(9010, LogLevel.Warning, "Cannot export metrics or traces to the collector: {Reason}")]
    private static partial void NotExported(ILogger logger, string reason);
}
