using System.Diagnostics;

namespace GrainDb.Client.Http;

/// <summary>
/// Passes the caller's trace on to the node, without a span for the request. <see cref="SocketsHttpHandler"/> would
/// make one with the URL, and so hand keys and the secret ids of leases to everybody who reads the program's traces.
/// </summary>
internal sealed class TraceHeaders(HttpMessageHandler inner, DistributedContextPropagator propagator)
    : DelegatingHandler(inner)
{
    /// <summary>Takes over from the handler, which makes no spans once it has no propagator.</summary>
    public static HttpMessageHandler Around(HttpMessageHandler handler)
    {
        if (handler is not SocketsHttpHandler { ActivityHeadersPropagator: { } propagator } sockets)
            return handler;
        sockets.ActivityHeadersPropagator = null;
        return new TraceHeaders(handler, propagator);
    }

    protected override Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request,
        CancellationToken cancellationToken
    )
    {
        propagator.Inject(Activity.Current, request, static (carrier, name, value) =>
            ((HttpRequestMessage)carrier!).Headers.TryAddWithoutValidation(name, value)
        );
        return base.SendAsync(request, cancellationToken);
    }
}
