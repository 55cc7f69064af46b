namespace GrainDb.Engine.Wal;

/// <summary>How much of a full disk's reserves a batch may use. Each kind leaves room for the following ones.</summary>
internal enum LogRoom
{
    /// <summary>None.</summary>
    Unreserved,

    /// <summary>
    /// Records that a leader has sent. A threshold can only follow them, so a follower tries to take them.
    /// </summary>
    Sent,

    /// <summary>
    /// The same, if the range cannot go on without this follower. A leader's records that give space back get this
    /// much too, so that followers with equally full disks can take them.
    /// </summary>
    Awaited,

    /// <summary>A GC threshold, without which no space returns.</summary>
    Threshold,

    /// <summary>A leader's first record, without which nothing can be read.</summary>
    LeaderStart,
}
