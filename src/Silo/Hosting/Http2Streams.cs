using GrainDb.Api.Errors;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using ErrorCode = GrainDb.Interfaces.Errors.ErrorCode;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Bounds the requests that run beside another one on their connection, as only HTTP/2 lets them. The limit of
/// connections bounds all others. So a probe, which has a connection to itself, is never refused here.
/// <para>
/// A request that waits for its turn does not read its body, and Kestrel keeps up to a stream's window of it. These
/// bytes also count against the window of the connection, which Kestrel opens again only when half of it has been read.
/// If waiting requests held that half, those that run could not get their bodies. So this bounds the bytes that streams
/// can hold, and a connection's window is more than twice as large. Thread-safe.
/// </para>
/// </summary>
/// <param name="bodyBytes">The memory for unread bodies.</param>
/// <param name="windowBytes">How much of its body a request may send before the node reads it.</param>
/// <param name="time">Source of timers.</param>
internal sealed class Http2Streams(long bodyBytes, int windowBytes, TimeProvider time)
{
    /// <summary>
    /// Above a node's limits of operations and watches together. With fewer streams, a client would keep an overload in
    /// a queue of its own, where all calls grow late and the node cannot refuse any.
    /// </summary>
    public const int MaxStreams = 8192;

    /// <summary>What a body without Content-Length counts. Most such bodies are short.</summary>
    private const int UnknownBodyBytes = 16 << 10;

    /// <summary>Three times the upper bound is still a window, which has 31 bits.</summary>
    private const long MinBodyBytes = 8 << 20,
        MaxBodyBytes = 512 << 20;

    private readonly Lock _lock = new();
    private readonly long _bodyBytes = Math.Clamp(bodyBytes, MinBodyBytes, MaxBodyBytes);
    private int _streams;
    private long _heldBytes;

    public void Configure(Http2Limits limits)
    {
        limits.MaxStreamsPerConnection = MaxStreams;
        limits.InitialStreamWindowSize = windowBytes;
        limits.InitialConnectionWindowSize = (int)(3 * _bodyBytes);
    }

    /// <summary>Serves a request that shares its connection, or refuses it at once.</summary>
    public async Task ServeAsync(HttpContext context, RequestDelegate serve)
    {
        var bytes = UnreadBytesOf(context);
        var isAdmitted = TryEnter(bytes);
        try
        {
            await (isAdmitted ? serve(context) : ProblemMapper.WriteAsync(context, Refusal()));
        }
        finally
        {
            if (isAdmitted)
                Leave(bytes);
        }

        await RefusedBodies.DrainAsync(context, time);
    }

    private long UnreadBytesOf(HttpContext context) =>
        context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: false }
            ? 0
            : Math.Min(context.Request.ContentLength ?? UnknownBodyBytes, windowBytes);

    private bool TryEnter(long bytes)
    {
        lock (_lock)
        {
            if (_streams == MaxStreams || _heldBytes + bytes > _bodyBytes)
                return false;
            _streams++;
            _heldBytes += bytes;
            return true;
        }
    }

    private void Leave(long bytes)
    {
        lock (_lock)
        {
            _streams--;
            _heldBytes -= bytes;
        }
    }

    private Failure Refusal() =>
        Failure.NotApplied(
            ErrorCode.Overloaded,
            $"This node takes {MaxStreams} requests that share connections, with {_bodyBytes} bytes of their bodies. "
                + "Try again later, and send less at once."
        );
}
