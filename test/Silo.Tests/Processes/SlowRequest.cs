using System.Net;
using System.Net.Sockets;
using System.Text;

namespace GrainDb.Silo.Tests.Processes;

/// <summary>
/// A request whose head comes in two parts: between them it is under way, for as long as a test needs.
/// </summary>
internal sealed class SlowRequest : IDisposable
{
    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp);

    private SlowRequest() { }

    /// <summary>Sends all of the head but the line that ends it.</summary>
    public static async Task<SlowRequest> BeginAsync(int port, string path, CancellationToken cancellationToken)
    {
        var request = new SlowRequest();
        await request._socket.ConnectAsync(IPAddress.Loopback, port, cancellationToken);
        await request._socket.SendAsync(
            Encoding.ASCII.GetBytes($"GET {path} HTTP/1.1\r\nHost: localhost\r\n"),
            cancellationToken
        );
        return request;
    }

    /// <summary>Waits until nobody listens there any more.</summary>
    public static async Task RefusedAsync(int port, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Hanging.Limit);
        try
        {
            while (true)
            {
                using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
                await socket.ConnectAsync(IPAddress.Loopback, port, limit.Token);
                await Task.Delay(5, limit.Token); // between two questions to another process
            }
        }
        catch (SocketException exception) when (exception.SocketErrorCode == SocketError.ConnectionRefused)
        {
            // That is what was waited for.
        }
    }

    /// <summary>Sends the rest; the answer, up to the end of the connection.</summary>
    public async Task<string> FinishAsync(CancellationToken cancellationToken)
    {
        await _socket.SendAsync("\r\n"u8.ToArray(), cancellationToken);
        using var stream = new NetworkStream(_socket);
        using var reader = new StreamReader(stream, Encoding.UTF8);
        return await reader.ReadToEndAsync(cancellationToken).WaitAsync(Hanging.Limit, cancellationToken);
    }

    public void Dispose() => _socket.Dispose();
}
