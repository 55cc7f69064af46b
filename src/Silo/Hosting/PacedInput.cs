using System.IO.Pipelines;
using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// The input of a connection with HTTP/2. Kestrel reads it for as long as bytes arrive, and puts each request into the
/// thread pool. Heartbeats would wait there behind thousands of small requests, and the node would lose its leaders. So
/// while the pool's queue is long, a connection that has added to it reads on only behind the work that is ready.
/// </summary>
/// <param name="inner">The decrypted input.</param>
/// <param name="countReady">Returns the length of the pool's queue.</param>
internal sealed class PacedInput(PipeReader inner, Func<long> countReady) : PipeReader
{
    /// <summary>Even a slow processor runs so many small requests well within the time between pings.</summary>
    public static readonly int LongQueue = 64 * Environment.ProcessorCount;

    /// <summary>So many items may be added in a row. A large body adds hardly any, and so seldom waits.</summary>
    public const int FewItems = 8;

    private long _readyBefore;
    private long _added;

    /// <summary>Add this after TLS, in whose handshake the client chooses the protocol.</summary>
    public static void Apply(IConnectionBuilder listen) => listen.Use(next => context => ServeAsync(context, next));

    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        var ready = countReady();
        _added = ready > LongQueue ? Math.Max(0, _added + ready - _readyBefore) : 0;
        if (_added > FewItems)
        {
            _added = 0;
            await Task.Yield();
        }

        var result = await inner.ReadAsync(cancellationToken);
        _readyBefore = countReady();
        return result;
    }

    public override bool TryRead(out ReadResult result) => inner.TryRead(out result);

    public override void AdvanceTo(SequencePosition consumed) => inner.AdvanceTo(consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) =>
        inner.AdvanceTo(consumed, examined);

    public override void CancelPendingRead() => inner.CancelPendingRead();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    public override ValueTask CompleteAsync(Exception? exception = null) => inner.CompleteAsync(exception);

    private static async Task ServeAsync(ConnectionContext context, ConnectionDelegate next)
    {
        var transport = context.Transport;
        var protocol = context.Features.Get<ISslStreamFeature>()?.SslStream.NegotiatedApplicationProtocol;
        if (protocol == SslApplicationProtocol.Http2)
        {
            var input = new PacedInput(transport.Input, static () => ThreadPool.PendingWorkItemCount);
            context.Transport = new Transport(input, transport.Output);
        }

        try
        {
            await next(context);
        }
        finally
        {
            context.Transport = transport;
        }
    }

    private sealed record Transport(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
