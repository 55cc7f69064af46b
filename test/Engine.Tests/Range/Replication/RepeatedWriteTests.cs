using GrainDb.Engine.Ranges;
using GrainDb.Engine.Records;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Replication;

/// <summary>The attempts of one write reach a range's leaders in any order, and it takes effect once.</summary>
public sealed class RepeatedWriteTests
{
    private static readonly WriteCondition Absent = new(ConditionKind.NotExists, default);

    private readonly ReplicaTrio _trio = new(
        ReplicationOptions.Default with
        {
            MaxRetainedBytes = 1,
            MaxWindowBytes = 1024,
        }
    );
    private RangeLeader _leader;

    public RepeatedWriteTests() => _leader = Lead("node1");

    [Fact]
    public void TheSuccessorGivesTheAnswerOfTheFirstAttempt()
    {
        Write(RangeRig.Put("k", "before"));
        var request = NewRequest(RangeRig.Put("k", "v"));
        var first = Send(request);
        Replace("node1", by: "node2");

        var repeated = Repeat(request);

        Assert.Equal(
            (null, first.Version, true, false),
            (repeated.Failure, repeated.Version, repeated.Existed, repeated.IsRepeated)
        );
        Assert.Equal(first.Version, VersionOf("k"));
    }

    [Fact]
    public void AConditionIsNotCheckedAgainstTheWritesOwnEffect()
    {
        var request = NewRequest(RangeRig.Put("k", "v", Absent), RangeRig.Put("other", "v"));
        _trio.Cut("node2", "node1");
        _trio.Cut("node3", "node1");
        var first = _leader.WriteAsync(request).AsTask();
        _trio.Work();
        Assert.False(first.IsCompleted);
        Replace("node1", by: "node2");
        var written = VersionOf("k");

        Assert.False(written.IsZero);
        Assert.Equal(written, Repeat(request).Version);
    }

    [Fact]
    public void AFirstAttemptThatArrivesAfterItsRepetitionChangesNothing()
    {
        var request = NewRequest(RangeRig.Put("k", "v"));
        Replace("node1", by: "node2");
        var repeated = Repeat(request);
        var later = Write(RangeRig.Put("k", "later"));
        Replace("node2", by: "node1");

        Assert.Equal(repeated.Version, Send(request).Version);
        Assert.Equal(later.Version, VersionOf("k"));
    }

    [Fact]
    public void AConditionThatFailedForTheRepetitionFailsForAllAttempts()
    {
        var inTheWay = Write(RangeRig.Put("k", "in the way")).Version;
        var request = NewRequest(RangeRig.Put("k", "v", Absent));
        Assert.Equal(ErrorCode.VersionMismatch, Repeat(request).Failure!.Code);
        Write(RangeRig.Delete("k"));
        Replace("node1", by: "node2");

        Assert.All([Send(request), Repeat(request)], late =>
            Assert.Equal((ErrorCode.VersionMismatch, inTheWay), (late.Failure!.Code, late.Failure.CurrentVersion))
        );
        Assert.True(VersionOf("k").IsZero);
    }

    [Fact]
    public void ADeleteThatFoundNothingDoesNotDeleteLater()
    {
        var request = NewRequest(RangeRig.Delete("k"));
        Assert.False(Repeat(request).Existed);
        var later = Write(RangeRig.Put("k", "later"));

        Assert.False(Send(request).Existed);
        Assert.Equal(later.Version, VersionOf("k"));
    }

    [Fact]
    public void ARefusedRepetitionWithAnIdempotencyKeyBarsItsFirstAttemptToo()
    {
        Write(RangeRig.Put("k", "in the way"));
        var request = NewRequest(RangeRig.Put("k", "v", Absent)) with
        {
            Idempotency = new IdempotencyStamp("key", 1, default),
        };
        Assert.NotNull(Repeat(request).Failure);
        Write(RangeRig.Delete("k"));

        Assert.Equal(ErrorCode.VersionMismatch, Send(request).Failure!.Code);
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void AttemptsInOneBatchShareOneRecord(bool isFirstRepetition, bool isSecondRepetition)
    {
        var request = NewRequest(RangeRig.Put("k", "v"));
        var before = _leader.Replica.AppliedLsn;

        var one = _leader.WriteAsync(request with { IsRepetition = isFirstRepetition }).AsTask();
        var other = _leader.WriteAsync(request with { IsRepetition = isSecondRepetition }).AsTask();

        Assert.False(other.IsCompleted);
        Assert.Equal(_trio.Run(one).Version, _trio.Run(other).Version);
        Assert.Equal(before.Next, _leader.Replica.AppliedLsn);
    }

    [Fact]
    public void AReplicaThatGotASnapshotKnowsTheIds()
    {
        _trio.Isolate("node3");
        var (plain, refused) = (NewRequest(RangeRig.Put("k", "v")), NewRequest(RangeRig.Put("k", "v", Absent)));
        var written = Send(plain).Version;
        Repeat(refused);
        Write(RangeRig.Delete("k"));
        for (var i = 0; i < 3; i++)
        {
            for (var n = 0; n < 20; n++)
                Write(RangeRig.Put($"k{n}", new string('v', 1000)));
            _leader.Replica.Checkpoint(TestContext.Current.CancellationToken);
        }

        _trio.Heal();
        _trio.Pass(3000);
        Assert.True(_trio.Replicas["node3"].Replica.Log.CheckpointLsn.Value > 0, "it got no snapshot");
        Replace("node1", by: "node3");

        Assert.Equal(written, Repeat(plain).Version);
        Assert.Equal(written, Send(refused).Failure!.CurrentVersion);
        Assert.True(VersionOf("k").IsZero);
    }

    [Fact]
    public void WhatMayBeForgottenIsRefusedAlsoAfterARestart()
    {
        var (plain, overtaken) = (NewRequest(RangeRig.Put("k", "v")), NewRequest(RangeRig.Put("k", "w")));
        Send(plain);
        var written = Repeat(overtaken).Version;
        _trio.Pass((int)RecentWriteIds.Retention.TotalMilliseconds + 1000);
        Send(NewRequest(RangeRig.Put("other", "v")));
        _trio.Pass(500);
        Assert.All(_trio.Replicas.Values, replica => Assert.Equal(1, replica.Replica.Transactions.Writes.Count));
        _leader.Replica.Checkpoint(TestContext.Current.CancellationToken);
        _trio.RestartAll();
        _leader = Lead("node1");

        Assert.All([Repeat(plain), Send(overtaken)], late => Assert.True(late.IsIdUnusable));
        Assert.Equal(written, VersionOf("k"));
    }

    [Fact]
    public void AnIdFromAClockThatIsAheadIsRefused()
    {
        var request = NewRequest(RangeRig.Put("k", "v"));

        Assert.True(
            Send(
                request with
                {
                    Id = request.Id with { Issued = request.Id.Issued.Add(TimeSpan.FromHours(1)) },
                }
            ).IsIdUnusable
        );
        Assert.True(VersionOf("k").IsZero);
    }

    [Fact]
    public void AFloodOfWritesPushesOutOnlyFirstAttempts()
    {
        var (memory, start) = (new LoggedWrites(RecentWriteIds.MaxCount), _leader.Replica.Clock.Now());
        memory.Apply(new LoggedWrite(IdAt(0), start, Existed: false, IsRepetition: true, IsMismatch: false), start);
        for (var i = 1; i <= RecentWriteIds.MaxCount + 1; i++)
            memory.Apply(
                new LoggedWrite(IdAt(i), start, Existed: false, IsRepetition: false, IsMismatch: false),
                start
            );

        Assert.Equal(RecentWriteIds.MaxCount + 1, memory.Count);
        Assert.NotNull(memory.Find(IdAt(0), isRepetition: false));
        Assert.Equal(
            (null, true),
            (memory.Find(IdAt(1), isRepetition: true), memory.MayHaveForgotten(IdAt(1), isRepetition: true))
        );
        Assert.False(memory.MayHaveForgotten(IdAt(1), isRepetition: false));
        Assert.NotNull(memory.Find(IdAt(2), isRepetition: true));

        WriteId IdAt(int i) => new(new Timestamp(start.Value + (ulong)i), Sender: 1);
    }

    [Fact]
    public void AnIdIsFoundBehindOlderOnes()
    {
        var (older, newer) = (NewRequest(RangeRig.Put("a", "v")), NewRequest(RangeRig.Put("b", "v")));
        var written = Send(newer).Version;
        Send(older);

        Assert.Equal(written, Repeat(newer).Version);
    }

    [Fact]
    public void ARepeatedTransactionTellsWhatItFound()
    {
        var before = Write(RangeRig.Put("n", "40")).Version;
        var request = ReadAndIncrement("n");
        var first = _trio.Run(_leader.TransactAsync(request).AsTask());
        Write(RangeRig.Put("n", "later"));
        Replace("node1", by: "node2");

        var repeated = _trio.Run(_leader.TransactAsync(request).AsTask());

        Assert.Equal((true, first.CommitTimestamp), (repeated.Committed, repeated.CommitTimestamp));
        Assert.Equal([42], repeated.Increments);
        Assert.Equal(before, Assert.Single(repeated.Reads).Item?.Version);
    }

    [Fact]
    public void AVersionThatExpiredAtACommitIsNotToldAsFound()
    {
        var expiry = _leader.Replica.Clock.Now().Add(TimeSpan.FromSeconds(1));
        Write(RangeRig.Put("n", "40") with { ExpiresAt = expiry });
        var evaluation = new TransactEvaluation(ReplicaTrio.Descriptor, KeyspacePartitioning.Range);

        Assert.NotNull(
            evaluation.Recall(ReadAndIncrement("n"), _leader.Replica.Store, new Timestamp(expiry.Value - 1))
        );
        Assert.Null(evaluation.Recall(ReadAndIncrement("n"), _leader.Replica.Store, expiry));
    }

    private RangeTransact ReadAndIncrement(string key)
    {
        var (id, write) = (new TransactionId(_leader.Replica.Clock.Now(), 1), RangeRig.Put(key, ""));
        var request = new TransactRequest
        {
            Reads = [new TransactRead("", write.Key, IsScan: false, End: null, Limit: 0)],
            Writes = [new TransactWrite("", write, Increment: 2)],
        };
        return new(request, id, id.Began.Add(TimeSpan.FromSeconds(30)), Generation: 1);
    }

    private RangeLeader Lead(string node)
    {
        var leader = _trio.NewLeader(node);
        Assert.Null(_trio.Run(leader.StartAsync(), 10_000));
        return leader;
    }

    /// <summary>The leader is cut off until another one leads, and then hears of it.</summary>
    private void Replace(string node, string by)
    {
        _trio.Isolate(node);
        _leader = Lead(by);
        _trio.Heal();
        _trio.Pass(500);
    }

    private RangeWrite NewRequest(params KeyWrite[] writes) =>
        new(writes, Generation: 1) { Id = new(_leader.Replica.Clock.Now(), Sender: 1) };

    private WriteResult Send(RangeWrite request) => _trio.Run(_leader.WriteAsync(request).AsTask());

    private WriteResult Repeat(RangeWrite request) => Send(request with { IsRepetition = true });

    private WriteResult Write(KeyWrite write) => _trio.Run(_trio.Begin(_leader, write));

    /// <returns>Zero if the key does not exist.</returns>
    private Timestamp VersionOf(string key)
    {
        var read = _trio.Run(_trio.BeginRead(_leader, key));
        Assert.Null(read.Failure);
        return read.Found ? read.Version : Timestamp.Zero;
    }
}
