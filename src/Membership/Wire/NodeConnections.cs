using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using GrainDb.Membership.Files;
using GrainDb.Membership.Trust;
using GrainDb.Shared;

namespace GrainDb.Membership.Wire;

/// <summary>Opens connections to cluster ports.</summary>
internal static class NodeConnections
{
    private const int MaxAttempts = 8;

    /// <summary>Attempts to connect overlap, because TCP repeats its first packet only after a second.</summary>
    private static readonly TimeSpan AttemptPace = TimeSpan.FromMilliseconds(125);

    /// <summary>
    /// Opens a TLS connection to a known node: by its host name, and if that fails or is slow, at the address that it
    /// has bound. After a move either can be outdated, and lead to another node. So only the certificate decides.
    /// </summary>
    /// <param name="endpoint">The address that the node tells.</param>
    /// <param name="nodes">The entries with that address. There are several if a host has had several nodes.</param>
    /// <param name="newTls">Makes the options of one handshake.</param>
    public static async Task<SslStream> OpenAsync(
        DnsEndPoint endpoint,
        IReadOnlyList<NodeAddress> nodes,
        Func<SslClientAuthenticationOptions> newTls,
        CancellationToken cancellationToken
    )
    {
        var hosts = new Queue<string>(nodes.Select(node => node.Bound).OfType<string>().Prepend(endpoint.Host));
        using var over = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var attempts = new List<Task<SslStream>>();
        Task<SslStream>? winner = null;
        try
        {
            while (hosts.Count > 0 || !attempts.TrueForAll(attempt => attempt.IsCompleted))
            {
                List<Task> events = [.. attempts.Where(attempt => !attempt.IsCompleted)];
                if ((winner = attempts.Find(attempt => attempt.IsCompletedSuccessfully)) is not null)
                    break;
                if (hosts.TryDequeue(out var host))
                {
                    attempts.Add(OpenAtAsync(new DnsEndPoint(host, endpoint.Port), nodes, newTls(), over.Token));
                    events.AddRange([attempts[^1], Task.Delay(AttemptPace, over.Token)]);
                }

                if (events.Count > 0)
                    await Task.WhenAny(events);
            }

            // If all have failed, the failure of the name is told.
            winner ??= attempts.Find(attempt => attempt.IsCompletedSuccessfully) ?? attempts[0];
            return await winner;
        }
        finally
        {
            // The others are not waited for, because a resolver may not heed the cancellation.
            await over.CancelAsync();
            foreach (var other in attempts.Where(attempt => attempt != winner))
                CloseAsync(other).Ignore();
        }

        static async Task CloseAsync(Task<SslStream> late) => await (await late).DisposeAsync();
    }

    /// <summary>Opens a TCP connection to any address of a host.</summary>
    public static async ValueTask<Stream> ConnectAsync(DnsEndPoint endpoint, CancellationToken cancellationToken)
    {
        var addresses = await Dns.GetHostAddressesAsync(endpoint.Host, cancellationToken);
        using var over = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var attempts = new List<Task<Socket>>();
        try
        {
            while (attempts.Count < MaxAttempts)
            {
                // A name can stand for several nodes, some of them down. Each attempt begins at another one.
                Random.Shared.Shuffle(addresses);
                attempts.Add(AddressRace.ConnectAsync(addresses, endpoint.Port, over.Token));
                await Task.WhenAny([.. attempts, Task.Delay(AttemptPace, over.Token)]);
                if (attempts.Find(attempt => attempt.IsCompleted) is { } first)
                {
                    attempts.Remove(first);
                    return new NetworkStream(await first, ownsSocket: true);
                }
            }

            throw new TimeoutException("it accepts no connection");
        }
        finally
        {
            await over.CancelAsync();
            await ((Task)Task.WhenAll(attempts)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (var late in attempts.Where(attempt => attempt.IsCompletedSuccessfully))
                (await late).Dispose();
        }
    }

    private static async Task<SslStream> OpenAtAsync(
        DnsEndPoint endpoint,
        IReadOnlyList<NodeAddress> nodes,
        SslClientAuthenticationOptions tls,
        CancellationToken cancellationToken
    )
    {
        tls.TargetHost = "graindb"; // required, and not compared
        var stream = new SslStream(await ConnectAsync(endpoint, cancellationToken));
        try
        {
            await stream.AuthenticateAsClientAsync(tls, cancellationToken);
            var found = NodeCertificate.NodeOf((X509Certificate2)stream.RemoteCertificate!);
            return nodes.Any(node => node.Node == found)
                ? stream
                : throw new IOException($"node {found} responds at {nodes[0].Address}, not node {nodes[0].Node}");
        }
        catch
        {
            await stream.DisposeAsync();
            throw;
        }
    }
}
