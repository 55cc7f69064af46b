using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// Finds the outcome of transactions that are prepared in a range, and resolves them in all ranges. A range's leader
/// hands over the transactions that it finds when it begins to lead, that are older than a second, or for which another
/// request waits. It repeats this until they are resolved. It also hands over its own commits for several ranges if no
/// coordinator has reported that all ranges have them.
/// </summary>
internal interface ITransactionRecovery
{
    /// <summary>
    /// Begins the recovery of a transaction. Fast, non-blocking and idempotent; never throws. Called without a lock, on
    /// the thread of a tick. If the transaction is undecided and not old enough to be aborted, this does nothing,
    /// because the leader will call again.
    /// </summary>
    /// <param name="participants">All ranges of the transaction, with the anchor first.</param>
    /// <param name="deadline">The transaction cannot be decided at a higher timestamp.</param>
    /// <param name="prepared">
    /// The prepare timestamp of the intent that was found. If it is old enough, the coordinator is considered lost.
    /// </param>
    void Recover(TransactionId transaction, RangeId[] participants, Timestamp deadline, Timestamp prepared);

    /// <summary>
    /// Sends a commit to the other participants again, and tells its anchor when all have confirmed. Has the same
    /// properties as <see cref="Recover"/>.
    /// </summary>
    /// <param name="resolution">The commit.</param>
    /// <param name="others">The other participants.</param>
    /// <param name="anchor">The range that decided it.</param>
    void Finish(Resolution resolution, RangeId[] others, RangeId anchor);

    /// <summary>
    /// Asks the anchor of a prepared transaction for its decision, and sends a decision to the participants. Aborts
    /// nothing. Called without a lock; never throws.
    /// </summary>
    /// <param name="participants">All ranges of the transaction, with the anchor first.</param>
    /// <param name="deadline">The transaction cannot be decided at a higher timestamp.</param>
    /// <returns>True if the anchor has no decision; false if it has one or does not answer.</returns>
    Task<bool> IsUndecidedAsync(TransactionId transaction, RangeId[] participants, Timestamp deadline) =>
        Task.FromResult(true);

    /// <summary>
    /// Returns the unreachable region without which an anchor cannot answer; null if there is none. Fast and
    /// non-blocking: called with the replica's gate.
    /// </summary>
    string? UnreachableRegionOf(RangeId anchor) => null;
}

/// <summary>Does nothing. For ranges without transactions.</summary>
internal sealed class NoTransactionRecovery : ITransactionRecovery
{
    /// <summary>The only instance.</summary>
    public static readonly NoTransactionRecovery Instance = new();

    private NoTransactionRecovery() { }

    /// <inheritdoc/>
    public void Recover(TransactionId transaction, RangeId[] participants, Timestamp deadline, Timestamp prepared) { }

    /// <inheritdoc/>
    public void Finish(Resolution resolution, RangeId[] others, RangeId anchor) { }
}
