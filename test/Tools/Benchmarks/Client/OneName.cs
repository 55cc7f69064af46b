using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using GrainDb.Client;

namespace GrainDb.Benchmarks.Client;

/// <summary>
/// Gives a client one name for nodes that listen at several ports of this machine, without DNS or a relay. The name is
/// <c>localhost</c>, which their certificates have. It has an address for each node, as a headless service of
/// Kubernetes does. Connections to the name itself go to the nodes in turn, as those to an ordinary service do.
/// </summary>
internal sealed class OneName(IPEndPoint[] nodes)
{
    /// <summary>Stands before a connection string that lists the nodes.</summary>
    public const string Prefix = "one-name:";

    private const string Name = "localhost";

    /// <summary>The client sees these addresses. No connection goes to them.</summary>
    private readonly IPAddress[] _addresses = [.. nodes.Select((_, index) => IPAddress.Parse($"127.0.1.{index + 1}"))];

    private int _connections;

    /// <summary>Is not inlined, so that the other sides also run on the client of an earlier release.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static GrainDbClient Connect(string connection)
    {
        var options = GrainDbClientOptions.Parse(connection[Prefix.Length..]);
        var urls = options.Endpoints.Select(endpoint => new Uri(endpoint)).ToArray();
        var name = new OneName([.. urls.Select(url => IPEndPoint.Parse(url.Authority))]);
        options.Endpoints = [$"{urls[0].Scheme}://{Name}:{urls[0].Port}"];
        options.LookUp = _ => Task.FromResult(name._addresses);
        options.ConfigureHandler = handler => handler.ConnectCallback = name.OpenAsync;
        return new(options);
    }

    private async ValueTask<Stream> OpenAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var host = context.DnsEndPoint.Host;
        var node =
            host == Name
                ? Interlocked.Increment(ref _connections) % nodes.Length
                : Array.IndexOf(_addresses, IPAddress.Parse(host));
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(nodes[node], cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
