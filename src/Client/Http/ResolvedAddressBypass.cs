using System.Net;

namespace GrainDb.Client.Http;

/// <summary>
/// Keeps the addresses that <see cref="EndpointResolver"/> has found away from the proxy. It resolves only names that
/// bypass the proxy, but an exception such as <c>no_proxy=.svc</c> does not cover their addresses.
/// </summary>
internal sealed class ResolvedAddressBypass : IWebProxy
{
    private readonly IWebProxy _proxy;

    /// <summary>Host and port of each endpoint that the user gave. The proxy still decides about these.</summary>
    private readonly HashSet<string> _given;

    private ResolvedAddressBypass(IWebProxy proxy, IEnumerable<Endpoints.Endpoint> given) =>
        (_proxy, _given) = (proxy, [.. given.Select(endpoint => new Uri(endpoint.Address).Authority)]);

    public ICredentials? Credentials
    {
        get => _proxy.Credentials;
        set => _proxy.Credentials = value;
    }

    /// <summary>Wraps the proxy of a handler that has not sent a request yet.</summary>
    /// <returns>Tells whether the handler sends the requests for a URL through a proxy.</returns>
    public static Predicate<Uri> Install(HttpMessageHandler handler, IEnumerable<Endpoints.Endpoint> given)
    {
        if (handler is not SocketsHttpHandler { UseProxy: true } sockets)
            return static _ => false;
        var proxy = sockets.Proxy ?? HttpClient.DefaultProxy;
        sockets.Proxy = new ResolvedAddressBypass(proxy, given);
        return url => !proxy.IsBypassed(url) && proxy.GetProxy(url) is not null;
    }

    public Uri? GetProxy(Uri destination) => IsResolved(destination) ? null : _proxy.GetProxy(destination);

    public bool IsBypassed(Uri host) => IsResolved(host) || _proxy.IsBypassed(host);

    private bool IsResolved(Uri url) =>
        url.HostNameType is UriHostNameType.IPv4 or UriHostNameType.IPv6 && !_given.Contains(url.Authority);
}
