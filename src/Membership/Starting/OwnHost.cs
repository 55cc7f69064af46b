using System.Net;
using System.Net.Sockets;

namespace GrainDb.Membership.Starting;

/// <summary>This host, as other nodes reach it.</summary>
/// <param name="Name">A host name, or the address as text.</param>
/// <param name="Address">The address to bind. Orleans knows silos by addresses only.</param>
internal sealed record OwnHost(string Name, IPAddress Address)
{
    /// <summary>Of several addresses of a name it takes one off loopback, and IPv4 before IPv6.</summary>
    /// <exception cref="FormatException">The text stands for no single host.</exception>
    public static OwnHost Resolve(string text)
    {
        if (IPAddress.TryParse(text, out var address))
        {
            return address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any)
                ? throw new FormatException("must be the one address at which other nodes reach this one")
                : new OwnHost(address.ToString(), address);
        }

        if (Uri.CheckHostName(text) != UriHostNameType.Dns || text.Length > NodeAddressing.MaxHostLength)
            throw new FormatException("must be an IP address or a host name");
        try
        {
            address = Dns.GetHostAddresses(text)
                .OrderBy(IPAddress.IsLoopback)
                .ThenBy(found => found.AddressFamily != AddressFamily.InterNetwork)
                .First();
            return !IPAddress.IsLoopback(address) || text.Equals("localhost", StringComparison.OrdinalIgnoreCase)
                ? new OwnHost(text, address)
                : throw new FormatException(
                    $"the name stands for {address} here, which no other host reaches; "
                        + "correct /etc/hosts, or give the address"
                );
        }
        catch (Exception exception) when (exception is SocketException or InvalidOperationException)
        {
            throw new FormatException($"the name has no address: {exception.Message}", exception);
        }
    }

    /// <summary><c>HOST:PORT</c>.</summary>
    public string WithPort(int port) =>
        Name.Contains(':', StringComparison.Ordinal) ? $"[{Name}]:{port}" : $"{Name}:{port}";
}
