namespace GrainDb.Engine.Replication;

/// <summary>What a leader knows of one of its readers.</summary>
internal enum ReaderState
{
    /// <summary>It does not answer, or still copies what was logged before this leader knew it.</summary>
    Behind,

    /// <summary>It has that copy, and takes new records.</summary>
    Following,

    /// <summary>Its node says that the replica is gone for good.</summary>
    Lost,
}
