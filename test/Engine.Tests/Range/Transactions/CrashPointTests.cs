using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>
/// The coordinator dies of its first call, of its second, and so on, until one run reaches its end: whatever it had
/// asked before is still carried out.
/// </summary>
public sealed class CrashPointTests
{
    private const int MostCalls = 200;

    [Fact]
    public void Wherever_the_coordinator_stops_all_or_nothing_comes_of_its_transaction()
    {
        var (committed, aborted) = (0, 0);
        for (var calls = 1; ; calls++)
        {
            Assert.True(calls < MostCalls, "the coordinator never came to its end");
            using var cluster = new TransactionCluster(seed: 1);
            var (transaction, isFinished) = RunUntil(cluster, calls);
            Assert.True(cluster.Quiesce(), $"{calls} calls: intents stay");
            Assert.Empty(
                HistoryCheck.Violations(cluster, [transaction]).Select(violation => $"{calls} calls: {violation}")
            );
            var isCommitted = cluster.VersionsOf(transaction.Id).Any();

            // A client that was not answered learns the outcome from the anchor.
            Assert.Equal(isCommitted, cluster.CommitOf(transaction.Id) is not null);
            if (isCommitted)
                committed++;
            else
                aborted++;
            if (isFinished)
                break;
        }

        // Both happen, or the calls were not those of a commit.
        Assert.True(committed >= 3 && aborted >= 3, $"{committed} committed, {aborted} aborted");
    }

    private static (ObservedTransaction Transaction, bool IsFinished) RunUntil(TransactionCluster cluster, int calls)
    {
        var node = cluster.NextNode();
        node.Reach.CallsLeft = calls;
        var one = new ObservedTransaction(node.Begin(IsolationLevel.Serializable), IsolationLevel.Serializable, 0);
        var isFinished = false;
        node.Process.Start(async () =>
        {
            await one.ReadAsync("ordered", "a");
            await one.WriteAsync("ordered", "b", "1");
            await one.WriteAsync("ordered", "k", "1");
            await one.WriteAsync("ordered", "x", "1");
            await one.CommitAsync(() => cluster.World.Now);
            isFinished = true;
        });
        cluster.World.RunUntil(
            () => !node.Process.IsAlive || (isFinished && !cluster.IsUnfinished),
            TimeSpan.FromSeconds(10)
        );
        return (one, node.Process.IsAlive);
    }
}
