using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace GrainDb.Benchmarks.Overload;

/// <summary>Makes a port on loopback seem far away: it passes all bytes on after half of a round trip.</summary>
internal static class DelayingRelay
{
    public static async Task RunAsync(int port, int target, TimeSpan roundTrip)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
        while (true)
            _ = ServeAsync(await listener.AcceptSocketAsync(), target, roundTrip / 2);
    }

    private static async Task ServeAsync(Socket accepted, int target, TimeSpan delay)
    {
        using var near = accepted;
        using var far = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        near.NoDelay = true;
        await far.ConnectAsync(IPAddress.Loopback, target);
        await Task.WhenAny(CopyAsync(near, far, delay), CopyAsync(far, near, delay));
    }

    private static async Task CopyAsync(Socket from, Socket to, TimeSpan delay)
    {
        var underWay = Channel.CreateUnbounded<(long Received, byte[] Bytes)>();
        _ = ReceiveAsync();
        await foreach (var (received, bytes) in underWay.Reader.ReadAllAsync())
        {
            if (delay - Stopwatch.GetElapsedTime(received) is { Ticks: > 0 } left)
                await Task.Delay(left);
            await to.SendAsync(bytes);
        }

        async Task ReceiveAsync()
        {
            try
            {
                var buffer = new byte[16 << 10];
                while (await from.ReceiveAsync(buffer) is > 0 and var count)
                    underWay.Writer.TryWrite((Stopwatch.GetTimestamp(), buffer[..count]));
            }
            finally
            {
                underWay.Writer.Complete();
            }
        }
    }
}
