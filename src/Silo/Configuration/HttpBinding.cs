using System.Net;

namespace GrainDb.Silo.Configuration;

/// <summary>An address and port for HTTP.</summary>
/// <param name="Host">The host in the setting, without brackets: <c>localhost</c> or an address.</param>
/// <param name="Address">The address to bind; null for <c>localhost</c>, which binds both loopback addresses.</param>
/// <param name="Port">Port, above 0.</param>
internal sealed record HttpBinding(string Host, IPAddress? Address, int Port)
{
    public string Scheme { get; init; } = Uri.UriSchemeHttp;

    /// <summary>Whether the setting asked for any free port.</summary>
    public bool IsAnyPort { get; init; }

    public bool IsHttps => Scheme == Uri.UriSchemeHttps;

    public bool IsLoopback => Address is null || IPAddress.IsLoopback(Address);

    /// <summary>The URL in the ready line.</summary>
    public string Url =>
        Host.Contains(':', StringComparison.Ordinal) ? $"{Scheme}://[{Host}]:{Port}" : $"{Scheme}://{Host}:{Port}";

    /// <summary>
    /// The URL in the list of nodes. A wildcard would be the same for all nodes, so the node's own address replaces it
    /// where it includes that.
    /// </summary>
    internal string UrlAt(IPAddress own) =>
        IPAddress.IPv6Any.Equals(Address)
        || (IPAddress.Any.Equals(Address) && own.AddressFamily == Address.AddressFamily)
            ? (this with { Host = own.ToString() }).Url
            : Url;
}
