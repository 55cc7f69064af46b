using GrainDb.Cluster.Tests.Faults;
using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Replicas;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Cluster.Tests.Transactions;

/// <summary>A keyspace goes whose ranges have decided transactions for others.</summary>
public sealed class KeyspaceDeletionTests : IAsyncLifetime
{
    private readonly TestDirectory _directory = new();
    private readonly Network _network = new();
    private GrainDbCluster _cluster = null!;
    private volatile bool _recovers;

    public async ValueTask InitializeAsync() =>
        _cluster = await GrainDbCluster.StartAsync(
            _directory,
            [1, 1, 1],
            new StorageOptions(),
            _network,
            buriesFast: true,
            (_, services) =>
                services.Tap(taps => taps with { Recovery = reports => new GatedRecovery(reports, () => _recovers) })
        );

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    [LongFact]
    public async Task What_the_others_have_not_heard_of_is_carried_out_there_first()
    {
        var anchor = await TransactionClient.CreateAsync(_cluster, "anchor");
        var other = await TransactionClient.CreateAsync(_cluster, "other");
        await anchor.PutAsync(0, "a", "before");
        await other.PutAsync(0, "a", "before");

        // A node that leads neither prefers none as the anchor, and takes the first; of the commit it tells nobody.
        string[] leaders = [await anchor.LeaderOfAsync("a"), await other.LeaderOfAsync("a")];
        var node = Enumerable.Range(0, 3).First(node => !leaders.Contains($"Silo_{node}"));
        var gate = _cluster.Service<GatedDecisions>(node);
        gate.KeepsResolutions = true;
        var transaction = await anchor.BeginAsync(node);
        await anchor.WriteAsync(node, transaction, "a", "after");
        await other.WriteAsync(node, transaction, "a", "after");
        Assert.Null((await anchor.CommitAsync(node, transaction)).Failure);
        await gate.Came.WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken);
        await _cluster.UntilAsync(() => Task.FromResult(Open() == (1, 1)));
        gate.KeepsResolutions = false; // the node may come to lead the anchor
        _recovers = true;

        await _cluster.Keyspaces(0).DeleteAsync("anchor", TestContext.Current.CancellationToken);

        Assert.Equal((0, 0), Open());
        Assert.Equal("after", await other.GetAsync(0, "a"));
    }

    /// <summary>Intents, and commits that are not settled, of all leaders.</summary>
    private (int Undecided, int Unsettled) Open()
    {
        var leaders = Enumerable.Range(0, 3).SelectMany(node => _cluster.Service<LocalRanges>(node).All).ToList();
        return (leaders.Sum(leader => leader.Decisions.Undecided), leaders.Sum(leader => leader.Decisions.Unsettled));
    }

    /// <summary>
    /// Keeps leaders from finishing a commit by themselves, as they do after an election or some seconds.
    /// </summary>
    private sealed class GatedRecovery(ITransactionRecovery reports, Func<bool> isOpen) : ITransactionRecovery
    {
        public void Recover(TransactionId transaction, RangeId[] participants, Timestamp deadline, Timestamp prepared)
        {
            if (isOpen())
                reports.Recover(transaction, participants, deadline, prepared);
        }

        public void Finish(Resolution resolution, RangeId[] others, RangeId anchor)
        {
            if (isOpen())
                reports.Finish(resolution, others, anchor);
        }
    }
}
