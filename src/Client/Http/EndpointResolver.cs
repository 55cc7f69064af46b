using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using GrainDb.Shared;

namespace GrainDb.Client.Http;

/// <summary>
/// Replaces each endpoint that has a host name by one endpoint for each address of that name
/// (<see cref="GrainDbClientOptions.ResolveEndpoints"/>, docs/protocols/clients.md). It looks the names up in the
/// background, and only while the client is in use. A name without known addresses stays an endpoint itself, so its
/// calls report why the lookup fails. Thread-safe.
/// </summary>
internal sealed class EndpointResolver
{
    /// <summary>Finds nodes that were added, which no failure would show.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>Replaces <see cref="Interval"/> when an endpoint has failed, because its node may have moved.</summary>
    public static readonly TimeSpan IntervalAfterFailure = TimeSpan.FromSeconds(1);

    /// <summary>
    /// After so long without calls, the next ones wait for the lookups, because all nodes may have moved meanwhile.
    /// </summary>
    public static readonly TimeSpan IdleAfter = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Endpoints _endpoints;
    private readonly Func<string, Task<IPAddress[]>> _lookUp;
    private readonly Predicate<Uri> _usesProxy;
    private readonly TimeProvider _time;
    private readonly Source[] _sources;
    private Task _awaited = Task.CompletedTask;
    private long _dueAt = long.MinValue;
    private long? _refreshedAt;

    /// <param name="endpoints">Still has the endpoints that the user gave.</param>
    /// <param name="lookUp">Asks the system's resolver.</param>
    /// <param name="usesProxy">Whether requests for a URL go through a proxy.</param>
    /// <param name="time">The clock.</param>
    public EndpointResolver(
        Endpoints endpoints,
        Func<string, Task<IPAddress[]>> lookUp,
        Predicate<Uri> usesProxy,
        TimeProvider time
    )
    {
        (_endpoints, _lookUp, _usesProxy, _time) = (endpoints, lookUp, usesProxy, time);
        _sources = [.. endpoints.All.Select(endpoint => new Source(endpoint))];
    }

    /// <summary>Ends when the lookups that have begun have ended, and does not fail.</summary>
    public Task Lookups
    {
        get
        {
            lock (_gate)
                return Task.WhenAll(_sources.Select(source => source.Lookup));
        }
    }

    /// <summary>Starts the lookups if the last ones are old.</summary>
    /// <returns>
    /// What a call should wait for before it chooses an endpoint. It is complete unless the client is new or was idle,
    /// takes at most <see cref="HostAddresses.Patience"/>, and does not fail.
    /// </returns>
    public Task RefreshIfDue()
    {
        var now = _time.GetTimestamp();
        if (now >= Volatile.Read(ref _dueAt))
            Refresh(now);
        return _awaited;
    }

    /// <summary>Brings the next lookups forward.</summary>
    public void NoteFailure()
    {
        lock (_gate)
        {
            if (_refreshedAt is { } last)
                Volatile.Write(ref _dueAt, After(last, IntervalAfterFailure));
        }
        _ = RefreshIfDue();
    }

    private void Refresh(long now)
    {
        using var apart = ExecutionContext.SuppressFlow(); // it is no part of the caller's trace
        lock (_gate)
        {
            if (now < _dueAt)
                return;
            foreach (var source in _sources.Where(source => source.Url.HostNameType == UriHostNameType.Dns))
            {
                // Such old addresses may belong to another server by now.
                if (_time.GetElapsedTime(source.AnsweredAt, now) > HostAddresses.MaxAge)
                    Publish(source, []);
                if (source.Lookup.IsCompleted)
                    source.Lookup = Task.Run(() => LookUpAsync(source));
            }

            if (_refreshedAt is not { } last || _time.GetElapsedTime(last, now) > IdleAfter)
                _awaited = WaitForLookupsAsync();
            _refreshedAt = now;
            // This comes last, because a call that sees it reads the task to wait for without the gate.
            Volatile.Write(ref _dueAt, After(now, Interval));
        }
    }

    private async Task WaitForLookupsAsync() =>
        await Lookups.WaitAsync(HostAddresses.Patience, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task LookUpAsync(Source source)
    {
        IPAddress[] addresses = [];
        try
        {
            // A proxy looks the name up itself, and this machine's answer may mean nothing there.
            if (!_usesProxy(source.Url))
            {
                addresses = await _lookUp(source.Url.IdnHost);
                if (addresses.Length == 0 && source.IsVerified)
                    return;
            }
        }
        catch (SocketException unknown)
            when (unknown.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData && !source.IsVerified)
        {
            // Its addresses may belong to another server now, which would get the API key.
        }
        catch (Exception)
        {
            // With TLS the last addresses stay even if the name is unknown. Kubernetes says that while no pod is ready,
            // and such pods still serve some calls. The user's proxy can throw anything, and no caller would get it.
            return;
        }

        lock (_gate)
        {
            source.AnsweredAt = _time.GetTimestamp();
            Publish(source, addresses);
        }
    }

    /// <summary>
    /// Sets the addresses of a name; with none, the name itself is the endpoint. An address that stays keeps its
    /// endpoint and its place, because name servers rotate their answers.
    /// </summary>
    private void Publish(Source source, IPAddress[] addresses)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        var kept = Array.FindAll(source.Resolved, each => addresses.Contains(each.Address));
        var added = addresses.Except(kept.Select(each => each.Address)).ToArray();
        if (added.Length == 0 && kept.Length == source.Resolved.Length)
            return;
        source.Resolved = [.. kept, .. added.Select(address => (address, source.Given.At(address)))];
        _endpoints.Replace([
            .. _sources.SelectMany(each => each.Resolved.Select(pair => pair.Endpoint).DefaultIfEmpty(each.Given)),
        ]);
    }

    private long After(long timestamp, TimeSpan span) =>
        timestamp + (long)(span.TotalSeconds * _time.TimestampFrequency);

    /// <summary>An endpoint that the user gave, and what is known about its name. Requires the gate.</summary>
    private sealed class Source(Endpoints.Endpoint given)
    {
        public Endpoints.Endpoint Given { get; } = given;

        public Uri Url { get; } = new(given.Address);

        /// <summary>Whether a certificate would reveal another server at one of its addresses.</summary>
        public bool IsVerified => Url.Scheme == Uri.UriSchemeHttps;

        public (IPAddress Address, Endpoints.Endpoint Endpoint)[] Resolved { get; set; } = [];

        public long AnsweredAt { get; set; }

        /// <summary>The newest lookup. It cannot be cancelled, so no other one begins while it runs.</summary>
        public Task Lookup { get; set; } = Task.CompletedTask;
    }
}
