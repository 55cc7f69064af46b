using System.Net.ServerSentEvents;
using System.Text.Json;
using GrainDb.Client.Core;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Http;

/// <summary>An open stream of events.</summary>
internal sealed class EventStream : IAsyncDisposable
{
    /// <summary>
    /// The server sends an event every five seconds, so after this time it is gone without having closed the
    /// connection.
    /// </summary>
    private static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(15);

    private readonly TimeSlice _slice = new();
    private readonly Transport _transport;
    private readonly HttpResponseMessage _response;
    private readonly CancellationTokenRegistration _disposal;
    private readonly IAsyncEnumerator<SseItem<RowDocument>> _events;
    private readonly CancellationTokenSource _silence;
    private readonly CancellationToken _cancellationToken;

    public EventStream(
        Transport transport,
        Endpoints.Endpoint endpoint,
        HttpResponseMessage response,
        Stream body,
        CancellationToken cancellationToken
    )
    {
        Endpoint = endpoint;
        _response = response;
        _transport = transport;
        // The reader may be busy with an event, and then no read is there to cancel.
        _disposal = transport.Disposed.Register(response.Dispose);
        _silence = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, transport.Disposed);
        _cancellationToken = cancellationToken;
        _events = Parse(body).GetAsyncEnumerator(_silence.Token);
    }

    /// <summary>Where it comes from.</summary>
    public Endpoints.Endpoint Endpoint { get; }

    /// <summary>
    /// An event counts only with the empty line that ends it. A connection can break in the middle of one, and its
    /// cursor must not be used then, or the change would be lost.
    /// </summary>
    public static IAsyncEnumerable<SseItem<RowDocument>> Parse(Stream body) =>
        SseParser
            .Create(body, (_, data) => JsonSerializer.Deserialize(data, WireJson.Default.RowDocument)!)
            .EnumerateAsync();

    /// <returns>The next event; null if the stream has ended or broken.</returns>
    /// <exception cref="ObjectDisposedException">The client is disposed.</exception>
    public async Task<SseItem<RowDocument>?> NextAsync()
    {
        await _slice.YieldIfOverAsync();
        _transport.ThrowIfDisposed();
        try
        {
            _silence.CancelAfter(LongestSilence);
            if (!await _events.MoveNextAsync())
                return null;
            _silence.CancelAfter(Timeout.InfiniteTimeSpan); // the caller may take its time
            return _events.Current;
        }
        catch (Exception exception)
            when (exception is ObjectDisposedException || Transport.IsNoAnswer(exception, _cancellationToken))
        {
            _transport.ThrowIfDisposed();
            return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _disposal.DisposeAsync();
        await _events.DisposeAsync();
        _silence.Dispose();
        _response.Dispose();
    }
}
