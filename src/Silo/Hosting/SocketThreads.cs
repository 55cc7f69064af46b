using System.Globalization;
using System.Net.Sockets;
using System.Reflection;
using GrainDb.Silo.Clustering;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Orleans.Configuration;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// On Linux, lets the thread that receives data from a socket process it, instead of a thread of the pool. One thread
/// then handles a whole read of a key in memory, which takes a quarter less processor time where nodes and clients
/// share processors (docs/protocols/threads.md).
/// <para>
/// Such a thread must never wait or compute for long, because it serves many sockets. Libraries do wait after a read.
/// So only two kinds of connection complete inline: those of the API, where <c>SocketThreadMiddleware</c> moves all
/// other requests to the pool, and those of Orleans, which only fills a pipe there.
/// </para>
/// </summary>
internal static class SocketThreads
{
    /// <summary>
    /// An operator turns this off by 0. The runtime must never see 1, because it applies that to all sockets.
    /// </summary>
    public const string Switch = "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS";

    /// <summary>
    /// The runtime's setting for the number of these threads. GrainDb uses half the number of processors. More of them
    /// answer more gets, but slow scans down and lengthen the tail of puts.
    /// </summary>
    public const string Count = "DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT";

    /// <summary>
    /// The runtime's switch for one socket, which it offers only to reflection. Null if all sockets use the pool, as
    /// they do in a runtime without it.
    /// </summary>
    private static readonly Action<Socket, bool>? SetInline =
        OperatingSystem.IsLinux() && IsOn(Environment.GetEnvironmentVariable(Switch))
            ? typeof(Socket)
                .GetMethod("set_PreferInlineCompletions", BindingFlags.Instance | BindingFlags.NonPublic)
                ?.CreateDelegate<Action<Socket, bool>>()
            : null;

    /// <summary>Call this before the process creates a socket: the runtime reads its settings only once.</summary>
    public static void Choose()
    {
        if (!OperatingSystem.IsLinux())
            return;
        foreach (var (name, value) in Changes(Environment.GetEnvironmentVariable, Environment.ProcessorCount))
            Environment.SetEnvironmentVariable(name, value);
    }

    /// <summary>Returns the variables to set. A null removes one.</summary>
    internal static IEnumerable<(string Name, string? Value)> Changes(Func<string, string?> environment, int processors)
    {
        if (!IsOn(environment(Switch)))
            yield break;
        yield return (Switch, null);
        if (environment(Count) is null)
            yield return (Count, Math.Max(1, processors / 2).ToString(CultureInfo.InvariantCulture));
    }

    public static void Configure(SocketTransportOptions transport) =>
        transport.UnsafePreferInlineScheduling = SetInline is not null;

    public static void Configure(ListenOptions listen) =>
        CompleteInline(listen, connection => connection.Features.GetRequiredFeature<IConnectionSocketFeature>().Socket);

    public static void Configure(SiloConnectionOptions silo)
    {
        silo.ConfigureSiloInboundConnection(Add);
        silo.ConfigureSiloOutboundConnection(Add);
        silo.ConfigureGatewayInboundConnection(Add);

        static void Add(IConnectionBuilder builder) => CompleteInline(builder, StalledConnections.SocketOf);
    }

    private static bool IsOn(string? value) => value is null or "1";

    private static void CompleteInline(IConnectionBuilder builder, Func<ConnectionContext, Socket> socketOf)
    {
        if (SetInline is not { } setInline)
            return;
        builder.Use(next =>
            connection =>
            {
                setInline(socketOf(connection), true);
                return next(connection);
            }
        );
    }
}
