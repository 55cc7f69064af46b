using System.Net;
using GrainDb.Api.Telemetry;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Tracks the listening sockets and open connections of HTTP, so that a node can stop without breaking a request. When
/// Kestrel stops, it closes every connection without a running request, even if a request has arrived that it has not
/// read yet. So before that, the node stops listening and waits until all open connections have ended; every request
/// closes its connection then, by a header of its answer or by GOAWAY.
/// </summary>
internal sealed class HttpConnections(TimeProvider time) : IDisposable
{
    /// <summary>
    /// Longest wait for connections to end. Those that remain have long requests, for which Kestrel waits.
    /// </summary>
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// Rounds without a change after which the remaining connections count as idle. Rounds are counted instead of time,
    /// because a process that gets no processor time does not see new requests either.
    /// </summary>
    private const int QuietRounds = 25;

    private readonly Lock _lock = new();
    private readonly List<ListenSocket> _listening = [];
    private readonly CancellationTokenSource _closed = new();

    /// <summary>The open connections, and the listeners that can still hand one to Kestrel.</summary>
    private int _open;
    private int _begun;

    /// <summary>
    /// Cancelled when the node no longer accepts connections. Then streams and long polls must end. If they ended
    /// earlier, their clients would reconnect to this node.
    /// </summary>
    public CancellationToken Closed => _closed.Token;

    internal ConnectionPace Pace { get; } = new(Environment.ProcessorCount, HttpHosting.ConnectionLimit / 2, time);

    public void Configure(SocketTransportOptions transport)
    {
        SocketThreads.Configure(transport);
        transport.CreateBoundListenSocket = endPoint =>
        {
            var listening = ListenSocket.Bind(endPoint, out var socket);
            lock (_lock)
                _listening.Add(listening);
            return socket;
        };
    }

    /// <summary>Counts what Kestrel accepts. Call it after <c>UseSockets</c>: the last transport wins.</summary>
    public void CountIn(IServiceCollection services) =>
        services.AddSingleton<IConnectionListenerFactory>(provider => new CountingTransport(
            this,
            ActivatorUtilities.CreateInstance<SocketTransportFactory>(provider)
        ));

    /// <summary>
    /// Stops listening, and waits until the open connections have ended or are idle. Before this, answers must begin to
    /// close their connections.
    /// </summary>
    public async Task DrainAsync()
    {
        ListenSocket[] listening;
        lock (_lock)
            listening = [.. _listening];
        await Task.WhenAll(listening.Select(socket => socket.CloseAsync(time)));
        await _closed.CancelAsync();
        var started = time.GetTimestamp();
        var last = (Open: -1, Begun: -1);
        for (var quiet = 0; last.Open != 0 && quiet < QuietRounds && time.GetElapsedTime(started) < CloseTimeout; )
        {
            await Task.Delay(Round, time);
            var now = (Volatile.Read(ref _open), Volatile.Read(ref _begun));
            quiet = now == last ? quiet + 1 : 0;
            last = now;
        }
    }

    public void Dispose() => _closed.Dispose();

    private void Opened()
    {
        Interlocked.Increment(ref _begun);
        Interlocked.Increment(ref _open);
    }

    private void Ended() => Interlocked.Decrement(ref _open);

    private sealed class CountingTransport(HttpConnections owner, SocketTransportFactory sockets)
        : IConnectionListenerFactory
    {
        public async ValueTask<IConnectionListener> BindAsync(
            EndPoint endpoint,
            CancellationToken cancellationToken = default
        )
        {
            var listener = await sockets.BindAsync(endpoint, cancellationToken);
            owner.Opened();
            return new CountingListener(owner, listener);
        }
    }

    /// <summary>
    /// A middleware would count too late: on a busy machine, an accepted connection can wait long for its thread.
    /// </summary>
    private sealed class CountingListener(HttpConnections owner, IConnectionListener inner) : IConnectionListener
    {
        public EndPoint EndPoint => inner.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            if (await inner.AcceptAsync(cancellationToken) is not { } connection)
            {
                owner.Ended(); // its socket is closed, and Kestrel does not ask again
                return null;
            }

            owner.Opened();
            connection.ConnectionClosed.UnsafeRegister(static state => ((HttpConnections)state!).Ended(), owner);
            return connection;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) =>
            inner.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
