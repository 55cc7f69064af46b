using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Transactions;

/// <inheritdoc/>
internal sealed class TransactionFronts(IGrainFactory grains, TimeProvider time) : ITransactionFronts
{
    public Task<object?> AskAsync(CoordinatorCall call, TimeBudget budget, CancellationToken cancellationToken) =>
        SendAsync(grains.GetGrain<ITransactionGrain>(call.Transaction.ToString()), call, budget.LeftForCallee)
            .WaitAsync(budget.Left, time, cancellationToken);

    private static async Task<object?> SendAsync(ITransactionGrain grain, CoordinatorCall call, TimeSpan timeout) =>
        call.Verb switch
        {
            CoordinatorVerb.Find => await grain.FindAsync(),
            CoordinatorVerb.Read => await grain.ReadAsync(call.Keyspace, call.Key, timeout),
            CoordinatorVerb.Scan => await grain.ScanAsync(call.Keyspace, call.Query!, timeout),
            CoordinatorVerb.Write => await grain.WriteAsync(call.Keyspace, call.Write!, timeout),
            CoordinatorVerb.Delete => await grain.DeleteAsync(call.Keyspace, call.Write!, timeout),
            CoordinatorVerb.KeepAlive => await grain.KeepAliveAsync(),
            CoordinatorVerb.Commit when call.Writes is [] => await grain.CommitAsync(call.Idempotency, timeout),
            CoordinatorVerb.Rollback => await grain.RollbackAsync(timeout),
            _ => throw new ArgumentOutOfRangeException(nameof(call), call.Verb, "a grain does not take this call"),
        };
}
