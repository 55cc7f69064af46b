using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Outcomes;

/// <summary>
/// Runs one-request transactions. The leader evaluates one that lies in one range
/// (<see cref="OneRangeTransaction"/>). This node coordinates any other (<see cref="OneRequestTransaction"/>).
/// </summary>
/// <param name="context">The node's context.</param>
/// <param name="catalog">The node's view.</param>
/// <param name="router">The way to the ranges.</param>
internal sealed class TransactDispatcher(CoordinatorContext context, ICatalog catalog, RangeRouter router)
{
    public async ValueTask<TransactResult> RunAsync(
        TransactRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (OneRequestTransaction.Validate(request, context) is { } invalid)
            return TransactResult.Failed(invalid);

        // API keys and join tokens must work before a new database has its copies, and each change of them is audited.
        var fence = new WriteFence(catalog, awaitsCopies: request.Writes is not [{ Keyspace: SystemKeyspaces.Audit }]);
        var writes = request.Writes.Count > 0;
        if (writes && fence.Refusal is { } fenced)
            return TransactResult.Failed(fenced);
        var budget = context.Budget(timeout);

        // A view that is older than a keyspace would not see in how many ranges the transaction lies.
        foreach (var keyspace in TransactRoute.Keyspaces(request))
        {
            if ((await context.FindKeyspaceAsync(keyspace, budget.Left, cancellationToken)).Failure is { } missing)
                return await IdempotencyLookup.PreferOriginalAsync(
                    context,
                    request,
                    TransactResult.Failed(missing),
                    budget,
                    cancellationToken
                );
        }

        // A leader of 0.7.0 cannot read packed writes.
        if (request.Writes is PackedWrites && catalog.Current?.AllNodesKnow(NodeRow.FormatOf080) != true)
            request = PackedWrites.Unpack(request);
        if (request.Idempotency is not null)
            request = request with { StoresDetails = true };
        var result =
            catalog.Current is { } snapshot && TransactRoute.Find(snapshot, request) is not null
                ? await new OneRangeTransaction(context, catalog, router, request, budget).RunAsync(cancellationToken)
                : await new OneRequestTransaction(context, request).RunAsync(budget.Left, cancellationToken);
        if (writes && result.Committed)
            result = fence.Confirm(result);
        TransactionInstruments.Answered(budget.Elapsed, result.Failure);
        return result;
    }
}
