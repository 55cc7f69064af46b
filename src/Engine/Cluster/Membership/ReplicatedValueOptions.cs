using GrainDb.Engine.Replication;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Membership;

/// <summary>The identity and the surroundings of a <see cref="ReplicatedValue"/>.</summary>
/// <param name="Replica">The node, and an id that belongs to these files alone.</param>
/// <param name="Directory">The replica's own directory.</param>
/// <param name="IsFirst">
/// Whether the group began with this replica as its only voter. Every other replica waits until a leader adds it.
/// </param>
/// <param name="NewNonce">Draws a random number for a campaign.</param>
/// <param name="Schedule">Runs work on a thread that may block.</param>
/// <param name="Time">The clocks.</param>
internal sealed record ReplicatedValueOptions(
    ReplicaDescriptor Replica,
    string Directory,
    bool IsFirst,
    Func<Guid> NewNonce,
    Action<Action> Schedule,
    TimeProvider Time
)
{
    /// <summary>Times and bounds.</summary>
    public ReplicationOptions Replication { get; init; } =
        ReplicationOptions.Default with
        {
            LongestBatchRest = TimeSpan.Zero,
        };

    /// <inheritdoc cref="Wal.WalOptions.NeedsDirectory"/>
    internal bool NeedsDirectory { get; init; }

    /// <inheritdoc cref="Wal.WalOptions.Ends"/>
    internal Wal.LogEnds? Ends { get; init; }
}
