using System.Net;
using System.Net.Sockets;

namespace GrainDb.Shared;

/// <summary>
/// Looks host names up for the connections of one HTTP handler, and remembers the last answer for each. While the first
/// name server is silent, each lookup of glibc takes five seconds (<c>resolv.conf(5)</c>), which is longer than a
/// connection may take. So a lookup goes on when its caller gives up, and its addresses serve the next connections.
/// Thread-safe.
/// </summary>
/// <param name="lookUp">Asks the system's resolver.</param>
/// <param name="time">The clock.</param>
internal sealed class HostAddresses(Func<string, Task<IPAddress[]>> lookUp, TimeProvider time)
{
    /// <summary>How long a connection waits for a lookup before it takes the last addresses.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Older addresses may belong to another server by now. It is longer than the lifetime of a pooled connection, so
    /// the connection's successor has them.
    /// </summary>
    public static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Name> _names = new(StringComparer.OrdinalIgnoreCase);

    public HostAddresses()
        : this(Dns.GetHostAddressesAsync, TimeProvider.System) { }

    /// <summary>A <see cref="SocketsHttpHandler.ConnectCallback"/>.</summary>
    public async ValueTask<Stream> OpenAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var target = context.DnsEndPoint;
        var addresses = await FindAsync(target.Host, cancellationToken).ConfigureAwait(false);
        var socket = await AddressRace.ConnectAsync(addresses, target.Port, cancellationToken).ConfigureAwait(false);
        return new NetworkStream(socket, ownsSocket: true);
    }

    /// <exception cref="SocketException">
    /// The lookup has failed, or has not ended in time. The handler keeps this exception as the cause of its timeout,
    /// whereas it would replace an <see cref="OperationCanceledException"/>.
    /// </exception>
    public async Task<IPAddress[]> FindAsync(string host, CancellationToken cancellationToken)
    {
        if (IPAddress.TryParse(host, out var address))
            return [address]; // resolved endpoints come and go, and must not be remembered as names
        Name name;
        Task<IPAddress[]> lookup;
        IPAddress[]? last;
        bool isOverdue;
        lock (_gate)
        {
            name = _names.GetValueOrDefault(host) ?? (_names[host] = new());
            if (name.Lookup is not { IsCompleted: false })
                _ = ObserveAsync(name.Lookup = LookUpAsync(host, name));
            (lookup, isOverdue) = (name.Lookup, name.Overdue == name.Lookup);
            last = RecentAddressesOf(name);
        }

        var wait = last is null ? Timeout.InfiniteTimeSpan : Patience;
        if (!isOverdue)
            await ObserveAsync(lookup.WaitAsync(wait, time, cancellationToken)).ConfigureAwait(false);
        if (lookup.IsCompleted)
            return await lookup.ConfigureAwait(false);
        lock (_gate)
            name.Overdue = lookup;
        return last
            ?? throw new SocketException(
                (int)SocketError.TryAgain,
                $"The DNS lookup of {host} did not end in time. Check the name servers of this machine."
            );
    }

    /// <summary>Waits without throwing. All callers may be gone when a lookup fails.</summary>
    private static async Task ObserveAsync(Task task) =>
        await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task<IPAddress[]> LookUpAsync(string host, Name name)
    {
        try
        {
            var addresses = await lookUp(host).ConfigureAwait(false);
            lock (_gate)
                (name.Addresses, name.AnsweredAt) = (addresses, time.GetTimestamp());
            return addresses;
        }
        catch (SocketException failure) when (failure.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData)
        {
            // The name is gone, so its last addresses may have another owner.
            lock (_gate)
                name.Addresses = null;
            throw;
        }
        catch (SocketException failure)
            when (failure.SocketErrorCode is SocketError.TryAgain && RecentAddressesOf(name) is { } last)
        {
            // The name servers have failed, which says nothing about the name.
            return last;
        }
    }

    private IPAddress[]? RecentAddressesOf(Name name)
    {
        lock (_gate)
            return time.GetElapsedTime(name.AnsweredAt) <= MaxAge ? name.Addresses : null;
    }

    /// <summary>What is known about one host name. Requires the gate.</summary>
    private sealed class Name
    {
        /// <summary>The newest lookup, which all callers share while it runs.</summary>
        public Task<IPAddress[]>? Lookup { get; set; }

        /// <summary>
        /// A lookup that somebody has waited for in vain. Nobody waits for it again, so the last attempt of a call ends
        /// with an error that names the lookup, and not with the call's time limit.
        /// </summary>
        public Task? Overdue { get; set; }

        /// <summary>The result of the last lookup that succeeded; null if the name has gone since.</summary>
        public IPAddress[]? Addresses { get; set; }

        public long AnsweredAt { get; set; }
    }
}
