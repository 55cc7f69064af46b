using GrainDb.Engine.Tests.Leader;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Tests.Transactions;

/// <summary>The open transactions of a node share the memory for their writes.</summary>
public sealed class WriteRoomTests
{
    private readonly WriteRoom _room = new(10_000);

    [Fact]
    public void A_write_is_refused_while_others_hold_the_room()
    {
        var (first, second) = (new WriteBuffer(_room), new WriteBuffer(_room));
        Assert.Null(Put(first, "a", 6000));
        Assert.Null(Put(second, "b", 3000));

        var refused = Put(second, "c", 3000)!;

        Assert.Equal((ErrorCode.Overloaded, Outcome.NotApplied), (refused.Code, refused.Outcome));
        Assert.Equal(1, second.Count);
        first.Clear();
        Assert.Null(Put(second, "c", 3000));
    }

    [Fact]
    public void A_transaction_that_is_alone_fits_and_an_overwritten_value_no_longer_counts()
    {
        var (first, second) = (new WriteBuffer(_room), new WriteBuffer(_room));
        Assert.Null(Put(first, "a", 50_000));
        Assert.NotNull(Put(second, "b", 1));

        Assert.Null(Put(first, "a", 1));

        Assert.Null(Put(second, "b", 1));
    }

    private static Failure? Put(WriteBuffer buffer, string key, int bytes) =>
        buffer.Add("default", RangeRig.Put(key, new string('x', bytes)));
}
