using GrainDb.Cluster.Tests.Hosting;
using GrainDb.Engine.Replicas;
using GrainDb.Grains.Node;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Cluster.Tests.Replication;

/// <summary>
/// Leases of all ranges of two nodes hang on calls that carry the heartbeats of many: a replica that takes long must
/// not take the others' leases away.
/// </summary>
public sealed class BusyReplicaTests : IAsyncLifetime
{
    private readonly TestDirectory _directory = new();
    private GrainDbCluster _cluster = null!;

    public async ValueTask InitializeAsync() =>
        _cluster = await GrainDbCluster.StartAsync(
            _directory,
            [1],
            new StorageOptions(),
            new Network(),
            buriesFast: false
        );

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task Neither_a_heartbeat_nor_an_append_of_one_that_is_busy_holds_up_the_others()
    {
        var (busy, idle) = (
            await WatchedRange.CreateAsync(_cluster, "busy"),
            await WatchedRange.FindAsync(_cluster, "default")
        );
        using var disk = _cluster.HangFiles(0, busy.Id);
        var writing = _cluster.PutAsync(0, busy.Keyspace, "k", TestedCluster.LargeValue); // its sync keeps it busy
        var calls = _cluster.Service<AcceptorCalls>(0);
        Task<AppendAnswer> queued;
        Task<AppendAnswer> repeated;
        try
        {
            await _cluster.UntilAsync(async () =>
            {
                var answers = await Task.Run(() => calls.Heartbeat([HeartbeatOf(busy), HeartbeatOf(idle)]))
                    .WaitAsync(Hanging.Limit);
                // Any replica may be busy for a moment.
                return answers[0].Outcome == AppendOutcome.Unable && answers[1].Outcome == AppendOutcome.Accepted;
            });

            // As the appends of one envelope.
            queued = calls.QueueAsync(busy.Id, HeartbeatOf(busy).Append).AsTask();
            var beside = await calls
                .QueueAsync(idle.Id, HeartbeatOf(idle).Append)
                .AsTask()
                .WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken);
            Assert.Equal((AppendOutcome.Accepted, false), (beside.Outcome, queued.IsCompleted));

            // It waits without blocking its thread.
            repeated = (
                await Task.Run(() => calls.AppendAsync(busy.Id, HeartbeatOf(busy).Append))
                    .WaitAsync(Hanging.Limit, TestContext.Current.CancellationToken)
            ).AsTask();
            Assert.False(repeated.IsCompleted);
        }
        finally
        {
            disk.Set();
        }

        await writing;
        Assert.Equal(AppendOutcome.Accepted, (await queued).Outcome);
        Assert.Equal(AppendOutcome.Accepted, (await repeated).Outcome);
        await _cluster.UntilAsync(() =>
            Task.FromResult(calls.Heartbeat([HeartbeatOf(busy)])[0].Outcome == AppendOutcome.Accepted)
        );
    }

    /// <summary>What its own leader might send to it.</summary>
    private RangeHeartbeat HeartbeatOf(WatchedRange range)
    {
        var replica = range.Host(0).FindOpen(range.Id)!;
        var promise = replica.Replica.Promise;
        return new RangeHeartbeat(
            range.Id,
            new AppendRequest
            {
                Replica = replica.Id,
                Epoch = promise.PromisedEpoch,
                Leader = new Candidate(promise.PromisedNode, promise.PromisedNonce),
                PrevLsn = new Lsn(1),
                PrevEpoch = promise.PromisedEpoch,
            }
        );
    }
}
