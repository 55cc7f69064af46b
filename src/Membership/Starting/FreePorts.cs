using System.Net;
using System.Net.Sockets;

namespace GrainDb.Membership.Starting;

/// <summary>
/// Finds free ports, because Orleans needs to know its port before it binds it. If another process takes the port in
/// between, the start fails with the usual message for a port in use.
/// </summary>
internal static class FreePorts
{
    public static int[] Take(IPAddress address, int count)
    {
        var listeners = new List<Socket>();
        try
        {
            for (var i = 0; i < count; i++)
            {
                var listener = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
                listeners.Add(listener);
                listener.Bind(new IPEndPoint(address, 0));
                listener.Listen(1); // the system can return a port twice if it is only bound
            }

            return listeners.Select(listener => ((IPEndPoint)listener.LocalEndPoint!).Port).ToArray();
        }
        finally
        {
            listeners.ForEach(listener => listener.Dispose());
        }
    }

    /// <summary>Checks that a port is free before anything starts, so that the error can name the setting.</summary>
    /// <exception cref="StartRefusedException">The port cannot be bound.</exception>
    public static void RequireFree(string setting, IPAddress address, int port)
    {
        using var listener = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            listener.Bind(new IPEndPoint(address, port));
            listener.Listen(1);
        }
        catch (SocketException exception) when (exception.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            throw new StartRefusedException($"{setting} {port}: the port is in use on {address}", exception);
        }
        catch (SocketException exception)
        {
            throw new StartRefusedException(
                $"{setting} {port}: cannot be bound on {address}: {exception.Message}",
                exception
            );
        }
    }
}
