using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Control;

/// <summary>The state of a node's replica, as far as it decides who leads.</summary>
internal sealed record ReplicaFacts
{
    public LeaderState State { get; init; }

    /// <summary>The voters in the replica's log.</summary>
    public ReplicaDescriptor[] Voters { get; init; } = [];

    /// <summary>The node that the replica followed last.</summary>
    public string? LeaderNode { get; init; }

    /// <summary>The node that the last leader named as the next, while no other leads; otherwise null.</summary>
    public string? Transferee { get; init; }

    /// <summary>How long ago the last lease that the replica granted has ended; negative while it runs.</summary>
    public TimeSpan LeaseOverFor { get; init; }

    /// <summary>A leader's node has no room for writes, or a follower's has no memory to apply them.</summary>
    public bool IsFull { get; init; }

    /// <summary>A leader's followers that have all records, and room on their disks.</summary>
    public ReplicaDescriptor[] CaughtUp { get; init; } = [];

    /// <summary>Those of <see cref="CaughtUp"/> whose memory is full.</summary>
    public ReplicaDescriptor[] WithFullMemory { get; init; } = [];

    /// <param name="replica">Null if it is not in memory.</param>
    /// <param name="leader">The leader or candidate on it; null if there is none.</param>
    public static ReplicaFacts Of(ReplicaAcceptor? replica, RangeLeader? leader)
    {
        if (replica is null)
            return new();
        var configuration = replica.Configuration;
        ReplicaDescriptor[] caughtUp = leader is null
            ? []
            : [.. configuration.Members.Where(member => leader.IsCaughtUp(member.Id))];
        return new()
        {
            State = leader switch
            {
                null => replica.ExpectsLeader ? LeaderState.Following : LeaderState.None,
                { IsStopped: true } => LeaderState.Stopping,
                { HasLease: true } => LeaderState.Leading,
                { ShouldGiveUp: true } => LeaderState.WithoutQuorum,
                _ => LeaderState.Unconfirmed,
            },
            Voters = configuration.Voters,
            LeaderNode = replica.LeaderNode,
            Transferee = replica is { ExpectsLeader: false, Transferee: { Length: > 0 } named } ? named : null,
            LeaseOverFor = replica.LeaseOverFor,
            IsFull = leader is null ? replica.IsPaused : leader.FullReason is not null,
            CaughtUp = caughtUp,
            WithFullMemory = Array.FindAll(caughtUp, member => leader!.IsMemoryFull(member.Id)),
        };
    }
}

/// <summary>Who leads a range, as one of its replicas sees it.</summary>
internal enum LeaderState
{
    /// <summary>The replica has heard no leader, or the last one has released its lease.</summary>
    None,

    /// <summary>Another node leads, or has fallen silent.</summary>
    Following,

    /// <summary>This node campaigns, or leads and waits for a quorum.</summary>
    Unconfirmed,

    /// <summary>This node leads with a lease.</summary>
    Leading,

    /// <summary>This node has waited too long for a quorum.</summary>
    WithoutQuorum,

    /// <summary>This node's leader is finishing its last requests.</summary>
    Stopping,
}
