using System.Net;
using GrainDb.Interfaces.Errors;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Configuration;
using Microsoft.Extensions.Primitives;
using ErrorCode = GrainDb.Interfaces.Errors.ErrorCode;

namespace GrainDb.Silo.Hosting;

/// <summary>
/// Refuses requests whose <c>Host</c> header does not name this server. Without API keys and this check, any web page
/// could read data from a server on loopback, through a host name that resolves to 127.0.0.1.
/// </summary>
internal sealed class HostNames(RequestDelegate next, ServerOptions options)
{
    private readonly List<StringSegment> _names =
    [
        "localhost",
        "127.0.0.1",
        "[::1]",
        options.Http.Host.Contains(':', StringComparison.Ordinal) ? $"[{options.Http.Host}]" : options.Http.Host,
        .. options.AllowedHosts,
        options.Values.Find(Settings.Advertise)?.Name ?? "localhost",
    ];

    public Task InvokeAsync(HttpContext context)
    {
        // Kestrel has checked its form; over HTTP/2 it is the authority. A browser never leaves it out.
        var host = context.Request.Headers.Host.ToString();
        return host.Length == 0 || HostString.MatchesAny(host, _names) || IsLocalAddress(host, context.Connection)
            ? next(context)
            : throw Unknown(new HostString(host).Host);
    }

    /// <summary>A server on 0.0.0.0 has addresses that no setting names. Probes and Prometheus use them.</summary>
    private static bool IsLocalAddress(string host, ConnectionInfo connection) =>
        IPEndPoint.TryParse(host, out var named)
        && named.Address.MapToIPv6().Equals(connection.LocalIpAddress?.MapToIPv6());

    private static GrainDbException Unknown(string host)
    {
        var name = host.Length <= NodeAddressing.MaxHostLength ? host : $"{host[..NodeAddressing.MaxHostLength]}…";
        return new(
            Failure.NotApplied(
                ErrorCode.InvalidRequest,
                $"The request is for host '{name}', which is not a name of this server. If it should be, "
                    + $"add it to the setting {Settings.AllowedHosts.Key} ({Settings.AllowedHosts.Option} {name})."
            )
        );
    }
}
