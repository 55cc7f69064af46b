using System.Diagnostics;
using System.Net;

namespace GrainDb.Client.Http;

/// <summary>
/// Chooses the endpoint of a request: the nearest one that works. One that failed rests, and then gets a single request
/// as a trial, while all others continue to go elsewhere. If the trial succeeds, the client is back.
/// </summary>
internal sealed class Endpoints
{
    public static readonly TimeSpan FirstRest = TimeSpan.FromSeconds(1);
    public static readonly TimeSpan LongestRest = TimeSpan.FromSeconds(10);

    /// <summary>A round trip that is longer than the shortest by less than a half and this much is noise.</summary>
    private static readonly TimeSpan Noise = TimeSpan.FromMilliseconds(0.5);

    /// <summary>After so many answers of one node, another one was its predecessor and not behind a balancer.</summary>
    private const int AnswersOfOneNode = 20;

    private readonly TimeProvider _time;
    private readonly Lock _lock = new();
    private readonly Func<Endpoint, Bundler>? _createBundler;

    /// <summary>The endpoints in the user's order. The array is replaced and never changed.</summary>
    private volatile Endpoint[] _endpoints = [];

    /// <summary>The endpoints, the preferred one first.</summary>
    private Endpoint[] _ranked = [];
    private long _rotation;

    /// <param name="addresses">The URLs that the user gave.</param>
    /// <param name="time">The clock.</param>
    /// <param name="createBundler">Null if calls share no requests.</param>
    public Endpoints(IEnumerable<string> addresses, TimeProvider time, Func<Endpoint, Bundler>? createBundler = null)
    {
        (_time, _createBundler) = (time, createBundler);
        Replace([.. addresses.Select(address => new Endpoint(Check(address)))]);
        if (_endpoints.Length == 0)
            throw new ArgumentException(
                "There is no endpoint; name at least one, like http://localhost:8080.",
                nameof(addresses)
            );
    }

    public int Count => _endpoints.Length;

    public bool AreAllUntrusted => Array.TrueForAll(_endpoints, endpoint => endpoint.IsUntrusted);

    /// <summary>The present endpoints. It is the same object until <see cref="Replace"/> changes them.</summary>
    public IReadOnlyList<Endpoint> All => _endpoints;

    /// <summary>
    /// Sets the endpoints. Calls that are under way at a removed one go on, so its bundler is not disposed. That needs
    /// no disposal, because its timer runs only while a call waits.
    /// </summary>
    public void Replace(Endpoint[] endpoints)
    {
        lock (_lock)
        {
            foreach (var endpoint in _endpoints.Except(endpoints))
                endpoint.IsRemoved = true;
            foreach (var endpoint in endpoints)
            {
                endpoint.IsRemoved = false;
                endpoint.Bundler ??= _createBundler?.Invoke(endpoint);
            }
            _endpoints = endpoints;
            SortByDistance();
        }
    }

    /// <summary>
    /// Prefers near endpoints from now on. Those that are about as near as the nearest keep the user's order.
    /// </summary>
    /// <param name="measured">The endpoints when the measurement began.</param>
    /// <param name="roundTrips">For each of them; null if it did not answer.</param>
    public void Rank(IReadOnlyList<Endpoint> measured, IReadOnlyList<TimeSpan?> roundTrips)
    {
        lock (_lock)
        {
            foreach (var (endpoint, roundTrip) in measured.Zip(roundTrips))
                endpoint.RoundTrip = roundTrip;
            SortByDistance();
        }
    }

    /// <param name="leader">
    /// Is chosen if it works, and is in the region of the nearest one. A node there finds out sooner than the client
    /// that another region is cut off.
    /// </param>
    /// <param name="route">Limits the choice; null for no limit.</param>
    public Endpoint Choose(Endpoint? leader = null, IncrementRoute? route = null)
    {
        lock (_lock)
        {
            if (
                leader is { IsBalancer: false, IsRemoved: false }
                && !_ranked[0].IsBalancer
                && leader.Region == _ranked[0].Region
                && (leader.Rest == TimeSpan.Zero || leader.DeservesTrial)
            )
            {
                leader.DeservesTrial = false;
                return leader;
            }
            var now = _time.GetUtcNow();
            var ranked = route is null ? _ranked : route.Limit(_ranked);
            foreach (var endpoint in ranked)
            {
                if (endpoint.Rest == TimeSpan.Zero)
                    return endpoint;
                if (endpoint.RestsUntil <= now)
                {
                    endpoint.RestsUntil = now + endpoint.Rest; // until the trial has ended, others go elsewhere
                    return endpoint;
                }
            }

            // All rest, as during an election: one is dead, and the others have answered 503. The dead one must not get
            // every attempt.
            return ranked[_rotation++ % ranked.Length];
        }
    }

    public void Succeeded(Endpoint endpoint)
    {
        lock (_lock)
            (endpoint.Rest, endpoint.IsUntrusted) = (TimeSpan.Zero, false);
    }

    /// <summary>Notes which node has answered at an endpoint.</summary>
    public void Identify(Endpoint endpoint, string node, string region)
    {
        lock (_lock)
        {
            endpoint.Suspicion =
                (endpoint.Node ?? node) == node ? Math.Max(0, endpoint.Suspicion - 1) : AnswersOfOneNode;
            (endpoint.Node, endpoint.Region, endpoint.DeservesTrial) = (node, region, endpoint.Rest > TimeSpan.Zero);
        }
    }

    public void Failed(Endpoint endpoint)
    {
        lock (_lock)
        {
            var now = _time.GetUtcNow();
            // Requests that were under way together fail together: that is one failure.
            if (endpoint.Rest == TimeSpan.Zero)
                endpoint.Rest = FirstRest;
            else if (endpoint.FailedAt + endpoint.Rest <= now)
                endpoint.Rest = endpoint.Rest * 2 < LongestRest ? endpoint.Rest * 2 : LongestRest;
            else
                return;
            endpoint.FailedAt = now;
            endpoint.RestsUntil = now + endpoint.Rest;
        }
    }

    private void SortByDistance()
    {
        Debug.Assert(_lock.IsHeldByCurrentThread);
        var near = (_endpoints.Min(endpoint => endpoint.RoundTrip) * 1.5) + Noise;
        _ranked =
        [
            .. _endpoints.OrderBy(each => each.RoundTrip <= near ? TimeSpan.Zero : each.RoundTrip ?? TimeSpan.MaxValue),
        ];
    }

    /// <summary>
    /// Drops the user and the password. HttpClient never sends them, but messages and spans would show them.
    /// </summary>
    private static string Check(string address) =>
        Uri.TryCreate(address, UriKind.Absolute, out var uri)
        && (uri.Scheme == Uri.UriSchemeHttp || uri.Scheme == Uri.UriSchemeHttps)
        && uri.Query.Length == 0
            ? uri.GetComponents(UriComponents.HttpRequestUrl, UriFormat.UriEscaped).TrimEnd('/')
            : throw new ArgumentException(
                $"'{WithoutSecret(address)}' is no endpoint; it must be like http://localhost:8080.",
                nameof(address)
            );

    /// <summary>
    /// A comma in the place of a semicolon makes <c>Key=…</c> an address. A comma in a password cuts the address
    /// before its <c>@</c>, so all that follows a colon and is no port can be secret.
    /// </summary>
    private static string WithoutSecret(string? address)
    {
        if (address?.Split('=', 2) is [var name, _] && !name.Contains(':', StringComparison.Ordinal))
            return $"{name}=…";
        address ??= "";
        var host = address.IndexOf("://", StringComparison.Ordinal) is >= 0 and var scheme ? scheme + 3 : 0;
        if (address.LastIndexOf('@') is >= 0 and var at)
            return $"{address[..Math.Min(host, at)]}…{address[at..].Split('=')[0]}";
        var colon = address.IndexOf(':', host);
        if (colon >= 0 && address.AsSpan(colon + 1).ContainsAnyExceptInRange('0', '9'))
            return $"{address[..colon]}:…";
        return address.Split('=', 2) is [var start, _] ? $"{start}=…" : address;
    }

    /// <param name="address">The address without a slash at its end.</param>
    internal sealed class Endpoint(string address)
    {
        private string _description = address;

        public string Address { get; } = address;

        /// <summary>
        /// The header <c>Host</c> if <see cref="Address"/> has an IP address in the place of a name; otherwise null.
        /// <see cref="SocketsHttpHandler"/> also uses that name for the TLS handshake and the certificate's check.
        /// </summary>
        public string? Host { get; private init; }

        /// <summary>Null if calls share no requests.</summary>
        public Bundler? Bundler { get; set; }

        /// <summary>Whether it is no longer one of <see cref="All"/>. Known ranges may still name it.</summary>
        public bool IsRemoved { get; set; }

        /// <summary>Null if it was not measured yet, or did not answer.</summary>
        public TimeSpan? RoundTrip { get; set; }

        /// <summary>Length of its rest; zero while it works.</summary>
        public TimeSpan Rest { get; set; }

        public DateTimeOffset RestsUntil { get; set; }

        public DateTimeOffset FailedAt { get; set; }

        /// <summary>Whether its last attempt ended because the client refused its certificate.</summary>
        public bool IsUntrusted { get; set; }

        /// <summary>
        /// The node that last answered there, and its region; null until <see cref="LayoutReader"/> has asked.
        /// </summary>
        public string? Node { get; set; }

        public string? Region { get; set; }

        /// <summary>Whether it has answered in the background since its last call as a leader.</summary>
        public bool DeservesTrial { get; set; }

        /// <summary>How often the same node must still answer there, after another one has.</summary>
        public int Suspicion { get; set; }

        public bool IsBalancer => Suspicion > 0;

        /// <summary>Returns a new endpoint for one address of this endpoint's host name.</summary>
        public Endpoint At(IPAddress ip)
        {
            var url = new Uri(Address);
            return new($"{url.Scheme}://{new IPEndPoint(ip, url.Port)}{url.AbsolutePath.TrimEnd('/')}")
            {
                Host = url.IsDefaultPort ? url.IdnHost : $"{url.IdnHost}:{url.Port}",
                _description = $"{Address} at {ip}",
            };
        }

        /// <param name="method">The method.</param>
        /// <param name="path">Path and query, encoded.</param>
        public HttpRequestMessage CreateRequest(HttpMethod method, string path) => AddHost(new(method, Address + path));

        public HttpRequestMessage AddHost(HttpRequestMessage request)
        {
            if (Host is not null)
                request.Headers.Host = Host;
            return request;
        }

        public override string ToString() => _description;
    }
}
