namespace GrainDb.Engine.Control;

/// <summary>Why a node campaigns. The names appear in logs 1302 and 1304, and travel between nodes.</summary>
/// <remarks>
/// It travels in Orleans' request context, because a new grain method for it would need a second way for released
/// nodes.
/// </remarks>
internal enum ElectionReason
{
    /// <summary>A request found no leader.</summary>
    Request,

    /// <summary>The lease of the leader ended without a heartbeat.</summary>
    LeaderSilent,

    /// <summary>The range holds sagas or leases, or spans regions, and had no leader.</summary>
    AlwaysLed,

    /// <summary>The leader had no quorum, and stepped down.</summary>
    NoQuorum,

    /// <summary>This node is the first in the range's order that can lead.</summary>
    Preferred,

    /// <summary>The leader's disk was full.</summary>
    LeaderFull,

    /// <summary>The leader's node is stopping.</summary>
    Drain,

    /// <summary>An operator transferred the leadership, or deactivated its grain.</summary>
    Operator,

    /// <summary>The transferee of a handover did not win.</summary>
    TransferFailed,

    /// <summary>The range is changing its nodes.</summary>
    Move,

    /// <summary>The range is being split, or was split off.</summary>
    Split,

    /// <summary>A forced failover or a recovery created the range.</summary>
    Failover,

    /// <summary>A replica is lost or damaged, or lacks records.</summary>
    Repair,

    /// <summary>The idle range has old versions to collect.</summary>
    Collection,

    /// <summary>A node is searching for the outcome of a transaction.</summary>
    TransactionSearch,

    /// <summary>A node of another region asked. Such calls carry no reason.</summary>
    Remote,
}
