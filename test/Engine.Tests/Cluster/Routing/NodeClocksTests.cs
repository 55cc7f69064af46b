using GrainDb.Engine.Routing;
using GrainDb.Interfaces.Keys;

namespace GrainDb.Engine.Tests.Routing;

/// <summary>How many nodes must tell the present to a node whose clocks may freeze.</summary>
public sealed class NodeClocksTests
{
    [Fact]
    public async Task A_silent_node_delays_nothing_once_most_have_answered()
    {
        var silent = new TaskCompletionSource<Timestamp?>();

        var present = NodeClocks.HighestOfMostAsync([silent.Task, At(7), At(9), At(8)]);

        Assert.True(present.IsCompleted);
        Assert.Equal(new Timestamp(9), await present);
    }

    [Fact]
    public async Task One_answer_of_two_counts_only_when_the_other_has_failed()
    {
        var late = new TaskCompletionSource<Timestamp?>();

        var present = NodeClocks.HighestOfMostAsync([At(7), late.Task]);

        Assert.False(present.IsCompleted);
        late.SetResult(null);
        Assert.Equal(new Timestamp(7), await present);
    }

    [Fact]
    public async Task Fewer_than_half_tell_nothing()
    {
        var failed = Task.FromResult<Timestamp?>(null);

        Assert.Null(await NodeClocks.HighestOfMostAsync([At(7), failed, failed]));
    }

    private static Task<Timestamp?> At(ulong value) => Task.FromResult<Timestamp?>(new Timestamp(value));
}
