namespace GrainDb.Engine.Storage;

/// <summary>What a node has of a replica.</summary>
internal enum LifeState
{
    /// <summary>Its files.</summary>
    Idle,

    /// <summary>Its files, and the replica in memory.</summary>
    Open,

    /// <summary>Something that cannot be used as it is. The replica may still be in memory.</summary>
    Broken,

    /// <summary>Nothing any more. Final.</summary>
    Removed,
}

/// <summary>What an operator should hear of a replica, each time with a reason.</summary>
internal enum LifeNews
{
    /// <summary>It broke.</summary>
    Broken,

    /// <summary>It cannot be opened now. That may pass by itself.</summary>
    NotOpened,

    /// <summary>It was broken for the reason, was opened again, and can be used.</summary>
    Reopened,

    /// <summary>Memory ran out. It will be opened again from its files.</summary>
    OutOfMemory,
}
