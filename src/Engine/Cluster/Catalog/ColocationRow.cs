using System.Text.Json.Serialization;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// The groups of ranges that commit together, and so are led by one node. A range is in at most one group. Nothing that
/// splits, merges or moves a range has to write this row, because each view of the catalog checks which of its
/// members still count.
/// </summary>
internal sealed record ColocationRow(LeaderGroup[] Groups)
{
    /// <summary>Whether a node may lead a range for its group's sake, wherever the ring has put the primary.</summary>
    public static bool MayLead(CatalogSnapshot snapshot, RangeDescriptor range, string node) =>
        snapshot.Balancer is not { IsOff: true }
        && snapshot.FindActive(range.Keyspace) is { Keyspace: { Family: KeyspaceFamily.Strong, IsSystem: false } }
        && snapshot.FindMove(range.Id) is not { IsReached: false }
        && (!range.IsPinned || range.PinnedOn == node)
        && range.On(node) is not null
        && snapshot.FindNode(node) is { State: NodeState.Active } row
        && row.Region == snapshot.RuleOf(range)?.Home
        && row.Region == snapshot.RegionOf(range.Replicas[0].Node);

    /// <summary>The ranges whose membership still counts, each with its group's node.</summary>
    public IEnumerable<RangeDescriptor> FindColocated(CatalogSnapshot snapshot)
    {
        foreach (var group in Groups.Where(group => group.EndedAt is null))
        {
            foreach (var member in group.Members)
            {
                if (
                    snapshot.FindRange(member.Range) is { } range
                    && range.Generation == member.Generation
                    && MayLead(snapshot, range, group.Node)
                )
                    yield return range with
                    {
                        ColocatedOn = group.Node,
                    };
            }
        }
    }
}

/// <summary>Ranges that one node should lead. A group that has ended stays listed for its pause.</summary>
/// <param name="Node">That node.</param>
/// <param name="Members">The ranges.</param>
/// <param name="Since">When the group was formed, or last grew.</param>
internal sealed record LeaderGroup(string Node, ColocatedRange[] Members, DateTimeOffset Since)
{
    /// <summary>When it ended because it was quiet or its node was overloaded; null while it lasts.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>How many groups of these ranges have ended so in a row. The pause doubles with each.</summary>
    public int Ends { get; init; }

    public IEnumerable<RangeId> Ranges => Members.Select(member => member.Range);
}

/// <summary>A range of a <see cref="LeaderGroup"/>.</summary>
/// <param name="Range">The range.</param>
/// <param name="Generation">Its generation when it joined. A split or a merge raises it.</param>
internal sealed record ColocatedRange(RangeId Range, long Generation);
