using GrainDb.Engine.Replication;

namespace GrainDb.Engine.Control;

/// <summary>What a node's own replica has heard of its leader. Reading it takes no lock.</summary>
/// <param name="Leader">The leader that it follows; null if it has none, or is not in memory.</param>
/// <param name="Transferee">The node that a leader named when it stepped down; otherwise null.</param>
/// <param name="LeaseOverFor">How long ago the last lease has ended; negative while it runs.</param>
/// <param name="Lease">The duration of a lease.</param>
internal readonly record struct LeaderHint(string? Leader, string? Transferee, TimeSpan LeaseOverFor, TimeSpan Lease)
{
    /// <summary>The leader, while its lease runs.</summary>
    public string? Serving => LeaseOverFor < TimeSpan.Zero ? Leader : null;

    /// <summary>
    /// Whether the replica will hear of the next leader. After three leases of silence it may have lost its vote or its
    /// place.
    /// </summary>
    public bool IsTrusted => Leader is not null && LeaseOverFor < Lease * 2;

    public static LeaderHint Of(ReplicaAcceptor? replica) =>
        replica switch
        {
            null => default,
            { ExpectsLeader: true } => new(
                replica.LeaderNode,
                null,
                replica.LeaseOverFor,
                replica.Options.LeaseDuration
            ),
            { Transferee: { Length: > 0 } next } when replica.LeaseOverFor < replica.Options.LeaseDuration => new(
                null,
                next,
                replica.LeaseOverFor,
                replica.Options.LeaseDuration
            ),
            _ => default,
        };
}
