using System.Globalization;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// On Linux, lets the thread that receives data from a socket process it, instead of a thread of the pool. One thread
/// then handles a whole read of a key in memory, which takes a quarter less processor time where nodes and clients
/// share processors (docs/adr/0017-threads.md).
/// <para>
/// Such a thread must never wait or compute for long, because it serves many sockets. So <c>SocketThreadMiddleware</c>
/// moves all other requests to the pool. Orleans reads its messages in the pool anyway, and flushes begin there.
/// </para>
/// </summary>
internal static class SocketThreads
{
    /// <summary>
    /// The runtime's switch for this, for the whole process. An operator turns it off by 0 in the environment.
    /// </summary>
    public const string Switch = "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS";

    /// <summary>
    /// The runtime's setting for the number of these threads. GrainDb uses half the number of processors. More of them
    /// answer more gets, but slow scans down and lengthen the tail of puts.
    /// </summary>
    public const string Count = "DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT";

    private const string On = "1";

    private static bool AreUsed => OperatingSystem.IsLinux() && Environment.GetEnvironmentVariable(Switch) == On;

    /// <summary>
    /// Sets the defaults. Call this before the process creates a socket, because the runtime reads the settings only
    /// once.
    /// </summary>
    public static void Choose()
    {
        if (!OperatingSystem.IsLinux())
            return;
        foreach (var (name, value) in Missing(Environment.GetEnvironmentVariable, Environment.ProcessorCount))
            Environment.SetEnvironmentVariable(name, value);
    }

    /// <summary>Returns the defaults of variables that the environment does not have.</summary>
    internal static IEnumerable<(string Name, string Value)> Missing(Func<string, string?> environment, int processors)
    {
        var chosen = environment(Switch);
        if (chosen is null)
            yield return (Switch, On);
        if ((chosen ?? On) == On && environment(Count) is null)
            yield return (Count, Math.Max(1, processors / 2).ToString(CultureInfo.InvariantCulture));
    }

    public static void Configure(SocketTransportOptions transport) => transport.UnsafePreferInlineScheduling = AreUsed;
}
