using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using GrainDb.Grains.Placement.Links;

namespace GrainDb.Cluster.Tests.Regions;

public sealed class LinkConnectionTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Short_frames_pass_long_ones_all_arrive_whole_and_given_up_calls_stay_behind()
    {
        var (near, far) = await ConnectAsync();
        await using var sending = near;
        await using var receiving = far;
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var sender = new LinkConnection(sending, TimeSpan.Zero, TimeProvider.System);
        byte[][] bodies = [new byte[17 << 20], new byte[128 << 10], new byte[64 << 10], []];
        Array.ForEach(bodies, new Random(1).NextBytes);
        sender.Send(FrameKind.Call, 8, bodies[0], answer: Task.CompletedTask);
        sender.Send(FrameKind.Call, 9, bodies[2], answer: Task.CompletedTask);
        for (var call = 0; call < bodies.Length; call++)
            sender.Send(FrameKind.Call, call, bodies[call]);
        sender.Send(FrameKind.Cancel, 0);

        var arrived = Channel.CreateUnbounded<(FrameKind Kind, long Call, byte[] Body)>();
        var receiver = new LinkConnection(receiving, TimeSpan.Zero, TimeProvider.System);
        var running = Task.WhenAll(
            receiver.RunAsync(
                (kind, call, body) => arrived.Writer.TryWrite((kind, call, body.ToArray())),
                () => { },
                ending.Token
            ),
            sender.RunAsync((_, _, _) => { }, () => { }, ending.Token)
        );
        var frames = await arrived.Reader.ReadAllAsync(Token).Take(bodies.Length + 1).ToListAsync(Token);
        await ending.CancelAsync();
        await running;

        var calls = frames.FindAll(frame => frame.Kind == FrameKind.Call);
        Assert.Equal([2, 3, 0, 1], calls.Select(call => call.Call));
        Assert.All(calls, call => Assert.True(call.Body.AsSpan().SequenceEqual(bodies[call.Call])));
    }

    [Fact]
    public async Task Bytes_that_are_no_frame_end_the_connection_at_once()
    {
        var (near, far) = await ConnectAsync();
        await using var sending = near;
        await using var receiving = far;
        await sending.WriteAsync("GET / HTTP/1.1\r\n\r\n"u8.ToArray(), Token);

        var reason = await new LinkConnection(receiving, TimeSpan.Zero, TimeProvider.System).RunAsync(
            (_, _, _) => Assert.Fail("no frame was sent"),
            () => { },
            Token
        );

        Assert.Contains("more than 65536 bytes", reason, StringComparison.Ordinal);
    }

    private static async Task<(Stream Near, Stream Far)> ConnectAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(listener.LocalEndpoint, Token);
        return (
            new NetworkStream(socket, ownsSocket: true),
            new NetworkStream(await listener.AcceptSocketAsync(Token), ownsSocket: true)
        );
    }
}
