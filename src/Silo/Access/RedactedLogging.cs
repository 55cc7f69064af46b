using GrainDb.Api.Access;

namespace GrainDb.Silo.Access;

/// <summary>
/// Keeps API keys and join tokens out of the log. GrainDb logs none, but at low levels ASP.NET logs URLs and malformed
/// headers as clients sent them.
/// </summary>
internal sealed class RedactedLogging(ILoggerProvider inner) : ILoggerProvider, ISupportExternalScope
{
    public ILogger CreateLogger(string categoryName) => new Logger(inner.CreateLogger(categoryName));

    public void SetScopeProvider(IExternalScopeProvider scopeProvider) =>
        (inner as ISupportExternalScope)?.SetScopeProvider(scopeProvider);

    public void Dispose() => inner.Dispose();

    private sealed class Logger(ILogger inner) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            var text = exception is null ? formatter(state, exception) : $"{formatter(state, exception)} {exception}";
            if (Secrets.Redact(text) is var redacted && redacted == text)
                inner.Log(logLevel, eventId, state, exception, formatter);
            else
                inner.Log(logLevel, eventId, redacted, exception: null, static (line, _) => line);
        }
    }
}
