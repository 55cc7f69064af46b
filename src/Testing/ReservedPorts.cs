using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Orleans.TestingHost;

namespace GrainDb.Testing;

/// <summary>
/// Ports of loopback that stay with one cluster until it ends, also while a node is down. A UDP socket on each tells
/// other clusters, in any process, and is in the way of no HTTP server. Orleans' own allocator uses named mutexes: on
/// Linux only processes of one session see them, and each is a file that the process maps into its memory.
/// </summary>
internal sealed class ReservedPorts : ITestClusterPortAllocator
{
    /// <summary>Below the ports that systems hand out by themselves, which an outgoing connection could take.</summary>
    private const int First = 22_300;

    private const int End = 32_768;
    private const int MaxAttempts = 1_000;

    private readonly ConcurrentBag<Socket> _reservations = [];

    /// <summary>The first of several free ports in a row.</summary>
    /// <exception cref="InvalidOperationException">None were found.</exception>
    public int Take(int count = 1)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var first = Random.Shared.Next(First, End - count);
            if (Enumerable.Range(first, count).All(TryReserve))
                return first;
        }

        throw new InvalidOperationException($"loopback has no {count} free ports in a row from {First} to {End - 1}");
    }

    (int, int) ITestClusterPortAllocator.AllocateConsecutivePortPairs(int numPorts) => (Take(numPorts), Take(numPorts));

    public void Dispose()
    {
        while (_reservations.TryTake(out var reservation))
            reservation.Dispose();
    }

    private bool TryReserve(int port)
    {
        var address = new IPEndPoint(IPAddress.Loopback, port);
        var reservation = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            reservation.Bind(address);
            using var server = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            server.Bind(address);
            _reservations.Add(reservation);
            return true;
        }
        catch (SocketException)
        {
            reservation.Dispose();
            return false;
        }
    }
}
