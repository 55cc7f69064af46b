using GrainDb.Engine.Time;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Time;

public sealed class TimeBudgetTests
{
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void It_runs_out_and_never_becomes_negative()
    {
        var budget = new TimeBudget(_time, TimeSpan.FromSeconds(1));

        _time.Advance(TimeSpan.FromMilliseconds(400));
        Assert.Equal((TimeSpan.FromMilliseconds(600), false), (budget.Left, budget.IsOver));

        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((TimeSpan.Zero, true), (budget.Left, budget.IsOver));
    }

    [Theory]
    [InlineData(10_000, 9500)]
    [InlineData(2000, 1750)]
    [InlineData(600, 500)]
    [InlineData(100, 75)]
    [InlineData(0, 0)]
    public void Another_node_leaves_time_for_its_answer(int left, int callee) =>
        Assert.Equal(
            TimeSpan.FromMilliseconds(callee),
            new TimeBudget(_time, TimeSpan.FromMilliseconds(left)).LeftForCallee
        );

    [Fact]
    public async Task A_pause_that_would_use_it_up_is_not_made()
    {
        var budget = new TimeBudget(_time, TimeSpan.FromSeconds(1));

        Assert.False(await budget.TryPauseAsync(TimeSpan.FromSeconds(1), TestContext.Current.CancellationToken));

        var pausing = budget.TryPauseAsync(TimeSpan.FromMilliseconds(999), TestContext.Current.CancellationToken);
        Assert.False(pausing.IsCompleted);
        _time.Advance(TimeSpan.FromMilliseconds(999));
        Assert.True(await pausing);
    }
}
