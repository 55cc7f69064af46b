using System.Diagnostics;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Keys;

/// <summary>The time limit of a request that makes several calls: its <c>GrainDb-Timeout</c>.</summary>
internal sealed class Deadline : IDisposable
{
    private readonly CancellationTokenSource _source;
    private readonly TimeSpan _timeout;
    private readonly long _started = Stopwatch.GetTimestamp();

    private Deadline(CancellationTokenSource source, TimeSpan timeout) => (_source, _timeout) = (source, timeout);

    /// <summary>
    /// For calls without a timeout parameter: cancelled after the time limit, or when the client disconnects.
    /// </summary>
    public CancellationToken Token => _source.Token;

    /// <summary>For calls with a timeout parameter; never negative.</summary>
    public TimeSpan Left => _timeout - Stopwatch.GetElapsedTime(_started) is { Ticks: > 0 } left ? left : TimeSpan.Zero;

    /// <summary>Starts a deadline by the request's header, or the default.</summary>
    public static Deadline Start(HttpContext context) =>
        Start(context, KeyRequest.ReadTimeout(context.Request.Headers));

    /// <summary>Starts a deadline for long operations, by the request's header, or the longest timeout.</summary>
    public static Deadline StartLong(HttpContext context) =>
        Start(
            context,
            context.Request.Headers.ContainsKey(KeyRequest.TimeoutHeader)
                ? KeyRequest.ReadTimeout(context.Request.Headers)
                : KeyRequest.MaxTimeout
        );

    /// <summary>Starts a deadline by a timeout that was read before.</summary>
    public static Deadline Start(HttpContext context, TimeSpan timeout) => Start(timeout, context.RequestAborted);

    /// <summary>Starts a deadline outside HTTP.</summary>
    public static Deadline Start(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var source = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        source.CancelAfter(timeout);
        return new Deadline(source, timeout);
    }

    public void Dispose() => _source.Dispose();
}
