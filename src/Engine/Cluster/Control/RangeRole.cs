namespace GrainDb.Engine.Control;

/// <summary>What a node can be for a range. In a silo, each role has a grain that lives as long as it lasts.</summary>
internal enum RangeRole
{
    /// <summary>It forwards calls to the leader.</summary>
    Address,

    Leader,

    /// <summary>It has a replica of a strong range in memory.</summary>
    Replica,

    EventualReplica,
}
