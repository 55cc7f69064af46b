using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace GrainDb.Server.Tests;

/// <summary>The warnings and errors of a silo.</summary>
public sealed class WrittenLog : ILoggerProvider, ILogger
{
    public ConcurrentQueue<(int Id, string Message)> Entries { get; } = new();

    public ILogger CreateLogger(string categoryName) => this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    )
    {
        if (IsEnabled(logLevel))
            Entries.Enqueue((eventId.Id, formatter(state, exception)));
    }

    public void Dispose() { }
}
