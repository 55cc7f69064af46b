using GrainDb.Engine.Time;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>The grains of transactions. A call reaches another region through them if its node seems down.</summary>
internal interface ITransactionFronts
{
    /// <inheritdoc cref="Coordinators.AskAsync"/>
    Task<object?> AskAsync(CoordinatorCall call, TimeBudget budget, CancellationToken cancellationToken);
}
