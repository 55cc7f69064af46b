using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Requests;

/// <summary>Coincidences in the search for an outcome, which chance alone would take too long to find.</summary>
internal sealed class OutcomeScenarios(SimulatedCluster cluster, RequestHistory history)
{
    private const string Key = "g";
    private const string Client = "scenario";

    private static readonly CancellationToken None = CancellationToken.None;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    private RangeDescriptor Range =>
        cluster.Catalog.FindKeyspace(RequestHistory.Keyspace.Name)!.Find(RequestHistory.Bytes(Key));

    /// <summary>
    /// A node gives up a transaction whose coordinator it does not hear. Before its fence arrives, the key is split off
    /// into a range that has no leader yet. Then the coordinator gets the commit.
    /// </summary>
    public void GiveUpDuringSplit()
    {
        var (home, other) = Outsiders();
        var write = history.Write(Client, [(Key, default)]);

        // The search must reach all leaders without this node.
        Await(home, node => node.Node.Control.Drain.RunAsync(None));
        Await(home, async node =>
        {
            var transaction = node.Begin(IsolationLevel.Serializable);
            write.Transaction = transaction.Id;
            await transaction.WriteAsync(RequestHistory.Keyspace.Name, write.KeyWrites.Single(), Timeout, None);
        });
        var known = cluster
            .Catalog.Ranges.SelectMany(range => range.Replicas)
            .Select(replica => replica.Id)
            .ToHashSet();
        cluster.Network.Cut(home, other);
        cluster.Network.Cut(other, home);
        cluster.Wait(TimeSpan.FromSeconds(2));
        cluster.Network.HoldsUp = message =>
        {
            if (message.Content is not SimulatedCalls.Fence)
                return TimeSpan.Zero;
            if (cluster.Network.Drops is null)
            {
                cluster.Network.Drops = lost =>
                    lost.Content is PromiseRequest promise && !known.Contains(promise.Replica);
                RequestTroubles.Split(cluster, "f"u8.ToArray());
                cluster.World.Schedule(TimeSpan.FromSeconds(1), owner: null, () => cluster.Network.Drops = _ => false);
            }

            return TimeSpan.FromSeconds(0.4 * cluster.Random.NextDouble());
        };
        Await(other, async node =>
        {
            if (await node.Requests.Outcomes.RollbackAsync(write.Transaction, apiKeyId: null, Timeout, None) is null)
                history.Tell(write, Timestamp.Zero, "rolled back");
        });
        cluster.HealNetwork();
        Await(home, async node =>
        {
            var commit = await node.Requests.Outcomes.CommitAsync(
                write.Transaction,
                apiKeyId: null,
                idempotency: null,
                Timeout,
                None
            );
            history.Answer(write, commit.Failure, commit.CommitTimestamp);
        });
        cluster.Restart(home);
    }

    /// <summary>
    /// The answer to a write is lost, and the clocks jump by an hour, that of the sender perhaps later. So the range
    /// has forgotten the write when the sender asks again.
    /// </summary>
    public void JumpClocksAfterLostAnswer()
    {
        var (sender, _) = Outsiders();
        var (behind, hasJumped) = (cluster.Names.ToHashSet(), false);
        var condition = cluster.Any([default, default, RequestHistory.StillAt(default)]);
        var write = history.Write(
            Client,
            cluster.Random.Next(4) == 0 ? [(Key, condition), ("x", default)] : [(Key, condition)]
        );
        cluster.Network.Drops = message =>
        {
            if (
                hasJumped || message.Request is not RangeMessage { Content: RangeTransact or RangeCommit or RangeWrite }
            )
                return false;
            hasJumped = true;
            Jump(cluster.Random.Next(2) == 0 ? cluster.Names : cluster.Names.Except([sender]));
            cluster.Begin(cluster[message.From], node => TransactAsync(node, history.Write(Client, [("a", default)])));
            return true;
        };
        var isPlain = write.Puts.Length == 1 && cluster.Random.Next(3) == 0;
        Await(sender, node => isPlain ? PutAsync(node, write) : TransactAsync(node, write));
        Jump(cluster.Names);
        cluster.HealNetwork();

        void Jump(IEnumerable<string> names)
        {
            foreach (var name in names.Where(behind.Remove))
                cluster[name].Machine.Clocks.WallOffset += TimeSpan.FromHours(1);
        }
    }

    /// <summary>
    /// When all deadlines are over, all nodes restart. One is asked for transactions before it reaches the others, and
    /// again afterwards.
    /// </summary>
    public void AskAfterDeadlines()
    {
        cluster.Wait(TransactionDeadline.Span);
        var asked = cluster.Any(cluster.Names);
        cluster.Cut(asked);
        Array.ForEach(cluster.Names, cluster.Restart);
        Await(asked, FindAllAsync);
        cluster.HealNetwork();
        Await(asked, FindAllAsync);

        Task FindAllAsync(NodeProcess node) =>
            Task.WhenAll(
                history
                    .Writes.Where(write => !write.Transaction.IsNone)
                    .OrderBy(write => write.Told.Count)
                    .Take(8)
                    .Select(async write =>
                        history.Found(
                            write,
                            await node.Requests.Search.FindAsync(write.Transaction, apiKeyId: null, Timeout / 3, None)
                        )
                    )
            );
    }

    /// <summary>Has all ranges led, and returns the two nodes without a replica of the key's range.</summary>
    private (string, string) Outsiders()
    {
        var everywhere = history.Write(Client, [("a", default), ("j", default), ("r", default)]);
        Await(cluster.Names[0], node => TransactAsync(node, everywhere));
        var names = cluster.Names.Except(Range.Nodes).OrderBy(_ => cluster.Random.Next()).ToList();
        return (names[0], names[1]);
    }

    private async Task PutAsync(NodeProcess node, AtomicWrite write)
    {
        var result = await node.Requests.Keys.WriteAsync(
            RequestHistory.Keyspace.Name,
            write.ToPut(),
            default,
            Timeout,
            None
        );
        history.Answer(write, result.Failure, result.Version);
    }

    private async Task TransactAsync(NodeProcess node, AtomicWrite write)
    {
        var result = await node.Requests.OneRequest.RunAsync(write.ToRequest(), Timeout, None);
        history.Answer(write, result.Failure, result.Committed ? result.CommitTimestamp : Timestamp.Zero);
    }

    private void Await(string name, Func<NodeProcess, Task> work)
    {
        var hasEnded = false;
        cluster.Begin(cluster[name], async node =>
        {
            await work(node);
            hasEnded = true;
        });
        cluster.Expect(cluster.World.RunUntil(() => hasEnded, Timeout * 2), "a request outlasts its timeout");
    }
}
