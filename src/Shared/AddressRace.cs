using System.Net;
using System.Net.Sockets;

namespace GrainDb.Shared;

/// <summary>
/// Connects to the first address of a name that accepts (RFC 8305). .NET tries them one after the other, so a silent
/// one would use up the time of all. On Windows even a closed port is silent for two seconds.
/// </summary>
internal static class AddressRace
{
    /// <summary>How long an attempt runs before the next address is tried beside it.</summary>
    private static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(100);

    /// <exception cref="SocketException">All addresses have failed. It tells of the last failure.</exception>
    public static async Task<Socket> ConnectAsync(IPAddress[] addresses, int port, CancellationToken cancellationToken)
    {
        var untried = new Queue<IPAddress>(Alternate(addresses).Where(IsSupported));
        if (untried.Count == 0)
            throw new SocketException((int)SocketError.NoData);

        using var over = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var running = new List<Task<Socket>>();
        try
        {
            while (true)
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (untried.TryDequeue(out var address))
                    running.Add(AttemptAsync(new IPEndPoint(address, port), over.Token));
                List<Task> events = [.. running];
                if (untried.Count > 0)
                    events.Add(Task.Delay(HeadStart, over.Token));

                if (await Task.WhenAny(events).ConfigureAwait(false) is not Task<Socket> ended)
                    continue;
                running.Remove(ended);
                if (ended.Exception is null || running.Count + untried.Count == 0)
                    return await ended.ConfigureAwait(false);
            }
        }
        finally
        {
            await over.CancelAsync().ConfigureAwait(false);
            await ((Task)Task.WhenAll(running)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (var late in running.Where(attempt => attempt.IsCompletedSuccessfully))
                (await late.ConfigureAwait(false)).Dispose();
        }
    }

    /// <summary>IPv6 and IPv4 take turns, so that a family without a route costs one head start.</summary>
    internal static IEnumerable<IPAddress> Alternate(IPAddress[] addresses) =>
        addresses
            .GroupBy(address => address.AddressFamily)
            .SelectMany(family => family.Index())
            .OrderBy(each => each.Index)
            .Select(each => each.Item);

    private static bool IsSupported(IPAddress address) =>
        address.AddressFamily != AddressFamily.InterNetworkV6 || Socket.OSSupportsIPv6;

    private static async Task<Socket> AttemptAsync(IPEndPoint endpoint, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(endpoint, cancellationToken).ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
