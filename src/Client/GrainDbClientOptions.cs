using System.Globalization;
using System.Net;

namespace GrainDb.Client;

/// <summary>Settings of a <see cref="GrainDbClient"/>.</summary>
public sealed class GrainDbClientOptions
{
    private const int LongestTimeoutSeconds = 60;

    /// <summary>Addresses of nodes, such as <c>http://localhost:8080</c>.</summary>
    /// <remarks>
    /// <para>
    /// A user and a password in an endpoint are ignored. The client uses the proxy of the environment, but never for
    /// <c>localhost</c> and loopback addresses.
    /// </para>
    /// <para>
    /// A new connection may take two seconds, including its DNS lookup. If a name has several addresses, the client
    /// tries the next one after 100 ms, and the first connection wins. If a lookup takes more than half a second, or
    /// fails, the client uses the addresses that the name had within the last ten minutes. If it knows none, it retries
    /// the call until the lookup has ended, within the call's timeout.
    /// </para>
    /// </remarks>
    public required IReadOnlyList<string> Endpoints { get; set; }

    /// <summary>The API key, which every request carries as <c>Authorization: Bearer</c>. Null for none.</summary>
    public string? ApiKey { get; set; }

    /// <summary>
    /// Timeout of a call with all its attempts, from 1 ms to 60 s; 10 s by default. A watch has none. An interactive
    /// transaction has its own, and this one for each of its requests.
    /// </summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Whether the client measures the round trip to its endpoints and uses the nearest one that works; true by
    /// default. It then also sends a call for a key to that key's leader, if that is one of its endpoints in the same
    /// region. If false, it uses the first one that works.
    /// </summary>
    /// <remarks>
    /// The client measures every 30 seconds, in the background, for as long as it is in use. Endpoints that are about
    /// equally near keep the order in which you named them. One that has failed gets another try after 1 to 10 seconds.
    /// </remarks>
    public bool PreferNearest { get; set; } = true;

    /// <summary>
    /// Whether each IP address of an endpoint's host name becomes an endpoint; false by default. Set it if one name
    /// stands for all nodes, as that of a headless service in Kubernetes does. The client keeps the name for TLS and
    /// the header <c>Host</c>, and follows changes of its addresses. As with any list of endpoints, a call's first
    /// attempt then gets only half of <see cref="Timeout"/>. A name that is reached through a proxy stays one endpoint.
    /// </summary>
    /// <remarks>
    /// <para>
    /// While the client is in use, it looks the name up in the background every ten seconds, and up to once a second
    /// while an endpoint fails. The first calls of a client, and those after a minute without calls, wait up to half a
    /// second for the lookup. An address that has left the name gets no new calls, but calls, watches and transactions
    /// that are under way there go on.
    /// </para>
    /// <para>
    /// If a lookup fails or is slow, the client keeps the last addresses for up to ten minutes. Without TLS it drops
    /// them at once if the name no longer exists. While it knows none, it treats the name as one endpoint. The
    /// addresses of a name that bypasses the proxy, such as one in <c>NO_PROXY</c>, bypass it too.
    /// </para>
    /// </remarks>
    public bool ResolveEndpoints { get; set; }

    /// <summary>
    /// Whether concurrent calls to one endpoint share requests; true by default. Each keeps its own outcome and
    /// timeout. Turn it off for a proxy that must see each call.
    /// </summary>
    /// <remarks>
    /// A call goes alone if it has more than 8 KiB, or belongs to a trace that is recorded. Shared calls carry no trace
    /// id. A get that finds more than 64 KiB is sent again alone, and so counts twice for the rate limit of the API
    /// key. If you cancel one shared call, the node does not learn of it.
    /// </remarks>
    public bool ShareRequests { get; set; } = true;

    /// <summary>
    /// A PEM file with the authorities that the client trusts in place of the system's, such as the cluster's
    /// <c>ca.pem</c>. The client reads it once, and still checks host names. It then downloads neither certificates nor
    /// revocation lists. Null for the authorities of the system.
    /// </summary>
    public string? CaFile { get; set; }

    /// <summary>Changes how the client connects, for example its proxy or its own certificate.</summary>
    public Action<SocketsHttpHandler>? ConfigureHandler { get; set; }

    /// <summary>Returns the addresses of a host. Tests and benchmarks replace it.</summary>
    internal Func<string, Task<IPAddress[]>> LookUp { get; set; } = Dns.GetHostAddressesAsync;

    /// <summary>
    /// Reads a connection string, such as
    /// <c>http://node1:8080,http://node2:8080;Key=…;CA=ca.pem;Timeout=5;PreferNearest=false</c>.
    /// </summary>
    /// <param name="connectionString">
    /// The endpoints, with or without <c>Endpoints=</c>, and any of these settings. <c>Timeout</c> is in seconds. Names
    /// ignore case.
    /// </param>
    /// <exception cref="ArgumentException">
    /// A part is wrong. The message does not quote it, because it may be the key.
    /// </exception>
    public static GrainDbClientOptions Parse(string connectionString)
    {
        ArgumentNullException.ThrowIfNull(connectionString);
        const StringSplitOptions Tidy = StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries;
        var options = new GrainDbClientOptions { Endpoints = [] };
        foreach (var (index, part) in connectionString.Split(';', Tidy).Index())
        {
            var (name, value) = part.Split('=', 2, StringSplitOptions.TrimEntries) is [var left, var right]
                ? (left, right)
                : (index == 0 ? "Endpoints" : "", part);
            switch (name.ToUpperInvariant())
            {
                case "ENDPOINT" or "ENDPOINTS":
                    options.Endpoints = [.. options.Endpoints, .. value.Split(',', Tidy)];
                    break;
                case "KEY" or "APIKEY":
                    options.ApiKey = value.Length == 0 ? null : value;
                    break;
                // After a comma, the key would be shown as part of the path.
                case "CA" or "CAFILE" when !value.Contains("Key=", StringComparison.OrdinalIgnoreCase):
                    options.CaFile = value.Length == 0 ? null : value;
                    break;
                case "TIMEOUT"
                    when double.TryParse(
                        value,
                        NumberStyles.AllowDecimalPoint,
                        CultureInfo.InvariantCulture,
                        out var seconds
                    ) && seconds is > 0 and <= LongestTimeoutSeconds:
                    options.Timeout = TimeSpan.FromSeconds(seconds);
                    break;
                case "SHAREREQUESTS" when bool.TryParse(value, out var shares):
                    options.ShareRequests = shares;
                    break;
                case "PREFERNEAREST" when bool.TryParse(value, out var prefers):
                    options.PreferNearest = prefers;
                    break;
                case "RESOLVEENDPOINTS" when bool.TryParse(value, out var resolves):
                    options.ResolveEndpoints = resolves;
                    break;
                default:
                    throw new ArgumentException(
                        $"Part {index + 1} of the connection string is wrong. Write it like "
                            + "http://node1:8080,http://node2:8080;Key=KEY;CA=ca.pem;Timeout=10;PreferNearest=true, "
                            + $"with a Timeout of at most {LongestTimeoutSeconds} seconds.",
                        nameof(connectionString)
                    );
            }
        }

        return options;
    }

    internal static GrainDbClientOptions Check(GrainDbClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        CheckTimeout(options.Timeout, nameof(options));
        if (options.ApiKey.AsSpan().ContainsAnyExceptInRange('!', '~'))
            throw new ArgumentException(
                $"{nameof(ApiKey)} has a space, a line break or another character that is not printable ASCII.",
                nameof(options)
            );
        return options;
    }

    internal static void CheckTimeout(TimeSpan timeout, string parameter)
    {
        if (timeout < TimeSpan.FromMilliseconds(1) || timeout > TimeSpan.FromSeconds(LongestTimeoutSeconds))
            throw new ArgumentException(
                $"{nameof(Timeout)} is {timeout}; it must be from 1 ms to {LongestTimeoutSeconds} s.",
                parameter
            );
    }
}
