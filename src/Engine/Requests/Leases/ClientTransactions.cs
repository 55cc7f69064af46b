using GrainDb.Engine.Keys;
using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Leases;

/// <summary>Runs a client's one-request transaction, which may name leases or have an idempotency key.</summary>
internal sealed class ClientTransactions(
    TransactDispatcher runs,
    RefusalRanges refusals,
    LeaseStore leased,
    TimeProvider time
)
{
    public ValueTask<TransactResult> RunAsync(
        TransactRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        request.Writes is not PackedWrites && request.Writes.Any(static write => write.Lease is not null)
            ? new(leased.TransactAsync(request, timeout, cancellationToken))
        : request is { Idempotency: { } stamp, Writes.Count: > 0 }
            ? TransactStampedAsync(request, stamp, new(time, timeout), cancellationToken)
        : runs.RunAsync(request, timeout, cancellationToken);

    private ValueTask<TransactResult> TransactStampedAsync(
        TransactRequest request,
        IdempotencyStamp stamp,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) =>
        new FinalRefusal(refusals, stamp, FinalRefusal.KeysOf(request), budget).TransactAsync(
            () => runs.RunAsync(request, budget.Left, cancellationToken),
            cancellationToken
        );
}
