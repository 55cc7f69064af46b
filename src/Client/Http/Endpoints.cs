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
    private readonly Endpoint[] _endpoints;

    /// <summary>The endpoints, the preferred one first.</summary>
    private Endpoint[] _ranked;
    private long _rotation;

    public Endpoints(IEnumerable<string> addresses, TimeProvider time)
    {
        _time = time;
        _ranked = _endpoints = [.. addresses.Select(address => new Endpoint(Check(address)))];
        if (_endpoints.Length == 0)
            throw new ArgumentException(
                "There is no endpoint; name at least one, like http://localhost:8080.",
                nameof(addresses)
            );
    }

    public int Count => _endpoints.Length;

    public bool AreAllUntrusted => Array.TrueForAll(_endpoints, endpoint => endpoint.IsUntrusted);

    public IReadOnlyList<Endpoint> All => _endpoints;

    public IEnumerable<string> Addresses => _endpoints.Select(endpoint => endpoint.Address);

    /// <summary>
    /// Prefers near endpoints from now on. Those that are about as near as the nearest keep the user's order.
    /// </summary>
    /// <param name="roundTrips">For each of <see cref="Addresses"/>; null if it did not answer.</param>
    public void Rank(IReadOnlyList<TimeSpan?> roundTrips)
    {
        var near = (roundTrips.Min() * 1.5) + Noise;
        Endpoint[] ranked =
        [
            .. _endpoints
                .Zip(roundTrips)
                .OrderBy(pair => pair.Second <= near ? TimeSpan.Zero : pair.Second ?? TimeSpan.MaxValue)
                .Select(pair => pair.First),
        ];
        lock (_lock)
            _ranked = ranked;
    }

    /// <param name="leader">
    /// Is chosen if it works, and is in the region of the nearest one. A node there finds out sooner than the client
    /// that another region is cut off.
    /// </param>
    /// <param name="among">Limits the choice, and holds for at least one endpoint; null for all.</param>
    public Endpoint Choose(Endpoint? leader = null, Predicate<Endpoint>? among = null)
    {
        lock (_lock)
        {
            if (
                leader is { IsBalancer: false }
                && !_ranked[0].IsBalancer
                && leader.Region == _ranked[0].Region
                && (leader.Rest == TimeSpan.Zero || leader.DeservesTrial)
            )
            {
                leader.DeservesTrial = false;
                return leader;
            }
            var now = _time.GetUtcNow();
            var ranked = among is null ? _ranked : Array.FindAll(_ranked, among);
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
        public string Address { get; } = address;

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

        public override string ToString() => Address;
    }
}
