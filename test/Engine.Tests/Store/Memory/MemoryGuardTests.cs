using GrainDb.Engine.Memory;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Engine.Tests.Memory;

public sealed class MemoryGuardTests
{
    private readonly MemoryGuard _guard = new("node1", 1000);

    [Fact]
    public void A_full_node_stays_full_until_it_is_below_nine_tenths()
    {
        var account = NewAccount();
        (long Bytes, MemoryLevel Level)[] steps =
        [
            (699, MemoryLevel.Ample),
            (701, MemoryLevel.Tight),
            (1000, MemoryLevel.Tight),
            (1001, MemoryLevel.Full),
            (1101, MemoryLevel.Overfull),
            (1251, MemoryLevel.Exhausted),
            (901, MemoryLevel.Full),
            (899, MemoryLevel.Tight),
            (950, MemoryLevel.Tight),
        ];
        foreach (var step in steps)
        {
            account.Set(step.Bytes);
            Assert.Equal(step, (_guard.UsedBytes, _guard.Level));
        }
    }

    [Fact]
    public void A_refusal_has_the_figures_and_a_code_that_all_nodes_know()
    {
        NewAccount().Set(1050);

        var refusal = _guard.RefusalFrom(MemoryLevel.Full)!;
        Assert.Equal(
            (ErrorCode.MemoryFull, Outcome.NotApplied, true),
            (refusal.Code, refusal.Outcome, refusal.Retryable)
        );
        Assert.Contains(
            "node1 is full: its data takes 1050 bytes of a budget of 1000",
            refusal.Detail,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void A_full_heap_counts_whatever_the_sums_say()
    {
        _guard.IsHeapFull = true;
        Assert.Equal(MemoryLevel.Full, _guard.Level);

        _guard.IsHeapFull = false;
        Assert.Null(_guard.FullReason);
    }

    [Fact]
    public void Two_loads_do_not_get_the_same_room()
    {
        var (first, second) = (NewAccount(), NewAccount());

        Assert.True(first.TryReserve(800));
        Assert.False(second.TryReserve(800));
        Assert.Equal((350L, 0L), (_guard.TakeMissingBytes(), _guard.TakeMissingBytes()));

        first.Close();
        Assert.True(second.TryReserve(800));
    }

    [Fact]
    public void A_state_above_the_budget_may_load_alone()
    {
        NewAccount().Set(100);

        Assert.True(NewAccount().TryReserve(5000));
    }

    [Fact]
    public void Late_work_of_a_closed_replica_counts_nothing()
    {
        var account = NewAccount();
        account.Set(500);

        account.Close();
        account.Set(600);

        Assert.Equal(0, _guard.UsedBytes);
    }

    [Fact]
    public void Counting_and_asking_allocate_nothing()
    {
        var account = NewAccount();
        Count(1);

        var before = GC.GetAllocatedBytesForCurrentThread();
        Count(800);
        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());

        void Count(long bytes)
        {
            account.Set(bytes);
            _ = _guard.RefusalFrom(MemoryLevel.Full);
        }
    }

    private MemoryAccount NewAccount() => new(_guard, MemoryPart.Ranges);
}
