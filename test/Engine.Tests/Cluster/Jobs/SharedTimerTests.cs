using GrainDb.Engine.Jobs;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Jobs;

public sealed class SharedTimerTests
{
    [Fact]
    public async Task A_tick_that_is_taken_late_does_not_shift_the_next()
    {
        var time = new FakeTimeProvider();
        using var timer = new SharedTimer(TimeSpan.FromMilliseconds(200), time);
        time.Advance(TimeSpan.FromMilliseconds(270));
        await timer.WaitForNextTickAsync(TestContext.Current.CancellationToken);

        time.Advance(TimeSpan.FromMilliseconds(130));

        Assert.True(timer.WaitForNextTickAsync(TestContext.Current.CancellationToken).AsTask().IsCompletedSuccessfully);
    }
}
