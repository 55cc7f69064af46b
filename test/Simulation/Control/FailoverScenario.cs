using System.Text;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Regions;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Control;

/// <summary>A home is cut off amid writes and transactions, is failed over by force, and returns.</summary>
internal sealed class FailoverScenario(SimulatedCluster cluster)
{
    public static readonly string[] Regions = ["eu", "us", "us", "ap", "ap"];

    private const string Home = "node1";
    private const string Outside = "node4";

    /// <summary>A keyspace of another home, whose range knows nothing of the failover.</summary>
    private const string Staying = "staying";

    private readonly ControlKeys _keys = new(cluster);

    public void Run()
    {
        cluster.Create(
            new()
            {
                Name = ControlKeys.Keyspace,
                ReplicationFactor = 1,
                SplitKeys = ["m"u8.ToArray()],
                Regions = new() { Home = "eu", Readers = ["us"] },
            }
        );
        cluster.Create(
            new()
            {
                Name = Staying,
                ReplicationFactor = 1,
                Regions = new() { Home = "ap" },
            }
        );
        Work(8);
        cluster.Network.Cut(Home, "node2");
        cluster.Network.Cut(Home, "node3");
        Work(1);
        cluster.Begin(cluster[Outside], BuildOnLostWriteAsync);
        cluster.WaitUpTo(0.5);
        cluster.Lose(Home, node => cluster.Cut(node));
        Work(3);
        cluster.Wait(MemberTable.DeclaredDeadAfter);
        cluster.Kill(Home);
        var (request, upTo) = (new FailoverRequest("eu", "us", Keyspace: null), Timestamp.Zero);
        cluster.Insist("a preview", async node =>
            upTo = (await node.Node.Repairs.Failover.PreviewAsync(request, CancellationToken.None)).AcceptLossAfter
        );
        JobCrashes.During(cluster, () =>
            cluster.Insist("a failover", node =>
                node.Node.Repairs.Failover.SwitchAsync(request, upTo, CancellationToken.None)
            )
        );
        var later = _keys.Acknowledged.Where(write => write.Value > upTo).Select(write => write.Key).ToHashSet();
        cluster.Expect(later.Count > 0 && later.Count < _keys.Acknowledged.Count, "the cut has all writes on one side");
        cluster.Expect(
            later.SetEquals(_keys.FindMissing()),
            "a failover keeps other commits than those up to its timestamp"
        );
        cluster.HealNetwork();
        cluster.Restart(Home);
        cluster.AwaitJobs();
        cluster.Expect(later.SetEquals(_keys.FindListed()), "the old home lists other writes than the lost ones");
    }

    private void Work(int rounds)
    {
        for (; rounds > 0; rounds--)
        {
            _keys.Write(3, through: Home);
            cluster.Begin(cluster[Home], TransactAsync);
        }
    }

    /// <summary>Reads the newest write, which no reader has got, and tries to commit after the failover.</summary>
    private async Task BuildOnLostWriteAsync(NodeProcess node)
    {
        var (timeout, none) = (TimeSpan.FromSeconds(5), CancellationToken.None);
        var transaction = node.Begin(IsolationLevel.Snapshot);
        var newest = Encoding.UTF8.GetBytes(_keys.Acknowledged.MaxBy(write => write.Value).Key);
        var read = await transaction.ReadAsync(ControlKeys.Keyspace, newest, timeout, none);
        while (node.Catalog.Current!.Failovers is [] && transaction.KeepAlive() is null)
            await Task.Delay(TimeSpan.FromSeconds(1), node.Time);
        if (node.Catalog.Current.Failovers is not [var failover] || read.Version <= failover.UpTo)
            return;
        await transaction.WriteAsync(Staying, ControlKeys.Put(newest), timeout, none);
        var commit = await node.Requests.Outcomes.CommitAsync(
            transaction.Id,
            apiKeyId: null,
            idempotency: null,
            timeout,
            none
        );
        cluster.Expect(commit.Failure is not null, "a transaction commits what it has read of a lost write");
    }

    /// <summary>One key in each range. The second keeps its intent for a while after the commit.</summary>
    private async Task TransactAsync(NodeProcess node)
    {
        var (anchor, other) = (
            node.Replicas.FindLeader(_keys.Ranges[0].Id)!,
            node.Replicas.FindLeader(_keys.Ranges[1].Id)!
        );
        var (id, low, high) = (new TransactionId(node.Timestamps.Now(), 1), _keys.NewKey('a'), _keys.NewKey('z'));
        var prepared = await other.PrepareAsync(new(WorkOn(high), [anchor.Range, other.Range]));
        var commit = await anchor.CommitAsync(new(WorkOn(low), [other.Range], prepared.PrepareTimestamp));
        cluster.Expect((prepared.Failure ?? commit.Failure) is null, "a transaction of the home fails");
        _keys.Acknowledge(low, commit.CommitTimestamp);
        _keys.Acknowledge(high, commit.CommitTimestamp);
        await Task.Delay(TimeSpan.FromSeconds(0.5 * cluster.Random.NextDouble()), node.Time);
        await other.ResolveAsync([new(id, commit.CommitTimestamp)]);

        TransactionWork WorkOn(byte[] key) =>
            new()
            {
                Transaction = id,
                ReadTimestamp = id.Began,
                Deadline = id.Began.Add(TimeSpan.FromSeconds(10)),
                Generation = 1,
                Writes = [ControlKeys.Put(key)],
            };
    }
}
