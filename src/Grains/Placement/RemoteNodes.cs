using System.Collections.Immutable;

namespace GrainDb.Grains.Placement;

/// <summary>A node of another region.</summary>
/// <param name="Region">Its region.</param>
/// <param name="Silo">Its silo while it answers on its link; null while it does not.</param>
internal readonly record struct RemoteNode(string Region, SiloAddress? Silo);

/// <summary>
/// The nodes of other regions, as their links show them. They are in no membership table of this node. Empty if the
/// database has one Orleans cluster.
/// </summary>
internal sealed class RemoteNodes
{
    private ImmutableDictionary<string, RemoteNode> _all = ImmutableDictionary.Create<string, RemoteNode>(
        StringComparer.Ordinal
    );

    /// <summary>By name. The instance is replaced with each change.</summary>
    public ImmutableDictionary<string, RemoteNode> All => Volatile.Read(ref _all);

    /// <summary>
    /// Whether each link has had its first chance. Before that, a region that does not answer is only not connected
    /// yet.
    /// </summary>
    public bool IsSettled
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    public void Set(string name, RemoteNode node) =>
        ImmutableInterlocked.Update(ref _all, all => all.SetItem(name, node));

    public void Remove(string name) => ImmutableInterlocked.TryRemove(ref _all, name, out _);
}
