using System.Collections.Concurrent;

namespace GrainDb.Client.Tests;

/// <summary>Notes the requests of a client, and lets a test step in before they go to the network.</summary>
internal sealed class WatchedHandler() : DelegatingHandler(new SocketsHttpHandler())
{
    public ConcurrentQueue<Uri> Seen { get; } = new();

    /// <summary>Gets a request and the way to send it.</summary>
    public Func<HttpRequestMessage, Func<Task<HttpResponseMessage>>, Task<HttpResponseMessage>> Around { get; set; } =
        (_, send) => send();

    protected override Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request,
        CancellationToken cancellationToken
    )
    {
        Seen.Enqueue(request.RequestUri!);
        return Around(request, () => base.SendAsync(request, cancellationToken)).WaitAsync(cancellationToken);
    }
}
