using System.Text;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Simulation.Disks;
using static GrainDb.Engine.Tests.Eventual.ReplicaRig;

namespace GrainDb.Engine.Tests.Eventual;

/// <summary>Dead keys go in bounded steps, also from runs, and also when the disk is full.</summary>
public sealed class ForgettingTests
{
    private const int Large = 100_000;

    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly ReplicaRig _rig = OnRuns();

    [Fact]
    public void A_step_is_bounded_in_bytes()
    {
        Fill("dead", 100, Large);
        _rig.MoveToRuns();

        var steps = _rig.Forget();

        Assert.Equal((100, 42), (steps.Sum(), steps.Max())); // 4 MiB
        Assert.Equal((0, 0, 0UL), Totals(_rig));
    }

    [Fact]
    public void A_step_begins_where_the_last_one_ended()
    {
        Fill("dead", 4 * 4096, 50);
        _rig.MoveToRuns();
        var (round, reads) = (Guid.NewGuid(), new List<long>());
        _rig.Step(RoundStep.Begin, round);
        _rig.Step(RoundStep.Enter, round, epoch: 1);

        for (var step = 0; step < 4; step++)
        {
            var before = _rig.Disk.BytesRead;
            Assert.Equal(4096, _rig.Step(RoundStep.Collect, round, epoch: 1).Forgotten);
            reads.Add(_rig.Disk.BytesRead - before);
        }

        Assert.InRange(reads.Sum(), 1, 5 * _rig.Runs!.StoredBytes / 2); // two cursors read each block once
    }

    [Fact]
    public void A_key_whose_dead_state_lies_under_a_living_one_stays()
    {
        Fill("key", 300, 500);
        _rig.MoveToRuns();
        _rig.Time.Advance(Minute);
        Fill("key", 100, 500, isLasting: true);
        _rig.MoveToRuns();
        Fill("key", 200, 500, isLasting: true);
        Fill("new", 50, 500);

        Assert.Equal(150, _rig.Forget().Sum());

        Assert.Equal(200, _rig.Replica.GetFigures().Keys);
        Assert.True(_rig.Replica.VerifyTree());
        Assert.False(_rig.Replica.HasForgettable(Timestamp.Max));
        Assert.Equal(Totals(_rig), Totals(_rig.Restart(_rig.Disk.AfterProcessKill())));
    }

    [Fact]
    public void Tombstones_that_meet_large_values_are_merged_in_bounded_steps()
    {
        Fill("key", 150, Large, isLasting: true);
        _rig.MoveToRuns();
        KeyState[] deletions = [.. Enumerable.Range(0, 150).Select(index => DeletionOf($"key{index}"))];

        var merging = _rig.Replica.MergeAsync(new(Id, 1, 0, deletions));

        Assert.InRange(_rig.FlushMeasured(), 1, 14 << 20); // all values are 15 MB, and each is copied
        Assert.Equal(EventualOutcome.Done, _rig.Run(merging).Outcome);
        Assert.Equal(150, _rig.Replica.GetFigures().Mortal);
        Assert.True(_rig.Replica.VerifyTree());
    }

    [Fact]
    public void A_round_that_fails_says_why()
    {
        var trio = new EventualTrio();
        trio.Cut("node1", "node3");
        var round = trio.NewRound("node1");

        Assert.Null(trio.Run(round.RunAsync(Timestamp.Max, [], CancellationToken.None)));

        Assert.Equal("the comparison with node node3 ended: no response came", round.Problem);
    }

    [Fact]
    public void Dropping_expired_values_changes_no_hash_and_keeps_what_lives()
    {
        Fill("old", 10, 1000);
        Fill("kept", 10, 1000, isLasting: true);
        _rig.MoveToRuns();
        Fill("new", 10, 1000);
        _rig.Time.Advance(2 * Minute);
        Fill("young", 10, 1000);
        _rig.Time.Advance(Minute / 2);
        var (before, whole) = (_rig.Replica.GetFigures(), _rig.Read("old0"));

        var shed = Shed(inRuns: false);
        Assert.Equal((true, false), (IsShed("new0"), IsShed("old0")));
        shed += Shed(inRuns: true);

        Assert.Equal((true, false, false), (IsShed("old0"), IsShed("kept0"), IsShed("young0")));
        Assert.Equal((before.Keys, before.Bytes - shed, before.Root), Totals(_rig));
        Assert.True(whole.Covers(_rig.Read("old0")) && _rig.Read("old0").Covers(whole));
        Assert.Equal(0, Shed(inRuns: true));
        Assert.Equal(before.Root, _rig.Restart(_rig.Disk.AfterProcessKill()).Replica.GetFigures().Root);
    }

    [Theory, OnlyInCi]
    [InlineData(null, Large)]
    [InlineData(0, Large)]
    [InlineData(10, Large)]
    [InlineData(1000, 1000)]
    public void A_disk_that_is_full_of_expired_values_takes_writes_again_without_a_round(int? flushEvery, int bytes)
    {
        Fill("kept", 3, 1000, isLasting: true);
        if (flushEvery is not null)
            _rig.MoveToRuns();
        FillDisk(bytes, flushEvery: flushEvery ?? 0);
        _rig.Time.Advance(2 * Minute);

        foreach (var inRuns in (bool[])[false, true])
        {
            Shed(inRuns);
            Maintain();
        }

        Assert.InRange(_rig.Disk.UsedBytes, 0, 2 << 20);
        Assert.Null(_rig.Write(Random("next", Large)).Failure);
        var restarted = _rig.Restart(_rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced));
        Assert.Equal(Totals(_rig), Totals(restarted));
        Assert.False(Assert.Single(restarted.Read("kept0").Siblings).IsTombstone);
    }

    [Fact]
    public void A_table_whose_flush_has_found_no_room_can_still_shrink()
    {
        Fill("dead", 30, Large);
        _rig.Disk.CapacityBytes = _rig.Disk.UsedBytes + WalOptions.Default.ReservedFreeBytes + Large;
        Assert.Throws<DiskFullException>(_rig.MoveToRuns);
        _rig.Time.Advance(2 * Minute);

        Shed(inRuns: false);
        Maintain();

        Assert.InRange(_rig.Disk.UsedBytes, 0, 1 << 20);
        Assert.Equal(Totals(_rig), Totals(_rig.Restart(_rig.Disk.AfterPowerLoss(CrashOutcome.LoseUnsynced))));
    }

    [LongFact]
    public void Rounds_free_a_disk_that_is_full_of_small_dead_keys_in_runs()
    {
        _rig.MoveToRuns();
        FillDisk(bytes: 20, room: 3 << 20, flushEvery: 2000);

        for (var round = 0; round < 10 && _rig.Replica.GetFigures().Keys > 0; round++)
        {
            _rig.Forget();
            Maintain();
        }

        Assert.Equal((0, 0, 0UL), Totals(_rig));
        Assert.Null(_rig.Write(Random("next", Large)).Failure);
    }

    [Fact]
    public void A_round_ends_on_a_full_disk_although_writes_keep_coming()
    {
        var keys = FillDisk(bytes: 20, room: 600_000);
        var refused = _rig.Replica.WriteAsync(Random("refused", 20), configuration: 1);

        Assert.Equal(keys, _rig.Forget().Sum());

        Assert.NotNull(_rig.Run(refused).Failure);
        Assert.NotNull(_rig.Write(Random("reserve", 20)).Failure);
        Assert.Equal(1, _rig.Restart(_rig.Disk.AfterProcessKill()).Replica.Standing.Floor);
    }

    private static (long Keys, long Bytes, ulong Root) Totals(ReplicaRig rig) =>
        rig.Replica.GetFigures() is var figures ? (figures.Keys, figures.Bytes, figures.Root) : default;

    private KeyState DeletionOf(string key)
    {
        var state = _rig.Read(key);
        var tombstone = new Sibling(new(Guid.AllBitsSet, 1), state.NewestTimestamp.Next, true, default, default);
        return new(Encoding.UTF8.GetBytes(key), DottedSetCodec.Encode(state.Write(state.Context, tombstone)));
    }

    private long Shed(bool inRuns) => _rig.Run(_rig.Replica.ShedExpiredAsync(Minute, inRuns));

    private bool IsShed(string key) =>
        Assert.Single(_rig.Read(key).Siblings) is { IsTombstone: true, Stored.IsEmpty: true };

    private void Fill(string prefix, int count, int bytes, bool isLasting = false)
    {
        foreach (var some in Enumerable.Range(0, count).Chunk(bytes < Large ? 50 : 5))
        {
            var writes = Array.ConvertAll(some, index =>
                _rig.Replica.WriteAsync(Random($"{prefix}{index}", bytes, isLasting), configuration: 1)
            );
            Assert.All(writes, write => Assert.Null(_rig.Run(write).Failure));
        }
    }

    /// <summary>What the node's loops do.</summary>
    private void Maintain()
    {
        do
        {
            if (_rig.Replica.ShouldCheckpoint())
                _rig.Checkpoint();
            _rig.Runs!.Reserve.Recount();
        } while (_rig.Runs.Merge(() => null, CancellationToken.None));
    }

    /// <returns>How many keys fitted.</returns>
    private int FillDisk(int bytes, int room = 12 << 20, int flushEvery = 0)
    {
        _rig.Disk.CapacityBytes = _rig.Disk.UsedBytes + WalOptions.Default.ReservedFreeBytes + room;
        var keys = 0;
        while (_rig.Write(Random($"full{keys}", bytes)).Failure is null)
        {
            if (++keys % (flushEvery > 0 ? flushEvery : int.MaxValue) == 0)
                _rig.Checkpoint();
        }

        return keys;
    }
}
