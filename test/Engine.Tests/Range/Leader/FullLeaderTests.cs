using GrainDb.Engine.Memory;
using GrainDb.Engine.Tests.Memory;
using GrainDb.Engine.Tests.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Tests.Leader;

/// <summary>What a leader refuses, and what it does not, when its node's memory is full.</summary>
public sealed class FullLeaderTests
{
    private static readonly string Value = new('v', 1000);

    private readonly ParticipantRig _rig = new();

    public FullLeaderTests()
    {
        for (var i = 0; i < 200; i++)
            Range.Write(RangeRig.Put($"k{i}", Value));
    }

    private RangeRig Range => _rig.Range;

    private MemoryGuard Memory => Range.Replica.Options.Memory;

    [Fact]
    public void Writes_that_are_under_way_count()
    {
        Memory.BudgetBytes = Memory.UsedBytes + 9000;

        var writes = Enumerable
            .Range(0, 20)
            .Select(i => Range.Begin(RangeRig.Put($"a{i}", Value), RangeRig.Put($"b{i}", Value)))
            .ToList();
        Range.Flush();

        Assert.Equal(5, writes.Count(write => _rig.Flushed(write).Failure is null));
        AssertFull(_rig.Flushed(writes[^1]).Failure);
        Assert.Null(Range.Read("a19"));
        Assert.Equal(0, Range.Replica.ProposedBytes);
    }

    [Fact]
    public void Deletes_pass_for_longer_than_puts_and_reads_always()
    {
        Squeeze.To(Memory, 105);
        AssertFull(Range.Write(RangeRig.Put("k0", "other")).Failure);
        AssertFull(Range.Write(RangeRig.Delete("k1"), RangeRig.Put("k0", "other")).Failure);
        Assert.Null(Range.Write(RangeRig.Delete("k1")).Failure);

        Squeeze.To(Memory, 200);
        AssertFull(Range.Write(RangeRig.Delete("k0")).Failure);
        Assert.Equal(Value, Range.Read("k0"));
    }

    [Fact]
    public void A_write_that_has_happened_is_never_called_not_applied()
    {
        var withId = new RangeWrite([RangeRig.Put("a", "1")], Generation: 1) { Id = new WriteId(_rig.Now, 1) };
        var withKey = new RangeWrite([RangeRig.Put("b", "1")], Generation: 1)
        {
            Idempotency = new IdempotencyStamp("key", UInt128.One, default),
        };
        var versions = (_rig.Write(withId).Version, _rig.Write(withKey).Version);

        Squeeze.To(Memory, 200);

        Assert.Equal(versions, (_rig.Write(withId with { IsRepetition = true }).Version, _rig.Write(withKey).Version));
        AssertFull(
            _rig.Write(withKey with { Idempotency = new IdempotencyStamp("new", UInt128.One, default) }).Failure
        );
    }

    [Fact]
    public void Stored_answers_count()
    {
        Memory.BudgetBytes = Memory.UsedBytes + 100_000;

        var failures = Enumerable
            .Range(0, 20)
            .Select(i =>
                _rig.Write(
                    new RangeWrite([RangeRig.Put("a", "1")], Generation: 1)
                    {
                        Idempotency = new IdempotencyStamp($"key{i}", UInt128.One, new byte[10_000]),
                    }
                ).Failure
            )
            .ToList();

        Assert.Null(failures[0]);
        AssertFull(failures[^1]);
    }

    [Fact]
    public void A_prepared_transaction_ends_and_no_other_begins()
    {
        var (id, prepared) = _rig.Prepared(RangeRig.Put("a", "1"));
        Squeeze.To(Memory, 200);

        var other = _rig.NewId();
        AssertFull(_rig.Prepare(_rig.Work(other, other.Began, RangeRig.Put("b", "1"))).Failure);
        AssertFull(_rig.Commit(_rig.Work(other, other.Began, RangeRig.Put("b", "1"))).Failure);
        _rig.Resolve(id, prepared);

        Assert.Equal("1", _rig.Value("a"));
    }

    [Fact]
    public void A_threshold_frees_versions_and_outcomes_so_that_writes_pass_again()
    {
        for (var i = 0; i < 200; i++)
        {
            var id = _rig.NewId();
            Assert.Null(_rig.Commit(_rig.Work(id, id.Began, RangeRig.Put($"k{i}", "short"))).Failure);
        }

        Squeeze.To(Memory, 130);
        AssertFull(Range.Write(RangeRig.Put("k0", "other")).Failure);
        Range.Time.Advance(TimeSpan.FromHours(1));
        Range.Pass(TimeSpan.FromSeconds(1));

        _rig.Flushed(Range.Leader.Retention.RaiseThresholdAsync(_rig.Now.Add(-TimeSpan.FromMinutes(1))));
        for (var slice = 0; slice < 10; slice++)
            Range.Replica.CollectGarbageSlice(int.MaxValue);

        Assert.Equal(0, Range.Replica.Transactions.Commits.Count);
        Assert.Null(Range.Write(RangeRig.Put("k0", "other")).Failure);
    }

    [Fact]
    public void A_replica_that_is_closed_counts_no_more()
    {
        Assert.InRange(Memory.UsedBytes, 200_000, 400_000);

        Range.Acceptor.Dispose();

        Assert.Equal(0, Memory.UsedBytes);
    }

    private static void AssertFull(Failure? failure) =>
        Assert.True(failure is { Code: ErrorCode.MemoryFull, Outcome: Outcome.NotApplied }, $"{failure}");
}
