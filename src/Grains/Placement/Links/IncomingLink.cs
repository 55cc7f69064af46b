using System.Buffers;
using System.Collections.Concurrent;
using System.Text;
using Orleans.Serialization;

namespace GrainDb.Grains.Placement.Links;

/// <summary>
/// A connection from a node of another region. It makes that node's calls here, and sends the answers back.
/// </summary>
/// <param name="connection">The connection.</param>
/// <param name="call">Calls a grain of this region.</param>
/// <param name="serializer">Orleans' serializer.</param>
internal sealed class IncomingLink(
    LinkConnection connection,
    Func<RemoteCall, CancellationToken, Task<object?>> call,
    Serializer serializer
)
{
    /// <summary>
    /// While bytes arrive, the caller hears something this often. Its pings may wait behind a long frame.
    /// </summary>
    private static readonly TimeSpan BeatInterval = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<long, CancellationTokenSource> _running = new();

    /// <param name="silo">This node's silo.</param>
    /// <param name="timeout">The connection ends if nothing arrives for this long.</param>
    /// <param name="cancellationToken">Ends it.</param>
    public async Task RunAsync(SiloAddress silo, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        ending.CancelAfter(timeout);
        connection.Send(FrameKind.Hello, body: Encoding.UTF8.GetBytes(silo.ToParsableString()));
        await connection.RunAsync(Receive, Heard, ending.Token);
        foreach (var (_, running) in _running)
            running.CancelAsync().Ignore();

        void Heard()
        {
            ending.CancelAfter(timeout);
            if (connection.QuietFor >= BeatInterval)
                connection.Send(FrameKind.Beat);
        }
    }

    private void Receive(FrameKind kind, long number, ReadOnlySequence<byte> body)
    {
        if (kind == FrameKind.Ping)
            connection.Send(FrameKind.Beat);
        else if (kind == FrameKind.Call)
            AnswerAsync(number, body).Ignore();
        else if (kind == FrameKind.Cancel && _running.TryGetValue(number, out var running))
            running.CancelAsync().Ignore();
    }

    /// <summary>Reads the body before its first wait. A method that this version lacks fails that call alone.</summary>
    private async Task AnswerAsync(long number, ReadOnlySequence<byte> body)
    {
        // Not disposed: it has no timer, and a late frame may still cancel it.
        var cancellation = _running[number] = new CancellationTokenSource();
        try
        {
            connection.Send(
                FrameKind.Result,
                number,
                serializer.SerializeToArray(await call(serializer.Deserialize<RemoteCall>(body)!, cancellation.Token))
            );
        }
        catch (Exception exception)
        {
            // A call that ends here by cancellation may have had its effect, and its caller has cancelled nothing.
            connection.Send(
                FrameKind.Exception,
                number,
                serializer.SerializeToArray<object>(
                    exception is OperationCanceledException ? new TimeoutException(exception.Message) : exception
                )
            );
        }
        finally
        {
            _running.TryRemove(number, out _);
        }
    }
}
