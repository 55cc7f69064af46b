using System.Buffers.Binary;
using System.Net.Sockets;
using Orleans.Serialization;

namespace GrainDb.Silo.Clustering;

/// <summary>The answer at a silo's address.</summary>
internal enum SiloAnswer
{
    /// <summary>No answer in time, or not that of a silo. This proves nothing.</summary>
    Silence,

    /// <summary>The silo answered.</summary>
    Itself,

    /// <summary>
    /// The address refuses connections, or another silo answered, so the silo's process no longer listens there.
    /// </summary>
    Gone,
}

/// <summary>Finds out which silo listens at an address: connects and reads its handshake.</summary>
internal sealed class SiloCall(Serializer<SiloHandshake> handshakes)
{
    private const int MaxHandshakeBytes = 1024; // the same limit as in Orleans

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(1);

    public async Task<SiloAnswer> AskAsync(SiloAddress silo)
    {
        using var timeout = new CancellationTokenSource(CallTimeout);
        using var socket = new Socket(silo.Endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(silo.Endpoint, timeout.Token);
            await using var stream = new NetworkStream(socket);
            var length = new byte[sizeof(int)];
            await stream.ReadExactlyAsync(length, timeout.Token);
            if (BinaryPrimitives.ReadInt32LittleEndian(length) is var size && size is <= 0 or > MaxHandshakeBytes)
                return SiloAnswer.Silence;
            var handshake = new byte[size];
            await stream.ReadExactlyAsync(handshake, timeout.Token);
            return handshakes.Deserialize(handshake)?.Silo is not { } found ? SiloAnswer.Silence
                : found.Equals(silo) ? SiloAnswer.Itself
                : SiloAnswer.Gone;
        }
        catch (SocketException exception) when (exception.SocketErrorCode == SocketError.ConnectionRefused)
        {
            return SiloAnswer.Gone;
        }
        catch (Exception exception)
            when (exception is IOException or SocketException or OperationCanceledException or SerializerException)
        {
            return SiloAnswer.Silence;
        }
    }
}
