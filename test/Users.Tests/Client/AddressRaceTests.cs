using System.Net;
using System.Net.Sockets;
using GrainDb.Shared;

namespace GrainDb.Client.Tests;

public sealed class AddressRaceTests
{
    private static readonly IPAddress Other = IPAddress.Parse("127.0.0.2");

    /// <summary>Linux ends an attempt after 127 s, and then even a plain loop would reach the next address.</summary>
    private static readonly TimeSpan BeforeLinuxGivesUp = TimeSpan.FromSeconds(100);

    private static CancellationToken Ending => TestContext.Current.CancellationToken;

    [Theory, InlineData(true), InlineData(false)]
    public async Task An_address_that_is_silent_or_refuses_leaves_the_connection_to_the_next(bool isSilent)
    {
        Assert.SkipWhen(OperatingSystem.IsMacOS(), "macOS has only one loopback address");
        using var server = Bind(IPAddress.Loopback, 0);
        server.Listen();
        using var first = Bind(Other, PortOf(server));
        using var filler = isSilent ? await SilenceAsync(first) : null;

        using var socket = await AddressRace
            .ConnectAsync([Other, IPAddress.Loopback], PortOf(server), Ending)
            .WaitAsync(BeforeLinuxGivesUp, Ending);

        Assert.Equal(IPAddress.Loopback, ((IPEndPoint)socket.RemoteEndPoint!).Address.MapToIPv4());
    }

    [Fact]
    public async Task The_caller_can_give_up_while_all_addresses_are_silent()
    {
        using var silent = Bind(IPAddress.Loopback, 0);
        using var filler = await SilenceAsync(silent);
        using var caller = new CancellationTokenSource();

        var connecting = AddressRace.ConnectAsync(
            [IPAddress.Loopback, IPAddress.Loopback],
            PortOf(silent),
            caller.Token
        );
        await caller.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => connecting.WaitAsync(Hanging.Limit, Ending));
    }

    [Fact]
    public async Task If_all_addresses_refuse_the_failure_says_so()
    {
        using var closed = Bind(IPAddress.Loopback, 0);

        var failure = await Assert.ThrowsAsync<SocketException>(() =>
            AddressRace.ConnectAsync([IPAddress.Loopback, IPAddress.Loopback], PortOf(closed), Ending)
        );

        Assert.Equal(SocketError.ConnectionRefused, failure.SocketErrorCode);
    }

    [Fact]
    public void The_families_take_turns_in_the_order_of_the_resolver()
    {
        string[] resolved = ["::1", "::2", "::3", "127.0.0.1", "127.0.0.2"];

        var order = AddressRace.Alternate([.. resolved.Select(IPAddress.Parse)]);

        Assert.Equal("::1 127.0.0.1 ::2 127.0.0.2 ::3", string.Join(' ', order));
    }

    private static int PortOf(Socket socket) => ((IPEndPoint)socket.LocalEndPoint!).Port;

    private static Socket Bind(IPAddress address, int port)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(address, port));
        return socket;
    }

    /// <summary>Fills the queue of a listener, and returns the connection that does.</summary>
    private static async Task<Socket> SilenceAsync(Socket listener)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs Linux, which ignores connections beyond a full queue");
        listener.Listen(0);
        var filler = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await filler.ConnectAsync(listener.LocalEndPoint!, Ending);
        Assert.True(listener.Poll(Hanging.Limit, SelectMode.SelectRead));
        return filler;
    }
}
