using System.Net;
using GrainDb.Shared;

namespace GrainDb.Client.Http;

/// <summary>How the client and the program <c>graindb</c> connect.</summary>
internal static class Connections
{
    /// <summary>How long a node can take to accept a connection. The next endpoint then gets the request.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// After this time a connection is replaced, so that a name that leads elsewhere by now is noticed.
    /// </summary>
    private static readonly TimeSpan ConnectionLifetime = TimeSpan.FromMinutes(5);

    /// <summary>
    /// After this time a body is sent without the node's consent (<see cref="RequestSizes.NeedsConsent"/>). The default
    /// of one second is too short for a busy node.
    /// </summary>
    private static readonly TimeSpan ConsentTimeout = TimeSpan.FromSeconds(5);

    public static SocketsHttpHandler ToAnyServer() => Create(Dns.GetHostAddressesAsync);

    public static SocketsHttpHandler ToNodes(GrainDbClientOptions options)
    {
        var handler = Create(options.LookUp);
        handler.ConnectTimeout = ConnectTimeout;
        handler.PooledConnectionLifetime = ConnectionLifetime;
        handler.Expect100ContinueTimeout = ConsentTimeout;
        handler.AllowAutoRedirect = false;
        handler.UseCookies = false;
        return handler;
    }

    private static SocketsHttpHandler Create(Func<string, Task<IPAddress[]>> lookUp) =>
        new()
        {
            ConnectCallback = new HostAddresses(lookUp, TimeProvider.System).OpenAsync,
            Proxy = new EnvironmentProxy(),
        };
}
