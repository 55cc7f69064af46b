using System.Collections.Concurrent;
using GrainDb.Engine;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Limits repeated log entries, so that a permanent failure does not fill the disk. It writes the first entries of an
/// event, then one every ten seconds: the newest one, with the number of entries that it left out.
/// </summary>
[ProviderAlias("Console")] // so that settings under Logging:Console apply
internal sealed class PacedLogging(ILoggerProvider inner, TimeProvider time) : ILoggerProvider, ISupportExternalScope
{
    /// <summary>
    /// Entries of one event that are written before the limit applies. A start writes one for each range.
    /// </summary>
    public const int Burst = 50;

    /// <summary>Pause between entries of an event that repeats.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<(string Category, int Event), Allowance> _allowances = new();

    public LogSwitch Switch { get; init; } = new();

    /// <summary>The ids of events that are not written at the level Information.</summary>
    public int[] Hidden { get; init; } = [];

    public ILogger CreateLogger(string categoryName) =>
        new Logger(inner.CreateLogger(categoryName), Switch, Hidden, id =>
            _allowances.GetOrAdd((categoryName, id), _ => new Allowance(time))
        );

    public void SetScopeProvider(IExternalScopeProvider scopeProvider) =>
        (inner as ISupportExternalScope)?.SetScopeProvider(scopeProvider);

    /// <summary>Writes the waiting entries, because the last ones before a process ends matter most.</summary>
    public void Dispose()
    {
        foreach (var allowance in _allowances.Values)
            allowance.Dispose();
        inner.Dispose();
    }

    private sealed class Logger(ILogger inner, LogSwitch logSwitch, int[] hidden, Func<int, Allowance> allowanceOf)
        : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => logSwitch.Admits(logLevel) && inner.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (!IsEnabled(logLevel) || (logLevel == LogLevel.Information && hidden.Contains(eventId.Id)))
                return;
            var allowance = allowanceOf(eventId.Id);
            if (allowance.TryTake())
            {
                inner.Log(logLevel, eventId, state, exception, formatter);
                return;
            }

            var text = formatter(state, exception); // format now, because the state may belong to a reused object
            allowance.Keep(leftOut =>
                inner.Log(
                    logLevel,
                    eventId,
                    leftOut == 0 ? text : $"{text} ({leftOut} more like it were left out)",
                    exception,
                    static (line, _) => line
                )
            );
        }
    }

    /// <summary>The limit of one event, and its newest entry that waits.</summary>
    private sealed class Allowance : IDisposable
    {
        private readonly Lock _gate = new();
        private readonly TimeProvider _time;
        private readonly ITimer _timer;
        private double _left = Burst;
        private long _updated;
        private Action<int>? _newest;
        private int _leftOut;

        public Allowance(TimeProvider time)
        {
            _time = time;
            _updated = time.GetTimestamp();
            _timer = time.CreateTimer(
                static allowance => ((Allowance)allowance!).WriteNewest(),
                this,
                Timeout.InfiniteTimeSpan,
                Timeout.InfiniteTimeSpan
            );
        }

        /// <summary>
        /// Whether an entry can be written now. If another one waits, it cannot, so that the order stays.
        /// </summary>
        public bool TryTake()
        {
            lock (_gate)
            {
                Refill();
                if (_newest is not null || _left < 1)
                    return false;
                _left--;
                return true;
            }
        }

        /// <summary>Lets an entry wait; it replaces the one that waits already.</summary>
        /// <param name="write">Writes the entry. The argument is the number of entries that were left out.</param>
        public void Keep(Action<int> write)
        {
            lock (_gate)
            {
                if (_newest is null)
                    _timer.Change(Pause, Timeout.InfiniteTimeSpan);
                else
                    _leftOut++;
                _newest = write;
            }
        }

        public void Dispose()
        {
            _timer.Dispose();
            WriteNewest();
        }

        private void WriteNewest()
        {
            Action<int>? newest;
            int leftOut;
            lock (_gate)
            {
                Refill();
                _left = Math.Max(0, _left - 1);
                (newest, leftOut) = (_newest, _leftOut);
                (_newest, _leftOut) = (null, 0);
            }

            try
            {
                newest?.Invoke(leftOut);
            }
            catch (OutOfMemoryException)
            {
                // On the timer's thread that would end the process. Only this entry is lost.
                OutOfMemory.CountSwallowed();
            }
        }

        private void Refill()
        {
            var now = _time.GetTimestamp();
            _left = Math.Min(Burst, _left + (_time.GetElapsedTime(_updated, now) / Pause));
            _updated = now;
        }
    }
}
