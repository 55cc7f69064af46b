using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Keeps an eighth of the HTTP connections free, by closing those that have been idle longest. At its limit Kestrel
/// refuses every new connection, also that of a probe. So an application that leaks connections would get a healthy
/// node restarted, and then do the same to the next node.
/// </summary>
internal sealed partial class IdleConnections : IDisposable
{
    /// <summary>
    /// A connection whose last answer is younger is in use. Closing it would often break a request that is on its way.
    /// </summary>
    public static readonly TimeSpan LeastIdleTime = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();

    /// <summary>The open connections, without those that were asked to close.</summary>
    private readonly HashSet<OpenConnection> _open = [];
    private readonly int _limit;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;

    /// <summary>Runs only while too many are open. At the limit, no new connection gets here to make room.</summary>
    private readonly ITimer _retry;
    private bool _isRetrying;

    /// <param name="limit">The number of connections at which Kestrel refuses further ones.</param>
    /// <param name="time">Measures how long a connection has been idle.</param>
    /// <param name="logger">Gets a warning when connections are closed.</param>
    public IdleConnections(int limit, TimeProvider time, ILogger<IdleConnections> logger)
    {
        (_limit, _time, _logger) = (limit, time, logger);
        _retry = time.CreateTimer(_ => Retry(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>
    /// Add this after TLS. A slow handshake must not count as idle time, and Kestrel limits its duration anyway.
    /// </summary>
    public void Watch(IConnectionBuilder listen) => listen.Use(next => context => ServeAsync(context, next));

    public void Dispose() => _retry.Dispose();

    private async Task ServeAsync(ConnectionContext context, ConnectionDelegate next)
    {
        var lifetime = context.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>();
        var connection = new OpenConnection(lifetime, _time);
        context.Features.Set(connection);
        lock (_lock)
            _open.Add(connection);
        try
        {
            MakeRoom();
            await next(context);
        }
        finally
        {
            lock (_lock)
                _open.Remove(connection);
        }
    }

    private void Retry()
    {
        lock (_lock)
            _isRetrying = false;
        MakeRoom();
    }

    private void MakeRoom()
    {
        List<OpenConnection> closing;
        int open;
        lock (_lock)
        {
            open = _open.Count;
            var surplus = open - (_limit - (_limit / 8));
            if (surplus <= 0)
                return;
            var now = _time.GetTimestamp();
            closing =
            [
                .. _open
                    .Select(connection => (Connection: connection, Idle: connection.IdleTimeAt(now)))
                    .Where(each => each.Idle >= LeastIdleTime)
                    .OrderByDescending(each => each.Idle)
                    .Take(surplus)
                    .Select(each => each.Connection),
            ];
            _open.ExceptWith(closing);
            if (closing.Count < surplus && !_isRetrying)
                _isRetrying = _retry.Change(LeastIdleTime, Timeout.InfiniteTimeSpan);
        }

        // Outside the lock, because a connection can end on this thread.
        closing.ForEach(connection => connection.Close());
        if (closing.Count > 0)
            Closed(_logger, open, _limit, closing.Count);
    }

    [LoggerMessage(
        9011,
        LogLevel.Warning,
        "{Open} of at most {Limit} HTTP connections are open, so the node closes {Count} that have been idle longest. "
            + "Look for an application that leaks connections, for example by making a new client for each call"
    )]
    private static partial void Closed(ILogger logger, int open, int limit, int count);
}
