namespace GrainDb.Engine.Jobs;

/// <summary>When a loop begins in a node's start. Loops stop in the opposite order.</summary>
internal enum LoopStage
{
    /// <summary>While the data directory is being opened.</summary>
    Storage,

    /// <summary>Before the first call of another node.</summary>
    Replicas,

    /// <summary>Before the node draws a timestamp.</summary>
    Clocks,

    /// <summary>When the node can call others.</summary>
    Work,
}
