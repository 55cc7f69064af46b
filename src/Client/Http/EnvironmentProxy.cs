using System.Net;

namespace GrainDb.Client.Http;

/// <summary>
/// The proxy of the environment, except for addresses of this machine. .NET would send those to the proxy too, with the
/// API key, unless <c>no_proxy</c> names them.
/// </summary>
internal sealed class EnvironmentProxy(IWebProxy proxy) : IWebProxy
{
    public EnvironmentProxy()
        : this(HttpClient.DefaultProxy) { }

    public ICredentials? Credentials
    {
        get => proxy.Credentials;
        set => proxy.Credentials = value;
    }

    public Uri? GetProxy(Uri destination) => IsLocal(destination) ? null : proxy.GetProxy(destination);

    public bool IsBypassed(Uri host) => IsLocal(host) || proxy.IsBypassed(host);

    /// <summary>Names below <c>localhost</c> are loopback too (RFC 6761, 6.3).</summary>
    private static bool IsLocal(Uri address)
    {
        var host = address.IdnHost.TrimEnd('.');
        if (!IPAddress.TryParse(host, out var ip))
            return $".{host}".EndsWith(".localhost", StringComparison.OrdinalIgnoreCase);
        if (ip.IsIPv4MappedToIPv6)
            ip = ip.MapToIPv4();
        return IPAddress.IsLoopback(ip) || ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any);
    }
}
