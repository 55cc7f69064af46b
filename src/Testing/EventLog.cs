using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace GrainDb.Testing;

/// <summary>
/// What one node said in its log about its own work, for messages that say why it did not do what was waited for.
/// </summary>
internal sealed class EventLog : ILoggerProvider
{
    private readonly ConcurrentQueue<(int Id, string Message)> _events = new();

    public IEnumerable<(int Id, string Message)> Events => _events;

    public ILogger CreateLogger(string categoryName) =>
        new Logger(this, categoryName.StartsWith("GrainDb.", StringComparison.Ordinal));

    public void Dispose() { }

    /// <summary>The last of it, a line each.</summary>
    public string Last(int lines) =>
        string.Join(Environment.NewLine, _events.TakeLast(lines).Select(entry => $"{entry.Id} {entry.Message}"));

    private sealed class Logger(EventLog log, bool isOurs) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => isOurs && logLevel >= LogLevel.Information;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (IsEnabled(logLevel))
                log._events.Enqueue(
                    (eventId.Id, formatter(state, exception) + (exception is null ? "" : $" ({exception.Message})"))
                );
        }
    }
}
