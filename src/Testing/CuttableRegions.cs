using GrainDb.Grains.Placement.Links;

namespace GrainDb.Testing;

/// <summary>
/// A node's way to other regions, on the <see cref="Network"/>. A cut in either direction breaks its connections, so
/// the nodes notice it without a timeout.
/// </summary>
internal sealed class CuttableRegions(IRegionNetwork open, Network network, NetworkMember member) : IRegionNetwork
{
    public IReadOnlyDictionary<string, string> Nodes => open.Nodes;

    public TimeSpan Silence => open.Silence;

    public async Task<Stream> ConnectAsync(string node, CancellationToken cancellationToken)
    {
        var target = network.RequireOpen(member, node);
        var stream = await open.ConnectAsync(node, cancellationToken);
        network.AddLink(member, target, stream);
        return stream;
    }

    public IDisposable Listen(Func<Stream, Task> serve) => member.IsDead ? Stream.Null : open.Listen(serve);
}
