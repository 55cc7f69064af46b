using GrainDb.Client.Http;

namespace GrainDb.Client.Watching;

/// <summary>An open stream of events.</summary>
internal sealed class EventStream : IDisposable
{
    /// <summary>
    /// The server sends an event every five seconds, so after this time it is gone without having closed the
    /// connection.
    /// </summary>
    private static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(15);

    private readonly EventParser _parser = new();
    private readonly HttpResponseMessage _response;
    private readonly StreamReader _lines;
    private readonly CancellationTokenSource _silence;
    private readonly CancellationToken _cancellationToken;

    public EventStream(
        Endpoints.Endpoint endpoint,
        HttpResponseMessage response,
        Stream body,
        CancellationToken cancellationToken
    )
    {
        Endpoint = endpoint;
        _response = response;
        _lines = new StreamReader(body);
        _silence = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        _cancellationToken = cancellationToken;
    }

    /// <summary>Where it comes from.</summary>
    public Endpoints.Endpoint Endpoint { get; }

    /// <returns>The next event; null if the stream has ended or broken.</returns>
    public async Task<ServerEvent?> NextAsync()
    {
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
        catch (Exception exception) when (Transport.IsNoAnswer(exception, _cancellationToken))
        {
            return null;
        }
    }

    public void Dispose()
    {
        _silence.Dispose();
        _lines.Dispose();
        _response.Dispose();
    }
}
