using System.Net;
using System.Net.Sockets;

namespace GrainDb.Silo.Tests.Servers;

/// <summary>
/// Relays connections to a port of loopback, each with one request. A test can act at the moment when the server has
/// done the work and the caller has no answer yet.
/// </summary>
internal sealed class AnswerRelay : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _ending = new();
    private readonly int _target;
    private readonly Func<ReadOnlyMemory<byte>, Task<bool>> _passes;
    private readonly Task _accepting;

    /// <param name="target">The server's port.</param>
    /// <param name="passes">Gets the beginning of each answer. If it returns false, the connection ends there.</param>
    public AnswerRelay(int target, Func<ReadOnlyMemory<byte>, Task<bool>> passes)
    {
        (_target, _passes) = (target, passes);
        _listener.Start();
        _accepting = AcceptAsync();
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await _accepting;
        _listener.Dispose();
        _ending.Dispose();
    }

    private async Task AcceptAsync()
    {
        var relays = new List<Task>();
        try
        {
            while (true)
                relays.Add(RelayAsync(await _listener.AcceptTcpClientAsync(_ending.Token)));
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(relays);
        }
    }

    private async Task RelayAsync(TcpClient caller)
    {
        var request = Task.CompletedTask;
        try
        {
            using var accepted = caller;
            using var server = new TcpClient();
            await server.ConnectAsync(IPAddress.Loopback, _target, _ending.Token);
            var (near, far) = (caller.GetStream(), server.GetStream());
            request = near.CopyToAsync(far, _ending.Token);
            var buffer = new byte[1024];
            var beginning = buffer.AsMemory(0, await far.ReadAsync(buffer, _ending.Token));
            if (await _passes(beginning))
            {
                await near.WriteAsync(beginning, _ending.Token);
                await far.CopyToAsync(near, _ending.Token);
            }
        }
        catch (Exception exception) when (exception is IOException or SocketException or OperationCanceledException)
        {
            // One side is gone, and the other one learns that from the end of its connection.
        }

        await request.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
