using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>
/// The coordinators of interactive transactions, as one node reaches them. Each call is sent once. It can fail as the
/// calls of <c>INodes</c> do, or with a <see cref="CoordinatorSilentException"/>. If the transaction's node is gone,
/// another node answers that it has no such transaction.
/// </summary>
internal interface ICoordinators
{
    /// <summary>Whether no node answers of the region that began a transaction.</summary>
    bool IsCutOff(TransactionId transaction);

    /// <summary>Whether no node that answers will decide a transaction. False for one of another region.</summary>
    Task<bool> IsOrphanAsync(TransactionId transaction);

    /// <summary>Returns null if the node that answers did not begin the transaction.</summary>
    Task<TransactionView?> FindAsync(TransactionId transaction, TimeBudget budget, CancellationToken cancellationToken);

    Task<CommitResult> CommitAsync(
        TransactionId transaction,
        IdempotencyStamp? idempotency,
        TimeBudget budget,
        CancellationToken cancellationToken
    );

    Task<Failure?> RollbackAsync(TransactionId transaction, TimeBudget budget, CancellationToken cancellationToken);
}
