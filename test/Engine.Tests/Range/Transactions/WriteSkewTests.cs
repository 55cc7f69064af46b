using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>Two doctors are on call; each leaves if it sees the other one there. At least one must stay.</summary>
public sealed class WriteSkewTests
{
    private const int Rounds = 50;

    private static readonly int Seeds = Effort.Of(1, 20);

    [Fact]
    public void Serializable_transactions_never_skew() =>
        Assert.DoesNotContain(Enumerable.Range(1, Seeds), seed => Skews(seed, IsolationLevel.Serializable));

    [Fact]
    public void Snapshots_do() =>
        Assert.Contains(Enumerable.Range(1, Seeds), seed => Skews(seed, IsolationLevel.Snapshot));

    [Fact]
    public void Reads_that_are_not_validated_are_noticed()
    {
        using var made = DeliberateErrors.Make(typeof(CoordinatorFaults), nameof(CoordinatorFaults.NoReadValidation));
        Assert.Contains(Enumerable.Range(1, Seeds), seed => Skews(seed, IsolationLevel.Serializable));
    }

    private static bool Skews(int seed, IsolationLevel isolation)
    {
        using var cluster = new TransactionCluster(seed, hasSkew: true);
        var random = cluster.World.NewRandom("doctors");
        return Enumerable.Range(0, Rounds).Any(_ => Skews(cluster, random, isolation));
    }

    private static bool Skews(TransactionCluster cluster, Random random, IsolationLevel isolation)
    {
        cluster.Put("ordered", "a", "on");
        cluster.Put("ordered", "x", "on");
        var running = 2;
        foreach (var (own, other) in new[] { ("a", "x"), ("x", "a") })
        {
            var node = cluster.NextNode();
            var delay = TimeSpan.FromMilliseconds(random.NextDouble() * 3);
            cluster.World.Schedule(delay, node.Process, () => _ = LeaveAsync(node, own, other));
        }

        Assert.True(cluster.World.RunUntil(() => running == 0, TimeSpan.FromSeconds(30)));
        Assert.True(cluster.Quiesce());
        return cluster.Newest("ordered", "a") == "off" && cluster.Newest("ordered", "x") == "off";

        async Task LeaveAsync(CoordinatingNode node, string own, string other)
        {
            var one = new ObservedTransaction(node.Begin(isolation), isolation, cluster.World.Now);
            var there = await one.ReadAsync("ordered", other);
            if (there.Failure is null && there.Value.Span.SequenceEqual("on"u8))
            {
                await one.WriteAsync("ordered", own, "off");
                await one.CommitAsync(() => cluster.World.Now);
            }

            running--;
        }
    }
}
