namespace GrainDb.Engine.Ring;

/// <summary>A change of one region's ring. It adds, removes and re-weights nodes in one step.</summary>
/// <param name="Add">The nodes to add. None of them may be on the ring.</param>
/// <param name="Remove">Names of nodes to remove.</param>
/// <param name="Weights">New weights by name.</param>
public sealed record RingChange(
    IReadOnlyList<RingNode> Add,
    IReadOnlyList<string> Remove,
    IReadOnlyDictionary<string, double> Weights
)
{
    /// <summary>Returns the changed ring with the next version and the same virtual nodes per unit.</summary>
    /// <exception cref="InvalidRingException">
    /// A node to remove or re-weight is not on the ring, a node is named twice or both removed and re-weighted, a node
    /// to add is already on the ring, or the resulting ring is invalid.
    /// </exception>
    public HashRing ApplyTo(HashRing ring)
    {
        ArgumentNullException.ThrowIfNull(ring);
        var removed = new HashSet<string>(StringComparer.Ordinal);
        foreach (var name in Remove)
        {
            if (!ring.TryGetIndex(name, out _))
                throw new InvalidRingException($"Node '{name}' cannot be removed, because it is not on the ring.");
            if (!removed.Add(name))
                throw new InvalidRingException($"Node '{name}' is listed twice for removal.");
        }

        foreach (var name in Weights.Keys)
        {
            if (!ring.TryGetIndex(name, out _))
                throw new InvalidRingException(
                    $"Node '{name}' cannot get a new weight, because it is not on the ring."
                );
            if (removed.Contains(name))
                throw new InvalidRingException(
                    $"Node '{name}' cannot be removed and get a new weight in the same change."
                );
        }

        foreach (var node in Add)
        {
            if (ring.TryGetIndex(node.Name, out _))
                throw new InvalidRingException(
                    $"Node '{node.Name}' cannot be added, because it is already on the ring."
                );
        }

        var kept = ring
            .Nodes.Where(node => !removed.Contains(node.Name))
            .Select(node => Weights.TryGetValue(node.Name, out var weight) ? node with { Weight = weight } : node);
        return new(ring.Version + 1, kept.Concat(Add), ring.VirtualNodesPerUnit);
    }
}
