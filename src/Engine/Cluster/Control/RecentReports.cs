using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Control;

/// <summary>
/// The last report of each node. One report serves all ranges, so a node that hangs with many ranges causes no more
/// calls than with one. Not thread-safe.
/// </summary>
internal sealed class RecentReports
{
    private readonly Dictionary<string, (Dictionary<RangeId, ReplicaReport>? Replicas, TimeSpan Arrived)> _last = new(
        StringComparer.Ordinal
    );
    private readonly HashSet<string> _awaited = new(StringComparer.Ordinal);

    /// <summary>Null if no report of the node has arrived since then.</summary>
    public IReadOnlyDictionary<RangeId, ReplicaReport>? Find(string node, TimeSpan since) =>
        _last.TryGetValue(node, out var last) && last.Arrived >= since ? last.Replicas : null;

    /// <summary>Whether the caller should ask the node now. It must then call <see cref="Add"/>.</summary>
    public bool TryRequest(string node, TimeSpan pause, TimeSpan now) =>
        (!_last.TryGetValue(node, out var last) || now - last.Arrived >= pause) && _awaited.Add(node);

    /// <summary>Takes a node's answer; null if it gave none.</summary>
    public void Add(string node, NodeReport? report, TimeSpan now)
    {
        _awaited.Remove(node);
        _last[node] = (report?.Replicas.ToDictionary(replica => replica.Range), now);
    }
}
