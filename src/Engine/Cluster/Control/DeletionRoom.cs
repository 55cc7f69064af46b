using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Control;

/// <summary>
/// Judges by the reports of nodes whether the ranges of a keyspace can be closed. A deletion frees nothing before all
/// are, so one that runs out of room would keep the reserve from all others. The sizes are estimates. One caller.
/// </summary>
internal sealed class DeletionRoom(IReadOnlyList<RangeDescriptor> ranges, WalOptions wal)
{
    /// <summary>The record that closes a range may need a new segment of one page.</summary>
    private const long OpenedBytes = 4 << 10;

    /// <summary>A replica that nobody has used needs a directory and its first files.</summary>
    private const long UnopenedBytes = 16 << 10;

    /// <summary>For the deletion's writes of the catalog.</summary>
    private const long CatalogBytes = 16 << 10;

    private readonly Dictionary<NodeFacts, long> _needed = [];

    /// <summary>Names the full disks that leave a range without a majority; null if there are none.</summary>
    public string? Explain(RangeDescriptor range, Func<string, NodeFacts> factsOf)
    {
        var answered = range.Nodes.Where(node => factsOf(node).Replicas is not null).ToList();
        var full = answered.FindAll(node => factsOf(node).FreeBytes < NeededOn(factsOf(node)));
        return full.Count == 0 || (answered.Count - full.Count) * 2 > range.Replicas.Length
            ? null
            : string.Join("; ", full.Select(Describe));

        string Describe(string node) =>
            $"the disk of node {node} has {factsOf(node).FreeBytes} bytes free, "
            + $"and the deletion needs {NeededOn(factsOf(node))} before it gives any back";
    }

    private long NeededOn(NodeFacts node)
    {
        if (_needed.TryGetValue(node, out var needed))
            return needed;
        var own = ranges.Where(range => node.Replicas!.ContainsKey(range.Id)).ToList();
        var unopened = own.Count(range => node.Replicas![range.Id].IsUnopened);
        return _needed[node] =
            (unopened > 0 ? wal.FirstSegmentFloor : wal.AwaitedFloor)
            + CatalogBytes
            + (unopened * UnopenedBytes)
            + ((own.Count - unopened) * OpenedBytes);
    }
}
