namespace GrainDb.Engine.Control;

/// <summary>What a <see cref="RangeSupervisor"/> learns.</summary>
internal abstract record SupervisorInput
{
    /// <summary><see cref="ControlOptions.TickInterval"/> has passed.</summary>
    public sealed record Tick(RangeFacts Facts, DueStep Due) : SupervisorInput;

    /// <summary>Answers <see cref="SupervisorEffect.ReadCatalog"/>.</summary>
    public sealed record CatalogRead(RangeFacts Facts) : SupervisorInput;

    /// <summary>Answers <see cref="SupervisorEffect.RunJobStep"/>, however the step has ended.</summary>
    public sealed record JobStepEnded : SupervisorInput;

    /// <summary>This node has stepped down, and asks another to campaign.</summary>
    public sealed record TransfereeAsked(string Node) : SupervisorInput;

    /// <summary>That node has won.</summary>
    public sealed record TransfereeElected(string Node) : SupervisorInput;
}

/// <summary>The kind of a job's step that waits for a range's leader.</summary>
internal enum DueStep
{
    None,

    /// <summary>A split or a change of voters. It goes before a handover.</summary>
    Voters,

    /// <summary>A change of readers. A handover goes first.</summary>
    Readers,
}
