using System.Net;
using GrainDb.Grains.Node;
using GrainDb.Shared;

namespace GrainDb.Grains.Sagas.Http;

/// <summary>
/// The connections of one node to HTTP services. They reach only the configured addresses: no redirects, proxies or
/// cookies. Their number has no bound here, because a call would wait for a connection within its timeout.
/// <see cref="Engine.Sagas.CallLimiter"/> bounds the calls.
/// </summary>
internal sealed class HttpCaller : IDisposable
{
    private const int MaxHeaderKilobytes = 16;

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// New connections resolve the host name again, so this bounds how long a changed address goes unnoticed.
    /// </summary>
    private static readonly TimeSpan ConnectionLifetime = TimeSpan.FromMinutes(2);

    public HttpMessageInvoker Invoker { get; } =
        new(
            new SocketsHttpHandler
            {
                AllowAutoRedirect = false,
                UseProxy = false,
                UseCookies = false,
                ConnectCallback = new HostAddresses().OpenAsync,
                ConnectTimeout = ConnectTimeout,
                PooledConnectionLifetime = ConnectionLifetime,
                MaxResponseHeadersLength = MaxHeaderKilobytes,
                AutomaticDecompression = DecompressionMethods.None,
                SslOptions = OutgoingTls.Options,
            }
        );

    public void Dispose() => Invoker.Dispose();
}
