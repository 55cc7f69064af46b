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

    public static SocketsHttpHandler ToAnyServer() =>
        new() { ConnectCallback = new HostAddresses().OpenAsync, Proxy = new EnvironmentProxy() };

    public static SocketsHttpHandler ToNodes()
    {
        var handler = ToAnyServer();
        handler.ConnectTimeout = ConnectTimeout;
        handler.PooledConnectionLifetime = ConnectionLifetime;
        handler.Expect100ContinueTimeout = ConsentTimeout;
        handler.AllowAutoRedirect = false;
        handler.UseCookies = false;
        return handler;
    }
}
