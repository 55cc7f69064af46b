using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Control;

/// <summary>What one node knows of a range at one moment.</summary>
/// <param name="Self">The node.</param>
/// <param name="Order">The voters in the node's copy of the catalog, best first; empty if it lacks the range.</param>
/// <param name="Replica">The node's replica.</param>
/// <param name="Health">Its view of all nodes.</param>
internal sealed record RangeFacts(string Self, ReplicaDescriptor[] Order, ReplicaFacts Replica, HealthView Health)
{
    /// <summary>The node is stopping.</summary>
    public bool IsDraining { get; init; }

    /// <summary>The range needs a leader even without requests.</summary>
    public bool IsAlwaysLed { get; init; }

    /// <summary>The nodes to which the range is moving; null if it is not.</summary>
    public string[]? MoveTarget { get; init; }

    /// <summary>The node's disk is full. The replica's log may still have room in its last segment.</summary>
    public bool IsNodeFull { get; init; }

    /// <summary>
    /// The disks of the voters' nodes, if <see cref="NeedsDisks"/>; otherwise null, and all are taken to have room.
    /// </summary>
    public IReadOnlyDictionary<string, DiskState>? Disks { get; init; }

    /// <summary>Equal disks fill together, so a leader with a full one must know the others before it goes.</summary>
    public bool NeedsDisks => Replica.State == LeaderState.Leading && (IsNodeFull || Replica.IsDiskFull);

    public IEnumerable<string> VoterNodes =>
        Replica.Voters.Select(voter => voter.Node).Distinct(StringComparer.Ordinal);

    public IEnumerable<string> Nodes => Order.Select(voter => voter.Node);
}
