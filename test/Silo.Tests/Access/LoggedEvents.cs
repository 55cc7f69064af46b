using Microsoft.Extensions.Logging;

namespace GrainDb.Silo.Tests.Access;

/// <summary>A log that keeps the ids of its entries.</summary>
internal sealed class LoggedEvents : ILogger
{
    public List<int> Ids { get; } = [];

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    ) => Ids.Add(eventId.Id);
}
