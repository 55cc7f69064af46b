using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Control;

/// <summary>The state of a node's replica, as far as it decides who leads.</summary>
internal sealed record ReplicaFacts
{
    public LeaderState State { get; init; }

    /// <summary>The voters in the replica's log, if this node leads or a region is cut off.</summary>
    public ReplicaDescriptor[] Voters { get; init; } = [];

    /// <summary>The node that the replica followed last.</summary>
    public string? LeaderNode { get; init; }

    /// <summary>The node that the last leader named as the next, while no other leads; otherwise null.</summary>
    public string? Transferee { get; init; }

    /// <inheritdoc cref="ReplicaAcceptor.SinceVoteForTransferee"/>
    public TimeSpan? SinceVoteForTransferee { get; init; }

    /// <summary>How long ago the last lease that the replica granted has ended; negative while it runs.</summary>
    public TimeSpan LeaseOverFor { get; init; }

    /// <summary>A leader's disk is full.</summary>
    public bool IsDiskFull { get; init; }

    /// <summary>A leader has a damaged run, which it can get repaired only as a follower.</summary>
    public bool IsDamaged { get; init; }

    /// <summary>A follower whose leader is silent has no memory to apply records.</summary>
    public bool IsPaused { get; init; }

    /// <summary>A leader's followers that have all records, sound runs, and room on their disks.</summary>
    public ReplicaDescriptor[] CaughtUp { get; init; } = [];

    /// <summary>Those that lack only the newest batch. Under full load one is always on its way.</summary>
    public ReplicaDescriptor[] KeepingUp { get; init; } = [];

    /// <summary>Those of <see cref="CaughtUp"/> and <see cref="KeepingUp"/> whose memory is full.</summary>
    public ReplicaDescriptor[] WithFullMemory { get; init; } = [];

    /// <summary>Does not take a healthy follower's gate: one replica that loads must not delay all ranges.</summary>
    /// <param name="replica">Null if it is not in memory.</param>
    /// <param name="leader">The leader or candidate on it; null if there is none.</param>
    /// <param name="health">The node's view of all nodes.</param>
    public static ReplicaFacts Of(ReplicaAcceptor? replica, RangeLeader? leader, HealthView health)
    {
        if (replica is null)
            return new();
        if (leader is { IsStopped: false, HasLease: true })
            return OfLeader(leader);
        return new()
        {
            State = leader switch
            {
                null => replica.ExpectsLeader ? LeaderState.Following : LeaderState.None,
                { IsStopped: true } => LeaderState.Stopping,
                { ShouldGiveUp: true } => LeaderState.WithoutQuorum,
                _ => LeaderState.Unconfirmed,
            },
            Voters = health.IsAnyCutOff ? replica.Configuration.Voters : [],
            LeaderNode = replica.LeaderNode,
            Transferee = replica is { ExpectsLeader: false, Transferee: { Length: > 0 } named } ? named : null,
            SinceVoteForTransferee = replica.SinceVoteForTransferee,
            LeaseOverFor = replica.LeaseOverFor,
            IsPaused =
                leader is null && replica.ExpectsLeader && replica.LeaseOverFor > TimeSpan.Zero && replica.IsPaused,
        };
    }

    private static ReplicaFacts OfLeader(RangeLeader leader)
    {
        var configuration = leader.Configuration;
        ReplicaDescriptor[] caughtUp = [.. configuration.Members.Where(member => leader.IsCaughtUp(member.Id))];
        ReplicaDescriptor[] keepingUp =
        [
            .. configuration.Members.Where(member => !caughtUp.Contains(member) && leader.KeepsUp(member.Id)),
        ];
        return new()
        {
            State = LeaderState.Leading,
            Voters = configuration.Voters,
            IsDiskFull = leader.FullReason is not null,
            IsDamaged = leader.Replica.HasDamagedRun,
            CaughtUp = caughtUp,
            KeepingUp = keepingUp,
            WithFullMemory = [.. caughtUp.Concat(keepingUp).Where(member => leader.IsMemoryFull(member.Id))],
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
