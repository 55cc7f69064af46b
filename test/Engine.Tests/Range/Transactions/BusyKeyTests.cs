using System.Text;
using GrainDb.Engine.State;
using GrainDb.Engine.Tests.Leader;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>A leader waits only for what matters. The key a has an intent with the value 1.</summary>
public sealed class BusyKeyTests
{
    private static readonly TransactRequest Increment = new() { Writes = [new("", RangeRig.Put("a", ""), 1)] };

    private readonly ParticipantRig _rig = new();
    private readonly TransactionId _holder;

    public BusyKeyTests() => _holder = _rig.Prepared(RangeRig.Put("a", "1")).Id;

    [Theory]
    [InlineData(null, 2)]
    [InlineData(nameof(TransactionFaults.FreeWithoutOverlay), 1)]
    public void A_waiter_builds_on_a_decision_that_is_only_enqueued(string? error, long sum)
    {
        using var made = DeliberateErrors.Make(typeof(TransactionFaults), error);
        var waiting = _rig.BeginTransact(Increment);
        _ = _rig.BeginResolve(_holder, _rig.Now);
        var beforeFlush = _rig.Now;

        Assert.Equal(sum, _rig.Flushed(waiting).Increments[0]);
        Assert.True(waiting.Answered().CommitTimestamp < beforeFlush);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(nameof(TransactionFaults.FreeAfterFullDisk))]
    public void A_full_disk_locks_the_key_again(string? error)
    {
        using var made = DeliberateErrors.Make(typeof(TransactionFaults), error);
        _rig.Range.Disk.CapacityBytes = _rig.Range.Disk.UsedBytes;
        var large = RangeRig.Put("fill", new string('x', 1000));
        Assert.Contains(Enumerable.Range(0, 100), _ => _rig.Range.Write(large).Failure is not null);
        _ = _rig.Range.Begin(large);
        Assert.NotNull(_rig.Flushed(_rig.BeginResolve(_holder, _rig.Now)));
        _rig.Range.Disk.CapacityBytes = long.MaxValue;

        var adding = _rig.BeginTransact(Increment);
        _rig.Range.Flush();
        Assert.Equal(error is not null, adding.IsCompleted);
    }

    [Fact]
    public void A_snapshot_reads_an_enqueued_decision_only_if_that_lies_within_it()
    {
        var (before, commit) = (_rig.Now, _rig.Now);
        _ = _rig.BeginResolve(_holder, commit);
        var read = _rig.BeginRead("a", _rig.Now).Answered();

        Assert.False(_rig.Read("a", before).Found);
        Assert.Equal("1", Encoding.UTF8.GetString(read.Value.Span));
        Assert.Equal(_rig.Read("a", read.ReadTimestamp) with { Value = read.Value }, read);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(nameof(TransactionFaults.ReadBelowEarlierIntent))]
    public void A_get_waits_for_an_intent_from_before_it(string? error)
    {
        using var made = DeliberateErrors.Make(typeof(TransactionFaults), error);

        Assert.Equal(error is not null, _rig.BeginRead("a").IsCompleted);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(nameof(TransactionFaults.ReadPastPrepare))]
    public void A_snapshot_waits_only_for_pending_records_of_its_key(string? error)
    {
        using var made = DeliberateErrors.Make(typeof(TransactionFaults), error);

        _ = _rig.Range.Begin(RangeRig.Put("put", "1"));
        _ = _rig.BeginPrepare(_rig.Work(_rig.NewId(), _rig.Now, RangeRig.Put("prepared", "1")));
        string[] keys = ["put", "prepared", "other"];

        Assert.Equal([false, error is not null, true], keys.Select(key => _rig.BeginRead(key, _rig.Now).IsCompleted));
    }

    [Fact]
    public void A_get_and_a_history_do_not_wait_for_an_intent_that_came_after_them()
    {
        var get = _rig.BeginRead("a");
        var history = _rig.Range.Leader.HistoryAsync(new(Records.Key("a"), Generation: 1)).AsTask();
        var commit = _rig.Now;
        _ = _rig.BeginResolve(_holder, commit);
        var next = _rig.PreparedAt(_rig.Work(_rig.NewId(), _rig.Now, RangeRig.Put("a", "2")));

        Assert.Equal((commit, next.Previous), (get.Answered().Version, get.Answered().ReadTimestamp));
        Assert.Single(history.Answered().Versions);
    }

    [Fact]
    public async Task Waiters_keep_their_order_although_one_came_through_a_grain()
    {
        var grain = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;
        var token = TestContext.Current.CancellationToken;
        var first = await Task.Factory.StartNew(() => _rig.BeginTransact(Increment), token, default, grain);
        await Task.Run(
            () =>
            {
                var second = _rig.BeginTransact(Increment);
                _rig.Resolve(_holder, _rig.Now);
                Assert.Equal(3, second.Answered().Increments[0]);
            },
            token
        );

        Assert.Equal(2, (await first).Increments[0]);
    }
}
