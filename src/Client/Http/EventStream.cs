using GrainDb.Client.Core;

namespace GrainDb.Client.Http;

/// <summary>An open stream of events.</summary>
internal sealed class EventStream : IDisposable
{
    /// <summary>
    /// The server sends an event every five seconds, so after this time it is gone without having closed the
    /// connection.
    /// </summary>
    private static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(15);

    private readonly EventParser _parser = new();
    private readonly TimeSlice _slice = new();
    private readonly Transport _transport;
    private readonly HttpResponseMessage _response;
    private readonly CancellationTokenRegistration _disposal;
    private readonly StreamReader _lines;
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
        _lines = new StreamReader(body);
        _transport = transport;
        // The reader may be busy with an event, and then no read is there to cancel.
        _disposal = transport.Disposed.Register(response.Dispose);
        _silence = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, transport.Disposed);
        _cancellationToken = cancellationToken;
    }

    /// <summary>Where it comes from.</summary>
    public Endpoints.Endpoint Endpoint { get; }

    /// <returns>The next event; null if the stream has ended or broken.</returns>
    /// <exception cref="ObjectDisposedException">The client is disposed.</exception>
    public async Task<ServerEvent?> NextAsync()
    {
        await _slice.YieldIfOverAsync();
        _transport.ThrowIfDisposed();
        try
        {
            _silence.CancelAfter(LongestSilence);
            while (await _lines.ReadLineAsync(_silence.Token) is { } line)
            {
                if (_parser.Accept(line) is not { } complete)
                    continue;
                _silence.CancelAfter(Timeout.InfiniteTimeSpan); // the caller may take its time
                return complete;
            }

            return null;
        }
        catch (Exception exception)
            when (exception is ObjectDisposedException || Transport.IsNoAnswer(exception, _cancellationToken))
        {
            _transport.ThrowIfDisposed();
            return null;
        }
    }

    public void Dispose()
    {
        _disposal.Dispose();
        _silence.Dispose();
        _lines.Dispose();
        _response.Dispose();
    }
}
