namespace GrainDb.Interfaces.Ranges;

/// <summary>The role of a replica in its range.</summary>
public enum ReplicaRole : byte
{
    /// <summary>Receives the log from the leader.</summary>
    Follower,

    /// <summary>Serves the range, by the newest epoch.</summary>
    Leader,

    /// <summary>Receives the log in another region, and never votes.</summary>
    Reader,
}

/// <summary>The condition of a replica.</summary>
public enum ReplicaState : byte
{
    /// <summary>Not in memory. Its files have the state.</summary>
    Idle,

    /// <summary>Votes and stores data.</summary>
    Member,

    /// <summary>Stores data but does not vote.</summary>
    Recovering,

    /// <summary>
    /// The disk is full: the replica serves reads and refuses writes until there is space. Or the memory is exhausted:
    /// a follower logs records, but applies none and serves no reads.
    /// </summary>
    ReadOnly,

    /// <summary>A file is damaged or missing, or the disk failed. The replica serves nothing.</summary>
    Broken,

    /// <summary>Its node did not answer.</summary>
    Unreachable,

    /// <summary>
    /// Works, but lacks so much of the leader's log that it cannot help to commit. Only in the status of a range: a
    /// replica does not report it of itself.
    /// </summary>
    Behind,
}
