using GrainDb.Engine.Tests.Transactions.Nodes;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Networks;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>
/// Transactions that only read, while everything that they read is written all the time, in ranges on nodes whose
/// clocks differ by almost the largest offset. None may conflict, and each must see what was acknowledged before it
/// began.
/// </summary>
public sealed class ReadOnlyTransactionTests
{
    private static readonly int Seeds = Effort.Of(1, 20);
    private const int Reads = 15;

    private static readonly string[] Keys = ["a", "k", "x"];

    [Theory]
    [InlineData(IsolationLevel.Snapshot)]
    [InlineData(IsolationLevel.Serializable)]
    public void They_never_conflict_and_see_everything_acknowledged(IsolationLevel isolation)
    {
        for (var seed = 1; seed <= Seeds; seed++)
        {
            var (failures, violations) = Run(seed, node => node.BeginReadOnlyAsync(isolation), LinkFaults.Good);
            Assert.True(failures.Count == 0, $"seed {seed}: {string.Join('\n', failures)}");
            Assert.True(violations.Count == 0, $"seed {seed}: {string.Join('\n', violations)}");
        }
    }

    [Fact]
    public void Neither_do_they_where_messages_are_lost_and_late()
    {
        for (var seed = 1; seed <= Seeds; seed++)
        {
            var (failures, violations) = Run(
                seed,
                node => node.BeginReadOnlyAsync(IsolationLevel.Serializable),
                TransactionCluster.BadLinks
            );
            Assert.DoesNotContain(failures, failure => failure.Code != ErrorCode.Unavailable);
            Assert.True(violations.Count == 0, $"seed {seed}: {string.Join('\n', violations)}");
        }
    }

    /// <summary>
    /// Every range would refuse a snapshot that is further ahead than its own clock may be, and with it all read-only
    /// transactions of all nodes.
    /// </summary>
    [Fact]
    public void A_node_whose_clock_is_off_puts_no_snapshot_out_of_reach()
    {
        using var cluster = new TransactionCluster(seed: 1);
        var node = cluster.NextNode();
        var clock = node.Context.Clock;
        var reader = node with
        {
            Context = node.Context with
            {
                ReadClocks = () => Task.FromResult<Timestamp?>(clock.Now().Add(TimeSpan.FromSeconds(10))),
            },
        };
        Assert.True(
            cluster.Run(node, async () =>
                clock.TryReceive((await reader.BeginReadOnlyAsync(IsolationLevel.Snapshot)).ReadTimestamp)
            )
        );
    }

    /// <summary>What the others have to bear: it shows that the writers are in the way.</summary>
    [Fact]
    public void A_snapshot_that_has_to_move_does_conflict() =>
        Assert.Contains(Enumerable.Range(1, Seeds), seed =>
            Run(seed, node => Task.FromResult(node.Begin(IsolationLevel.Serializable)), LinkFaults.Good)
                .Failures.Exists(failure => failure.Code == ErrorCode.TransactionConflict)
        );

    private static (List<Failure> Failures, IReadOnlyList<string> Violations) Run(
        int seed,
        Func<CoordinatingNode, Task<TransactionCoordinator>> begin,
        LinkFaults network
    )
    {
        using var cluster = new TransactionCluster(seed, hasSkew: true);
        foreach (var key in Keys)
            cluster.Put("ordered", key, "0");
        cluster.Network.Faults = network;
        var history = new List<ObservedTransaction>();
        var failures = new List<Failure>();
        var isReading = true;
        foreach (var key in Keys)
        {
            var writer = cluster.NextNode();
            if (key == Keys[0] && network != LinkFaults.Good)
                writer.Reach.CallsLeft = seed; // its node has no range, and dies in a commit
            writer.Process.Start(async () =>
            {
                while (isReading)
                {
                    var one = new ObservedTransaction(writer.Begin(), IsolationLevel.Snapshot, cluster.World.Now);
                    history.Add(one);
                    await one.WriteAsync("ordered", key, $"{one.Id}");
                    await one.WriteAsync("hashed", key, $"{one.Id}");
                    await one.CommitAsync(() => cluster.World.Now);
                }
            });
        }

        var reader = cluster.NextNode();
        cluster.Run(reader, async () =>
        {
            for (var i = 0; i < Reads; i++)
            {
                var beganAt = cluster.World.Now;
                var one = new ObservedTransaction(await begin(reader), IsolationLevel.Serializable, beganAt);
                history.Add(one);
                if (await ReadAsync(cluster, one) is { } failure)
                    failures.Add(failure);
            }

            return isReading = false;
        });
        return cluster.Quiesce()
            ? (failures, HistoryCheck.Violations(cluster, history))
            : (failures, ["something stays undecided"]);
    }

    private static async Task<Failure?> ReadAsync(TransactionCluster cluster, ObservedTransaction one)
    {
        foreach (var key in Keys)
        {
            if (
                ((await one.ReadAsync("ordered", key)).Failure ?? (await one.ReadAsync("hashed", key)).Failure) is
                { } failure
            )
                return failure;
        }

        return (await one.CommitAsync(() => cluster.World.Now)).Failure;
    }
}
