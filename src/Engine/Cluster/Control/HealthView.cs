using System.Collections.Immutable;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Control;

/// <summary>
/// What one node thinks of all nodes. Immutable. Which nodes are up or cut off comes from the membership. All else is a
/// hint, so no safety rule may depend on it.
/// </summary>
internal sealed class HealthView(ImmutableDictionary<string, NodeVerdict> nodes)
{
    public ImmutableDictionary<string, NodeVerdict> Nodes { get; } = nodes;

    public bool IsAnySuspected { get; } = nodes.Values.Any(node => node.IsSuspected);

    public bool IsAnyCutOff { get; } = nodes.Values.Any(node => node.IsCutOff);

    /// <summary>The nodes that are up, by name.</summary>
    public IEnumerable<string> Up => Nodes.Keys.Where(node => this[node].IsUp).Order(StringComparer.Ordinal);

    /// <summary>An unknown node is dead.</summary>
    public NodeVerdict this[string node] => Nodes.GetValueOrDefault(node);

    /// <summary>Whether a node should get leaderships. Nothing else decides that.</summary>
    public bool CanLead(string node) =>
        this[node] is { IsUp: true, IsSilent: false, IsStopping: false, HasWrongClock: false };

    /// <summary>The nodes that are up: first those that can lead, last the silent ones, else in their order.</summary>
    public IEnumerable<string> Rank(IEnumerable<string> order) =>
        order.Where(node => this[node].IsUp).OrderBy(node => (!CanLead(node), this[node].IsSilent));

    /// <summary>The first of <see cref="Rank"/>; null if no node is up.</summary>
    public string? FirstToLead(IEnumerable<string> order) => Rank(order).FirstOrDefault();

    /// <summary>Names the unreachable regions of the voters if those leave them no majority; otherwise null.</summary>
    public string? FindCutOff(ReplicaDescriptor[] voters)
    {
        if (!IsAnyCutOff)
            return null;
        var regions = voters.Select(voter => this[voter.Node].CutOffRegion).OfType<string>().ToList();
        return regions.Count > 0 && regions.Count * 2 >= voters.Length
            ? string.Join(" and ", regions.Distinct(StringComparer.Ordinal))
            : null;
    }
}
