using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace GrainDb.Support;

/// <summary>Ports of loopback for servers that tests start later.</summary>
public static class TestPorts
{
    private const int LowestPort = 10_000;

    /// <summary>Clusters in the process of a test take their ports from here on.</summary>
    private const int FirstTestingHostPort = 22_300;

    private const int DefaultFirstEphemeralPort = 32_768;

    private static readonly int FirstEphemeralPort = ReadFirstEphemeralPort();

    /// <summary>
    /// A UDP socket on each port that this process has given out. Other test programs see it, and it is in the way of
    /// no server.
    /// </summary>
    private static readonly ConcurrentBag<Socket> Reservations = [];

    /// <summary>
    /// A free port below those that the kernel hands out by itself. It must still be free when the server starts, or
    /// starts again, and other tests open many sockets in the meantime.
    /// </summary>
    public static int Take() => TakeRow(1);

    /// <summary>The first of several such ports in a row, as an embedded database with regions needs them.</summary>
    public static int TakeRow(int count)
    {
        while (true)
        {
            var first = Random.Shared.Next(LowestPort, Math.Min(FirstTestingHostPort, FirstEphemeralPort) - count);
            if (Enumerable.Range(first, count).All(port => TryReserve(port) && IsFree(port)))
                return first;
        }
    }

    private static bool TryReserve(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            Reservations.Add(socket);
            return true;
        }
        catch (SocketException)
        {
            socket.Dispose();
            return false;
        }
    }

    private static bool IsFree(int port)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            socket.Listen(1);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static int ReadFirstEphemeralPort()
    {
        const string Path = "/proc/sys/net/ipv4/ip_local_port_range";
        var first = File.Exists(Path)
            ? int.Parse(File.ReadAllText(Path).Split('\t', ' ')[0], CultureInfo.InvariantCulture)
            : DefaultFirstEphemeralPort;
        return first > LowestPort + 1000 ? first : DefaultFirstEphemeralPort;
    }
}
