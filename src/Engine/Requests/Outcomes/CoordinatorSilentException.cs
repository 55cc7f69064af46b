using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>No node that answers has the transaction. A silent one may have it, and may still get the call.</summary>
internal sealed class CoordinatorSilentException(TransactionId transaction)
    : TimeoutException($"no node that responds has transaction {transaction}");
