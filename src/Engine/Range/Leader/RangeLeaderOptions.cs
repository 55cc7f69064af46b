using GrainDb.Engine.State;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Ranges;

/// <summary>The options of a leader.</summary>
/// <param name="Descriptor">The range.</param>
/// <param name="Partitioning">The partitioning of its keyspace.</param>
/// <param name="Node">The node's stable name.</param>
/// <param name="Region">The node's region.</param>
/// <param name="MaxValueBytes">
/// The largest value in bytes, up to <see cref="KeyLimits.AbsoluteMaxValueBytes"/>. System keyspaces always have that.
/// </param>
/// <param name="Nonce">
/// A random number for each campaign. It distinguishes a restarted leader from its predecessor.
/// </param>
/// <param name="Schedule">Runs the flush loop on a thread that may block.</param>
/// <param name="Time">The monotonic clock.</param>
/// <param name="Recovery">Resolves transactions that stay prepared for too long.</param>
internal sealed record RangeLeaderOptions(
    RangeDescriptor Descriptor,
    KeyspacePartitioning Partitioning,
    string Node,
    string Region,
    int MaxValueBytes,
    Guid Nonce,
    Action<Action> Schedule,
    TimeProvider Time,
    ITransactionRecovery Recovery
)
{
    /// <summary>What the leader promises for idempotency keys.</summary>
    public IdempotencyBounds Idempotency { get; init; } = IdempotencyBounds.Default;

    /// <summary>Returns the unique rules of the keyspace, as this node knows them now; null for none.</summary>
    public Func<IReadOnlyList<UniqueRegistration>?> UniqueRules { get; init; } = static () => null;
}
