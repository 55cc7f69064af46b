using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace GrainDb.Grains.Placement.Links;

/// <summary>
/// The network between regions whose nodes are all in this process. Each node listens on a free port of the loopback
/// address.
/// </summary>
/// <param name="regions">The region of each node.</param>
/// <param name="delay">What a message takes from one region to another.</param>
internal sealed class LoopbackRegions(IReadOnlyDictionary<string, string> regions, TimeSpan delay)
{
    private readonly ConcurrentDictionary<string, IPEndPoint> _listening = new(StringComparer.Ordinal);

    /// <summary>The network as one node has it.</summary>
    public IRegionNetwork Of(string node) =>
        new Member(
            _listening,
            node,
            regions.Where(other => other.Value != regions[node]).ToDictionary(StringComparer.Ordinal),
            delay
        );

    private sealed class Member(
        ConcurrentDictionary<string, IPEndPoint> listening,
        string name,
        IReadOnlyDictionary<string, string> others,
        TimeSpan delay
    ) : IRegionNetwork
    {
        public IReadOnlyDictionary<string, string> Nodes => others;

        public TimeSpan Delay => delay;

        public bool CanBeCut => false;

        /// <summary>No link can be cut silently here, so silence only means that the machine is busy.</summary>
        public TimeSpan Silence => TimeSpan.FromSeconds(30);

        public async Task<Stream> ConnectAsync(string node, CancellationToken cancellationToken)
        {
            var address = listening.GetValueOrDefault(node) ?? throw new IOException($"node {node} does not run");
            var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            try
            {
                await socket.ConnectAsync(address, cancellationToken);
                return new NetworkStream(socket, ownsSocket: true);
            }
            catch
            {
                socket.Dispose();
                throw;
            }
        }

        public IDisposable Listen(Func<Stream, Task> serve)
        {
            var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start();
            AcceptAsync(listener, listening[name] = (IPEndPoint)listener.LocalEndpoint, serve).Ignore();
            return listener;
        }

        /// <summary>Ends with an exception when the listener is disposed.</summary>
        private async Task AcceptAsync(TcpListener listener, IPEndPoint address, Func<Stream, Task> serve)
        {
            try
            {
                while (true)
                    ServeAsync(await listener.AcceptSocketAsync(), serve).Ignore();
            }
            finally
            {
                listening.TryRemove(KeyValuePair.Create(name, address));
            }
        }

        private static async Task ServeAsync(Socket socket, Func<Stream, Task> serve)
        {
            await using var stream = new NetworkStream(socket, ownsSocket: true);
            socket.NoDelay = true;
            await serve(stream);
        }
    }
}
