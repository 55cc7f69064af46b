using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Control;

/// <summary>Begins and ends the leaderships on a node's replicas, one at a time for each range.</summary>
internal interface ILeaderHost
{
    /// <summary>Whether the node is stopping.</summary>
    bool IsLeaving { get; }

    /// <summary>The strong ranges whose replicas are in memory.</summary>
    IEnumerable<RangeId> OpenRanges { get; }

    /// <summary>The leaders that take requests here, as they are now.</summary>
    IEnumerable<RangeLeader> Leaders { get; }

    /// <summary>Null if the replica is not in memory.</summary>
    ReplicaAcceptor? FindOpen(RangeId range);

    /// <summary>The leader that takes requests here; null if there is none.</summary>
    RangeLeader? FindLeader(RangeId range);

    /// <summary>The same, or one that campaigns or is stopping.</summary>
    RangeLeader? FindContender(RangeId range);

    /// <summary>
    /// The voters for which an idle range must wake: this node's, if it has lost its vote, or those that lacked records
    /// when the last leader ended here. Null for none.
    /// </summary>
    ReplicaDescriptor[]? FindLeftBehind(RangeId range);

    /// <summary>Campaigns unless a leader serves here. Only <see cref="LeaderCampaign"/> calls this.</summary>
    /// <returns>Why this node does not lead; null if it does.</returns>
    Task<Failure?> LeadAsync(RangeDescriptor descriptor, KeyspacePartitioning partitioning, ElectionReason reason);

    /// <summary>Ends a leadership, and tells the replicas the transferee's name; empty for none.</summary>
    Task HandOverAsync(RangeLeader leader, string transferee);

    /// <summary>Waits for the end of a campaign or a handover that is under way here.</summary>
    Task AttemptEndedAsync(RangeId range, TimeSpan timeout);
}
