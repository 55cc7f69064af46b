namespace GrainDb.Interfaces.Nodes;

/// <summary>How much of its memory budget a node uses. Each level includes what the lower ones do.</summary>
public enum MemoryLevel
{
    /// <summary>Up to 70 %.</summary>
    Ample,

    /// <summary>Above 70 %: the node collects garbage more often, and unloads idle ranges early.</summary>
    Tight,

    /// <summary>Above 100 %, and then until it is below 90 %: the node refuses writes, but not deletes.</summary>
    Full,

    /// <summary>Above 110 %: the node also refuses deletes that need memory.</summary>
    Overfull,

    /// <summary>Above 125 %: followers leave records in their logs, and eventual replicas take no values.</summary>
    Exhausted,
}
