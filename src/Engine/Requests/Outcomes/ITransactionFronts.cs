using GrainDb.Engine.Time;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>The grains of transactions. A node of 0.4.0 keeps its own in them, and finds all others by them.</summary>
internal interface ITransactionFronts
{
    /// <summary>Activates the grain of a transaction that has begun here. False if another one has its id.</summary>
    Task<bool> TryOpenAsync(TransactionId transaction, TimeBudget budget);

    /// <inheritdoc cref="Coordinators.AskAsync"/>
    Task<object?> AskAsync(CoordinatorCall call, TimeBudget budget, CancellationToken cancellationToken);
}
