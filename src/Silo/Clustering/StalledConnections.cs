using System.Net.Sockets;
using System.Reflection;
using Microsoft.AspNetCore.Connections;
using Orleans.Configuration;

namespace GrainDb.Silo.Clustering;

/// <summary>
/// Lets silos talk again soon after a cut in which none was declared dead. TCP doubles its pauses while a link is down,
/// so an old connection can stay silent for as long again as the cut lasted. So the kernel closes such a connection
/// (Linux only), and Orleans tries a new one at short intervals.
/// </summary>
internal static class StalledConnections
{
    /// <summary>
    /// <c>TCP_USER_TIMEOUT</c> of tcp(7): how long sent data may stay unacknowledged, in milliseconds.
    /// </summary>
    private const int UserTimeout = 18;

    /// <summary>
    /// As long as a silo may be silent before it is declared dead. A shorter time would let Orleans vote sooner,
    /// because it trusts only open connections.
    /// </summary>
    private const int SilenceMilliseconds = 4500;

    /// <summary>TCP repeats its first packet after 1 s, and may then pause for 2 s.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan ConnectPause = TimeSpan.FromMilliseconds(100);

    public static void ReplaceStalledConnections(this ISiloBuilder silo)
    {
        silo.Configure<ConnectionOptions>(options =>
            (options.OpenConnectionTimeout, options.ConnectionRetryDelay) = (ConnectTimeout, ConnectPause)
        );
        if (!OperatingSystem.IsLinux())
            return;
        silo.Configure<SiloConnectionOptions>(options =>
        {
            options.ConfigureSiloInboundConnection(Limit);
            options.ConfigureSiloOutboundConnection(Limit);
        });
    }

    private static void Limit(IConnectionBuilder builder) =>
        builder.Use(next =>
            connection =>
            {
                try
                {
                    SocketOf(connection)
                        .SetRawSocketOption(
                            (int)SocketOptionLevel.Tcp,
                            UserTimeout,
                            BitConverter.GetBytes(SilenceMilliseconds)
                        );
                }
                catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
                {
                    // The connection has ended already, or the kernel lacks the option.
                }

                return next(connection);
            }
        );

    /// <summary>
    /// Orleans does not show its sockets. If a later version renames the field, no silo connects, and every test with
    /// several nodes says so.
    /// </summary>
    public static Socket SocketOf(ConnectionContext connection) =>
        connection.GetType().GetField("_socket", BindingFlags.Instance | BindingFlags.NonPublic)?.GetValue(connection)
            as Socket
        ?? throw new InvalidOperationException($"{connection.GetType()} has no socket");
}
