using GrainDb.Engine.Catalog;

namespace GrainDb.Engine.Jobs.Colocation;

/// <summary>One change of the <see cref="ColocationRow"/>.</summary>
/// <param name="Cause">Why it is made.</param>
/// <param name="Old">The groups that go.</param>
/// <param name="New">The group that replaces them; null for none.</param>
internal sealed record GroupChange(GroupCause Cause, IReadOnlyList<LeaderGroup> Old, LeaderGroup? New)
{
    /// <param name="snapshot">The view for which the change was decided.</param>
    public MetaChange ToRow(CatalogSnapshot snapshot)
    {
        var kept = snapshot.LeaderGroups.Except(Old);
        return MetaChange.Put(MetaRows.ColocationKey, new ColocationRow([.. New is null ? kept : kept.Append(New)]));
    }
}

internal enum GroupCause
{
    /// <summary>Ranges commit together, so they form a group or join one.</summary>
    Formed,

    /// <summary>Ranges no longer commit together.</summary>
    Quiet,

    /// <summary>The group's node is overloaded.</summary>
    Overloaded,

    /// <summary>The node may no longer lead a range, or the range is no longer the same.</summary>
    Changed,

    /// <summary>The pause of a group that has ended is long over.</summary>
    Forgotten,
}
