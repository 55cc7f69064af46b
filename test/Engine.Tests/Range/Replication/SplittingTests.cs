using GrainDb.Engine.Jobs.Failover;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation;
using GrainDb.Simulation.Disks;

namespace GrainDb.Engine.Tests.Replication;

/// <summary>A range on three nodes is split, and its replicas fill those of the new range.</summary>
public sealed class SplittingTests
{
    private static readonly string[] Nodes = ["node1", "node2", "node3"];

    private static readonly RangeDescriptor Lower = ReplicaTrio.Descriptor with
    {
        End = "m"u8.ToArray(),
        Generation = 2,
    };

    private static readonly RangeDescriptor Upper = ReplicaTrio.Descriptor with
    {
        Id = new RangeId(99),
        Start = "m"u8.ToArray(),
        Generation = 1,
    };

    private readonly ReplicaTrio _old = new();
    private readonly ReplicaTrio _new;

    public SplittingTests() => _new = _old.Unfilled(Upper.Id);

    [Fact]
    public void EachPartHasItsKeysAndTheirVersions()
    {
        var leader = Lead(_old, "node1");
        var (a, z) = (Write(_old, leader, "a", "1"), Write(_old, leader, "z", "2"));

        Assert.Null(Split(leader));
        Assert.Equal(ErrorCode.RangeMoved, _old.Run(_old.Begin(leader, RangeRig.Put("a", "late"))).Failure!.Code);

        var lower = Lead(_old, "node1", Lower);
        FillAll();
        var upper = Lead(_new, "node2", Upper);
        Assert.Equal(a, Read(_old, lower, "a").Version);
        Assert.Equal(z, Read(_new, upper, "z").Version);
        Assert.False(Read(_new, upper, "a") is { Found: true });
        Assert.True(Write(_new, upper, "z", "3") > z);
        Assert.Equal(ErrorCode.RangeMoved, _old.Run(_old.Begin(lower, RangeRig.Put("z", "4"))).Failure!.Code);
    }

    [Fact]
    public void AnOldReplicaIsASourceOfTheUpperPartUpToTheSplitAndUntilItRemovesIt()
    {
        var (leader, follower) = (Lead(_old, "node1"), _old.Replicas["node2"]);
        Timestamp? Newest() => RangeCut.SurveyPart(follower, "node2", isImported: false, Upper)?.Newest;
        var written = Write(_old, leader, "z", "1");
        _old.Pass(1000);
        Assert.True(Newest() >= written);

        Assert.Null(Split(leader));
        var lower = Lead(_old, "node1", Lower);
        Write(_old, lower, "a", "2");
        _old.Pass(1000);
        var split = follower.Replica.UnfinishedSplit!;
        Assert.Equal(split.Timestamp, Newest());

        Assert.True(follower.Replica.TryFinish(split));
        Assert.Null(Newest());

        // A later split at a lower key does not bring the part back.
        Assert.True(lower.Replica.TryFinish(lower.Replica.UnfinishedSplit!));
        Assert.Null(_old.Run(lower.SplitAsync("c"u8.ToArray(), new RangeId(100), ReplicaTrio.Configuration)));
        Lead(_old, "node1", Lower with { End = "c"u8.ToArray(), Generation = 3 });
        _old.Pass(1000);
        Assert.NotNull(follower.Replica.UnfinishedSplit);
        Assert.Null(Newest());
    }

    [Fact]
    public void TheNewRangeKnowsTheIdsOfWritesBeforeTheSplit()
    {
        var leader = Lead(_old, "node1");
        var request = new RangeWrite([RangeRig.Put("z", "1")], Generation: 1)
        {
            Id = new(leader.Replica.Clock.Now(), Sender: 1),
        };
        var written = _old.Run(leader.WriteAsync(request).AsTask()).Version;
        Assert.Null(Split(leader));
        Lead(_old, "node1", Lower);
        FillAll();

        var repeated = _new.Run(Lead(_new, "node2", Upper).WriteAsync(request with { IsRepetition = true }).AsTask());

        Assert.Equal((null, written), (repeated.Failure, repeated.Version));
    }

    [Fact]
    public void TheNewRangeWritesAboveEverythingThatWasRead()
    {
        var leader = Lead(_old, "node1");
        Write(_old, leader, "z", "1");
        _old.Pass(1000);
        var read = _old.Run(_old.BeginRead(leader, "z")).ReadTimestamp;

        Assert.Null(Split(leader));
        Lead(_old, "node1", Lower);
        FillAll();

        Assert.True(Write(_new, Lead(_new, "node3", Upper), "z", "2") > read);
    }

    [Fact]
    public void ReplicasWithoutDataElectNobody()
    {
        var leader = Lead(_old, "node1");
        Write(_old, leader, "z", "1");
        Assert.Null(Split(leader));
        Lead(_old, "node1", Lower);
        Fill("node1");

        Assert.NotNull(_new.Run(_new.NewLeader("node2", Upper).StartAsync(), 10_000));
        Assert.NotNull(_new.Run(_new.NewLeader("node1", Upper).StartAsync(), 10_000));

        Fill("node2");
        Assert.True(Read(_new, Lead(_new, "node1", Upper), "z").Found);
    }

    [Fact]
    public void AReplicaThatMissedTheSplitIsFilledByItsLeader()
    {
        var leader = Lead(_old, "node1");
        Write(_old, leader, "z", "1");
        Assert.Null(Split(leader));
        Lead(_old, "node1", Lower);
        Fill("node1");
        Fill("node2");

        var upper = Lead(_new, "node1", Upper);
        _new.Pass((int)_new.Options.FillTimeout.TotalMilliseconds + 5_000);

        Assert.False(_new.Replicas["node3"].IsRecovering);
        Assert.True(upper.IsCaughtUp(ReplicaTrio.IdOf("node3").Id));
    }

    [Fact]
    public void NothingIsLostWhenAllNodesDieBeforeTheNewReplicasAreFilled()
    {
        var leader = Lead(_old, "node1");
        var z = Write(_old, leader, "z", "1");
        Assert.Null(Split(leader));
        _old.Pass(1000);
        Assert.All(_old.Replicas.Values, replica => Assert.Null(replica.Replica.Checkpoint(CancellationToken.None)));

        _old.RestartAll();
        _new.RestartAll();
        _old.Pass(3000);
        Lead(_old, "node2", Lower);
        FillAll();

        Assert.Equal(z, Read(_new, Lead(_new, "node2", Upper), "z").Version);
    }

    [Fact]
    public void ALeaderThatDoesNotKnowTheSplitDoesNotServe()
    {
        Assert.Null(Split(Lead(_old, "node1")));

        var failure = _old.Run(_old.NewLeader("node2").StartAsync(), 10_000);

        Assert.Equal((ErrorCode.RangeMoved, Outcome.NotApplied), (failure!.Code, failure.Outcome));
    }

    /// <summary>
    /// A snapshot may replace the state, or the split end, while somebody waits to fill the new replica.
    /// </summary>
    [Fact]
    public void AReplicaIsNotFilledFromAStateWithoutTheSplit()
    {
        var leader = Lead(_old, "node1");
        Write(_old, leader, "z", "1");
        Assert.Null(Split(leader));
        var old = leader.Replica;
        var split = old.UnfinishedSplit!;
        Assert.True(old.TryFinish(split));

        Assert.False(_new.Replicas["node1"].TryFill(old, split, CancellationToken.None));
        Assert.True(_new.Replicas["node1"].IsUnfilled);
    }

    /// <summary>
    /// The replica is closed and opened again while it is filled, and takes a snapshot from elsewhere.
    /// </summary>
    [Fact]
    public void AFillingThatOutlivesItsReplicaTouchesNoFiles()
    {
        var leader = Lead(_old, "node1");
        for (var i = 0; i < 400; i++)
            Write(_old, leader, $"z{i}", new string('x', 1000)); // more than a file's buffer takes
        Assert.Null(Split(leader));
        var split = leader.Replica.UnfinishedSplit!;
        SnapshotInstall? other = null;
        _new.Disks["node1"].Faults = operation =>
        {
            if (
                other is null
                && operation.Kind == DiskOperationKind.Write
                && operation.Path.EndsWith("install.ckpt.tmp", StringComparison.Ordinal)
            )
            {
                _new.OpenAgain("node1");
                other = _new.Replicas["node1"]
                    .Replica.Log.BeginInstall(split.Lsn, split.Epoch, split.Timestamp, default);
            }

            return DiskFault.None;
        };

        Assert.Throws<ObjectDisposedException>(() =>
            _new.Replicas["node1"].TryFill(leader.Replica, split, CancellationToken.None)
        );
        other!.WriteBlock(new byte[1]);
        other.Commit();
        Assert.Equal(split.Lsn, _new.Replicas["node1"].Replica.Log.LastLsn);
    }

    [Fact]
    public void TheOldRangeForgetsWhatLeftAndRemembersItsEnd()
    {
        var leader = Lead(_old, "node1");
        Write(_old, leader, "a", "1");
        for (var i = 0; i < 200; i++)
            Write(_old, leader, $"z{i}", "2");
        Assert.Null(Split(leader));
        Lead(_old, "node1", Lower);
        FillAll();

        foreach (var replica in _old.Replicas.Values.Select(acceptor => acceptor.Replica))
        {
            Assert.True(replica.TryFinish(replica.UnfinishedSplit!));
            Assert.Equal(1, replica.GetFigures().Keys);
            Assert.NotNull(replica.Checkpoint(CancellationToken.None));
        }

        _old.RestartAll();
        Assert.All(_old.Replicas.Values, replica => Assert.Equal(2, replica.Replica.Bound!.Generation));
        Assert.All(_old.Replicas.Values, replica => Assert.Null(replica.Replica.UnfinishedSplit));
    }

    [Fact]
    public void APreparedTransactionIsWaitedForAndKeepsTheRangeWhole()
    {
        var leader = Lead(_old, "node1");
        var id = new TransactionId(leader.Replica.AppliedTimestamp, 1);
        var work = new TransactionWork
        {
            Transaction = id,
            ReadTimestamp = id.Began,
            Deadline = id.Began.Add(TimeSpan.FromSeconds(30)),
            Generation = 1,
            Writes = [RangeRig.Put("z", "1")],
        };
        Assert.Null(
            _old.Run(
                leader.PrepareAsync(new RangePrepare(work, [ReplicaTrio.Descriptor.Id, new RangeId(8)])).AsTask()
            ).Failure
        );

        var splitting = leader.SplitAsync("m"u8.ToArray(), Upper.Id, ReplicaTrio.Configuration);
        Assert.Equal(Outcome.NotApplied, _old.Run(splitting, 10_000)!.Outcome);

        Assert.Null(_old.Run(leader.ResolveAsync([new Resolution(id, Timestamp.Zero)]).AsTask()));
        Write(_old, leader, "a", "still whole");
        Assert.Null(Split(leader));
    }

    /// <summary>The coordinator divided the work by the old descriptor, and sends it with the new generation.</summary>
    [Fact]
    public void WorkThatWasDividedBeforeTheSplitIsAConflict()
    {
        var leader = Lead(_old, "node1");
        var id = new TransactionId(leader.Replica.AppliedTimestamp, 1);
        Assert.Null(Split(leader));
        var lower = Lead(_old, "node1", Lower);
        var work = new TransactionWork
        {
            Transaction = id,
            ReadTimestamp = id.Began,
            Deadline = id.Began.Add(TimeSpan.FromSeconds(30)),
            Generation = 2,
            Writes = [RangeRig.Put("a", "1")],
            ReadIntervals = [new RoutingInterval("a"u8.ToArray(), "z"u8.ToArray())],
        };

        Assert.Equal(
            ErrorCode.TransactionConflict,
            _old.Run(lower.CommitAsync(new RangeCommit(work, [], Timestamp.Zero)).AsTask()).Failure?.Code
        );
        Assert.Equal(
            ErrorCode.TransactionConflict,
            _old.Run(
                lower.RefreshAsync(new RangeRefresh([], work.ReadIntervals, id.Began, id.Began.Next, 2)).AsTask()
            )?.Code
        );
        work = work with { ReadIntervals = [new RoutingInterval("a"u8.ToArray(), "m"u8.ToArray())] };
        Assert.Null(_old.Run(lower.CommitAsync(new RangeCommit(work, [], Timestamp.Zero)).AsTask()).Failure);
    }

    [Fact]
    public void TheVotersStayUntilTheNewRangeIsLed()
    {
        var leader = Lead(_old, "node1");
        var elsewhere = new RangeConfiguration(
            [.. Nodes.Select(node => ReplicaTrio.IdOf(node) with { Node = node + "0" })],
            []
        );
        Assert.Equal(Outcome.NotApplied, _old.Run(leader.SplitAsync("m"u8.ToArray(), Upper.Id, elsewhere))!.Outcome);
        Assert.Null(Split(leader));
        var lower = Lead(_old, "node1", Lower);
        var fewer = new[] { ReplicaTrio.IdOf("node1"), ReplicaTrio.IdOf("node2") };
        Assert.Equal(
            Outcome.NotApplied,
            _old.Run(
                lower.ChangeMembershipAsync(fewer, TimeSpan.FromSeconds(1), TestContext.Current.CancellationToken)
            )!.Outcome
        );

        FillAll();
        Lead(_new, "node1", Upper);
        var old = lower.Replica;
        Assert.True(old.TryFinish(old.UnfinishedSplit!));
        Assert.Null(
            _old.Run(lower.ChangeMembershipAsync(fewer, TimeSpan.FromSeconds(1), TestContext.Current.CancellationToken))
        );
    }

    /// <summary>
    /// This error needs a minute in which the old range is led and the new one is not, and a simulated cluster has
    /// none.
    /// </summary>
    [Theory]
    [InlineData(null)]
    [InlineData(nameof(SplittingFaults.CollectMeanwhile))]
    public void NothingIsCollectedBeforeTheNewRangeIsFilled(string? error)
    {
        using var made = DeliberateErrors.Make(typeof(SplittingFaults), error);
        var leader = Lead(_old, "node1");
        var first = Write(_old, leader, "z", "1");
        Write(_old, leader, "z", "2");
        Assert.Null(Split(leader));
        var lower = Lead(_old, "node1", Lower);
        _old.Pass((int)VersionRetention.WaitAfterLeaderChange.TotalMilliseconds + 1000);
        var threshold = Write(_old, lower, "a", "1");
        Assert.Equal(threshold, _old.Run(lower.Retention.RaiseThresholdAsync(threshold)));
        _old.Pass(1000);
        foreach (var replica in _old.Replicas.Values)
            Assert.True(replica.Replica.CollectGarbageSlice(int.MaxValue));

        if (error is not null)
        {
            Assert.Throws<ArgumentOutOfRangeException>(FillAll);
            return;
        }

        FillAll();
        var upper = Lead(_new, "node1", Upper);
        Assert.Equal(
            first,
            _new.Run(upper.ReadAsync(new RangeRead("z"u8.ToArray(), first, Upper.Generation)).AsTask()).Version
        );
    }

    private Failure? Split(RangeLeader leader) =>
        _old.Run(leader.SplitAsync("m"u8.ToArray(), Upper.Id, ReplicaTrio.Configuration));

    private void FillAll()
    {
        _old.Pass(1000);
        foreach (var node in Nodes)
            Fill(node);
    }

    private void Fill(string node)
    {
        _old.Pass(500);
        var old = _old.Replicas[node].Replica;
        Assert.True(_new.Replicas[node].TryFill(old, old.UnfinishedSplit!, CancellationToken.None));
    }

    private static RangeLeader Lead(ReplicaTrio trio, string node, RangeDescriptor? descriptor = null)
    {
        var leader = trio.NewLeader(node, descriptor);
        Assert.Null(trio.Run(leader.StartAsync(), 10_000));
        return leader;
    }

    private static Timestamp Write(ReplicaTrio trio, RangeLeader leader, string key, string value)
    {
        var written = trio.Run(trio.Begin(leader, RangeRig.Put(key, value)));
        Assert.Null(written.Failure);
        return written.Version;
    }

    private static ReadResult Read(ReplicaTrio trio, RangeLeader leader, string key) =>
        trio.Run(trio.BeginRead(leader, key));
}
