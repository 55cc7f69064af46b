using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace GrainDb.Silo.Hosting;

/// <summary>A connection of HTTP, with the number of its running requests. Thread-safe.</summary>
internal sealed class OpenConnection(IConnectionLifetimeNotificationFeature lifetime, TimeProvider time)
{
    private long _lastAnswer = time.GetTimestamp();
    private int _requests;
    private bool _isClosing;

    /// <summary>The connection of a request, on an endpoint that <see cref="IdleConnections"/> watches.</summary>
    public static OpenConnection Of(HttpContext context) => context.Features.GetRequiredFeature<OpenConnection>();

    /// <summary>Counts a request until its answer is complete.</summary>
    /// <returns>Whether no other request runs on this connection, which always holds for HTTP/1.</returns>
    public bool Begin(HttpContext context)
    {
        context.Response.OnCompleted(static state => ((OpenConnection)state).End(), this);
        return Interlocked.Increment(ref _requests) == 1;
    }

    public TimeSpan IdleTimeAt(long now) =>
        Volatile.Read(ref _requests) == 0 ? time.GetElapsedTime(Volatile.Read(ref _lastAnswer), now) : TimeSpan.Zero;

    /// <summary>
    /// As at the end of the keep-alive time: Kestrel still answers the requests that it has begun. Over HTTP/2 it sends
    /// GOAWAY at once.
    /// </summary>
    /// <returns>False if this was called before.</returns>
    public bool Close()
    {
        if (Interlocked.Exchange(ref _isClosing, true))
            return false;
        lifetime.RequestClose();
        return true;
    }

    private Task End()
    {
        Volatile.Write(ref _lastAnswer, time.GetTimestamp());
        Interlocked.Decrement(ref _requests);
        return Task.CompletedTask;
    }
}
