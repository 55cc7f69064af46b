using GrainDb.Interfaces.Ranges;

namespace GrainDb.Interfaces.Keyspaces;

/// <summary>The ranges of a keyspace, as one node knows them.</summary>
/// <param name="Node">The name of that node.</param>
/// <param name="Region">Its region.</param>
/// <param name="Ranges">The ranges, in the order of their keys.</param>
/// <param name="Leads">Whether the node leads a range.</param>
public sealed record KeyspaceLayout(
    string Node,
    string Region,
    IReadOnlyList<RangeDescriptor> Ranges,
    Func<RangeId, bool> Leads
)
{
    /// <summary>Whether all replicas are in one region, also those that are coming or leaving.</summary>
    public bool IsInOneRegion { get; init; }
}
