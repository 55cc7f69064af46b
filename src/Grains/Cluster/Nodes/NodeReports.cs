using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Grains.Nodes;

/// <summary>The reports of some nodes, indexed: a look at all ranges asks for each replica several times.</summary>
/// <param name="byNode">Null for a node that did not answer.</param>
internal sealed class NodeReports(IReadOnlyDictionary<string, NodeReport?> byNode)
{
    private readonly ILookup<(string Node, RangeId Range, Guid Replica), ReplicaReport> _replicas = byNode
        .SelectMany(node => node.Value?.Replicas ?? [], (node, replica) => (Node: node.Key, Report: replica))
        .ToLookup(each => (each.Node, each.Report.Range, each.Report.Replica), each => each.Report);

    /// <summary>Null if the node did not answer, or was not asked.</summary>
    public NodeReport? this[string node] => byNode.GetValueOrDefault(node);

    public bool Holds(string node, RangeId range, Guid replica) => _replicas.Contains((node, range, replica));

    /// <summary>
    /// Finds the report of exactly this replica, not of another replica of the same range. Null if its node is silent.
    /// </summary>
    public ReplicaReport? Find(ReplicaDescriptor wanted, RangeId range)
    {
        if (this[wanted.Node] is null)
            return null;
        return _replicas[(wanted.Node, range, wanted.Id)].FirstOrDefault()
            ?? new ReplicaReport
            {
                Range = range,
                Replica = wanted.Id,
                State = ReplicaState.Broken,
                Detail = $"the node has no replica {wanted.Id}; it was removed, or the data directory was replaced",
            };
    }
}
