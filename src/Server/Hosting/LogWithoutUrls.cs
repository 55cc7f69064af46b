using Microsoft.Extensions.Logging;

namespace GrainDb.Server.Hosting;

/// <summary>
/// The application's log, as the node's HTTP port writes to it. ASP.NET has the URL of each request in its scopes and
/// in its entries below <c>Warning</c>, and a URL has keys and the secret ids of leases. A filter in the application's
/// log would also hide the requests of the application's own routes, which have the same categories.
/// </summary>
internal sealed class LogWithoutUrls(ILoggerFactory application) : ILoggerFactory
{
    public ILogger CreateLogger(string categoryName) =>
        categoryName.StartsWith("Microsoft.AspNetCore.", StringComparison.Ordinal)
            ? new OnlyWarnings(application.CreateLogger(categoryName))
            : application.CreateLogger(categoryName);

    public void AddProvider(ILoggerProvider provider) => application.AddProvider(provider);

    public void Dispose() { } // the application owns its log

    private sealed class OnlyWarnings(ILogger inner) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning && inner.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (IsEnabled(logLevel))
                inner.Log(logLevel, eventId, state, exception, formatter);
        }
    }
}
