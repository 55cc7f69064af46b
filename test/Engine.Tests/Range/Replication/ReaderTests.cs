using System.Text;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Tests.Replication;

/// <summary>Nodes 1 to 3 vote in region eu. Node 4 has a reader in region us.</summary>
public sealed class ReaderTests
{
    private const string Far = "node4";

    private readonly ReplicaTrio _trio = new();
    private readonly ReplicaDescriptor _reader;
    private readonly RangeDescriptor _range;
    private readonly RangeLeader _leader;

    public ReaderTests()
    {
        _reader = _trio.Add(Far);
        _range = ReplicaTrio.Descriptor with { Readers = [_reader] };
        _leader = Start("node1");
    }

    [Fact]
    public void A_reader_follows_and_tells_how_stale_it_may_be()
    {
        Write("v");
        _trio.Pass(1000);

        var read = Read(TimeSpan.FromSeconds(1));
        Assert.Equal(("v", ReplicaRole.Reader), (Encoding.UTF8.GetString(read.Value.Span), read.ServedBy!.Role));
        Assert.Equal(ReaderState.Following, _leader.StateOf(_reader.Id));

        _trio.Isolate(Far);
        Write("w");
        _trio.Pass(3000);

        Assert.Equal(ErrorCode.Unavailable, Read(TimeSpan.FromSeconds(3)).Failure?.Code);
        Assert.InRange(
            Read(TimeSpan.FromSeconds(5)).Staleness!.Value,
            TimeSpan.FromSeconds(3),
            TimeSpan.FromSeconds(5)
        );
        Assert.Equal(ReaderState.Behind, _leader.StateOf(_reader.Id));
    }

    [Fact]
    public void A_reader_neither_commits_nor_renews_the_lease_nor_takes_over()
    {
        _trio.Isolate("node2");
        _trio.Isolate("node3");

        var writing = _trio.Begin(_leader, RangeRig.Put("k", "v"));
        _trio.Pass(2000);

        Assert.Equal(_leader.Replica.GetFigures().LastLsn, _trio.Replicas[Far].Replica.GetFigures().LastLsn);
        Assert.False(writing.IsCompleted);
        Assert.False(_leader.HasLease);
        Assert.Null(_leader.FindCaughtUp());
        Assert.Contains(
            "does not vote",
            _trio.Run(_trio.NewLeader(Far).StartAsync())?.Detail,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Only_the_level_regions_waits_for_a_reader_and_tells_whether_it_has_the_write()
    {
        _trio.Isolate(Far);

        var all = Begin(WriteLevel.All);
        var regions = Begin(WriteLevel.Regions);
        _trio.Pass(500);

        Assert.True(all.IsCompleted);
        Assert.DoesNotContain(_trio.Run(all).Replicas, vote => vote.Node == Far);
        Assert.False(regions.IsCompleted);
        Assert.Null(_trio.Run(regions).Failure);
        Assert.Equal(ReplicaReply.Timeout, _trio.Run(regions).Replicas.Single(vote => vote.Node == Far).Reply);

        _trio.Heal();
        Assert.Equal(
            ReplicaReply.Ok,
            _trio.Run(Begin(WriteLevel.Regions), milliseconds: 1000).Replicas.Single(vote => vote.Node == Far).Reply
        );
    }

    [Theory, InlineData(WriteLevel.All), InlineData(WriteLevel.Regions)]
    public void A_write_succeeds_at_its_time_limit_after_a_slow_commit_and_without_a_tick(WriteLevel level)
    {
        _trio.Isolate(Far);
        _trio.Isolate("node3");
        _trio.SlowAppends["node2"] = TimeSpan.FromMilliseconds(300);

        var writing = Begin(level);
        _trio.Pass(1900);
        Assert.False(writing.IsCompleted);
        _trio.Time.Advance(TimeSpan.FromMilliseconds(100));
        _trio.Work();

        Assert.True(writing.IsCompleted);
        Assert.Null(_trio.Run(writing).Failure);
        Assert.Equal(2, _trio.Run(writing).Replicas.Count(vote => vote.Reply == ReplicaReply.Ok));
    }

    [Fact]
    public void A_reader_becomes_a_voter_without_another_copy()
    {
        Write(new string('v', 1000));
        _trio.Pass(1000);
        var copied = _leader.BytesSentTo(_reader.Id);

        Assert.Null(
            _trio.Run(
                _leader.ChangeMembershipAsync(
                    [.. ReplicaTrio.Configuration.Voters[..2], _reader],
                    TimeSpan.FromSeconds(1),
                    TestContext.Current.CancellationToken
                )
            )
        );
        _leader.SetReaders([]);
        _trio.Isolate("node2");

        Write("w");
        Assert.InRange(_leader.BytesSentTo(_reader.Id) - copied, 1, 999);
    }

    [Fact]
    public void A_new_reader_gets_a_snapshot_and_one_that_is_gone_is_no_lost_voter()
    {
        Write("v");
        _leader.Replica.Checkpoint(CancellationToken.None);
        var (late, gone) = (_trio.Add("node5"), _reader with { Id = Guid.NewGuid() });

        _leader.SetReaders([late, gone]);
        _trio.Pass(1000);

        Assert.Equal(_leader.Replica.AppliedLsn, _trio.Replicas["node5"].Replica.Log.CheckpointLsn);
        Assert.Equal((ReaderState.Following, ReaderState.Lost), (_leader.StateOf(late.Id), _leader.StateOf(gone.Id)));
        Assert.Empty(_leader.LostVoters);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void With_its_hint_a_reader_that_restarts_alone_serves_what_it_served_and_no_record_that_was_not_committed(
        bool hasCheckpoint
    )
    {
        Write("v");
        _trio.Pass(1000);
        _trio.Isolate("node2");
        _trio.Isolate("node3");
        _ = _trio.Begin(_leader, RangeRig.Put("k", "never"));
        _trio.Pass(300);
        if (hasCheckpoint)
            _trio.Replicas[Far].Replica.Checkpoint(CancellationToken.None);
        var (before, hint) = (Read(TimeSpan.FromDays(1)), _trio.Replicas[Far].GetHint(earlier: null)!.Value);

        var reader = Restart();
        Assert.NotNull(Read(TimeSpan.FromDays(1)).Failure);
        reader.TakeHint(hint);
        reader.ApplyCommitted();

        var after = Read(TimeSpan.FromDays(1));
        Assert.Equal(("v", before.ReadTimestamp), (Encoding.UTF8.GetString(after.Value.Span), after.ReadTimestamp));
    }

    [Fact]
    public void A_log_without_the_record_of_a_hint_ignores_it()
    {
        Write("v");
        _trio.Pass(1000);
        var hint = _trio.Replicas[Far].GetHint(earlier: null)!.Value;
        var reader = Restart();

        reader.TakeHint(hint with { Lsn = hint.Lsn.Next });
        reader.TakeHint(hint with { Epoch = hint.Epoch.Next });
        reader.ApplyCommitted();

        Assert.Equal((Lsn.Zero, Timestamp.Zero), (reader.Applier.CommitLsn, reader.Applier.NewestSnapshot));
    }

    private RangeLeader Start(string node)
    {
        var leader = _trio.NewLeader(node, _range);
        leader.RegionOf = name => name == Far ? "us" : "eu";
        Assert.Null(_trio.Run(leader.StartAsync()));
        return leader;
    }

    private ReplicaAcceptor Restart()
    {
        _trio.Kill(Far);
        _trio.Open(Far);
        _trio.Replicas[Far].Load();
        return _trio.Replicas[Far];
    }

    private void Write(string value) => Assert.Null(_trio.Run(_trio.Begin(_leader, RangeRig.Put("k", value))).Failure);

    private Task<WriteResult> Begin(WriteLevel level) =>
        _leader
            .WriteAsync(
                new RangeWrite([RangeRig.Put("k", "v")], _range.Generation)
                {
                    Level = level,
                    Regions = 2,
                    Patience = TimeSpan.FromSeconds(2),
                }
            )
            .AsTask();

    private ReadResult Read(TimeSpan staleness) =>
        new FollowerReader(_trio.Replicas[Far], _range, KeyspacePartitioning.Range, Far, "us").Read(
            new RangeRead("k"u8.ToArray(), default, _range.Generation)
            {
                Consistency = new(ReadLevel.Bounded, staleness, default, LocalOnly: true),
            }
        );
}
