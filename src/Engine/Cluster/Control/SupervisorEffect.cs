namespace GrainDb.Engine.Control;

/// <summary>What a <see cref="RangeSupervisor"/> tells its driver to do.</summary>
internal abstract record SupervisorEffect
{
    /// <summary>Campaign on this node. It is repeated if the node has campaigned since it last knew a leader.</summary>
    public sealed record Campaign(ElectionReason Reason, bool IsRepeated) : SupervisorEffect;

    /// <summary>Step down, and ask this node to campaign.</summary>
    public sealed record HandOver(string Node, ElectionReason Reason) : SupervisorEffect;

    /// <summary>Step down, and answer the waiting requests at once, because no quorum will.</summary>
    public sealed record StepDown : SupervisorEffect;

    /// <summary>
    /// Read the catalog from its leader, and ask for the disks if <see cref="RangeFacts.NeedsDisks"/>. If the catalog
    /// cannot be read, report nothing.
    /// </summary>
    public sealed record ReadCatalog : SupervisorEffect;

    /// <summary>Run the step that the tick has named as due.</summary>
    public sealed record RunJobStep : SupervisorEffect;
}
