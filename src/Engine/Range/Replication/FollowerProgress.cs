namespace GrainDb.Engine.Replication;

/// <summary>How well a replica keeps up, as its leader sees it.</summary>
internal enum FollowerProgress
{
    /// <summary>It answers, and has what was committed a moment ago.</summary>
    Current,

    /// <summary>It lacks nothing that is committed, but has not answered lately.</summary>
    Silent,

    /// <summary>It lacks records, and may have them in a moment: the leader is new, or has just missed it.</summary>
    CatchingUp,

    /// <summary>It lacks so much that a majority which needs it could not write now.</summary>
    Behind,
}
