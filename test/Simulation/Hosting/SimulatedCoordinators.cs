using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;

namespace GrainDb.Simulation.Hosting;

/// <summary>
/// Plays Orleans for interactive transactions: it holds this node's coordinators, and carries calls to those of other
/// nodes. <see cref="SimulatedCluster.TransactionNodes"/> is its grain directory.
/// </summary>
internal sealed class SimulatedCoordinators(SimulatedCluster cluster, NodeProcess node) : ICoordinators
{
    public const string RollBack = "roll back";

    public static readonly Failure Missing = Failure.NotApplied(
        ErrorCode.TransactionNotFound,
        "no such transaction here"
    );

    private readonly Dictionary<TransactionId, TransactionCoordinator> _here = [];

    public TransactionCoordinator Begin(IsolationLevel isolation, bool readOnly = false)
    {
        var context = node.Requests.Context;
        var options = new TransactionOptions(isolation, readOnly, default, TransactionLimits.MaxDuration);
        var transaction = new TransactionCoordinator(context, context.NewId(), options);
        cluster.TransactionNodes[transaction.Id] = node.Name;
        return _here[transaction.Id] = transaction;
    }

    /// <summary>Null if this process has not begun it.</summary>
    public TransactionCoordinator? Find(TransactionId transaction) => _here.GetValueOrDefault(transaction);

    public bool IsCutOff(TransactionId transaction) => false;

    public async Task<bool> IsOrphanAsync(TransactionId transaction)
    {
        var asked = node.Health.Up.Select(CoordinatesAsync).ToList();
        return !(await Task.WhenAll(asked)).Contains(true);

        async Task<bool> CoordinatesAsync(string name)
        {
            var call = node.Calls.CallAsync(name, $"do you coordinate {transaction}", there =>
                Task.FromResult(there.Coordinators.Coordinates(transaction))
            );
            return await node.Calls.EndsBeforeSilenceAsync(name, call) && call.IsCompletedSuccessfully && await call;
        }
    }

    public Task<TransactionView?> FindAsync(
        TransactionId transaction,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) =>
        CallAsync<TransactionView?>("find", transaction, budget, ifMissing: null, (found, _) =>
            Task.FromResult<TransactionView?>(found.View)
        );

    public Task<CommitResult> CommitAsync(
        TransactionId transaction,
        IdempotencyStamp? idempotency,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) =>
        CallAsync("commit", transaction, budget, CommitResult.Failed(Missing), (found, left) =>
            found.CommitAsync(idempotency, left, CancellationToken.None)
        );

    public Task<Failure?> RollbackAsync(
        TransactionId transaction,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) =>
        CallAsync<Failure?>(RollBack, transaction, budget, Missing, (found, left) =>
            found.RollbackAsync(left, CancellationToken.None)
        );

    private bool Coordinates(TransactionId transaction) =>
        _here.ContainsKey(transaction) || node.Requests.Context.Commits.Contains(transaction);

    /// <summary>Sends a call to the coordinator once, with the time that it may use.</summary>
    public async Task<T> CallAsync<T>(
        string what,
        TransactionId transaction,
        TimeBudget budget,
        T ifMissing,
        Func<TransactionCoordinator, TimeSpan, Task<T>> ask
    )
    {
        if (!cluster.TransactionNodes.TryGetValue(transaction, out var name) || !node.Health[name].IsUp)
            return ifMissing;
        var left = budget.LeftForCallee;
        var call = node
            .Calls.CallAsync(name, $"{what} {transaction}", there =>
                there.Coordinators._here.TryGetValue(transaction, out var found)
                    ? ask(found, left)
                    : Task.FromResult(ifMissing)
            )
            .WaitAsync(budget.Left, node.Time);
        return await node.Calls.EndsBeforeSilenceAsync(name, call)
            ? await call
            : throw new CoordinatorSilentException(transaction);
    }
}
