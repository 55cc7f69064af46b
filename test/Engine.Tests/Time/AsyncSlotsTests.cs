using GrainDb.Engine.Time;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace GrainDb.Engine.Tests.Time;

public sealed class AsyncSlotsTests
{
    [Fact]
    public async Task A_slot_goes_to_the_oldest_caller_that_still_waits()
    {
        var (time, second) = (new FakeTimeProvider(), TimeSpan.FromSeconds(1));
        var slots = new AsyncSlots(count: 1, time);
        using var cancelling = new CancellationTokenSource();
        Assert.True(await slots.TryEnterAsync(second, CancellationToken.None));
        var late = slots.TryEnterAsync(second, CancellationToken.None);
        var cancelled = slots.TryEnterAsync(3 * second, cancelling.Token);
        var next = slots.TryEnterAsync(3 * second, CancellationToken.None);
        var last = slots.TryEnterAsync(3 * second, CancellationToken.None);

        time.Advance(second);
        Assert.False(await late);
        await cancelling.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        slots.Leave();
        Assert.True(await next);
        time.Advance(2 * second);
        Assert.False(await last);
        slots.Leave();
        Assert.True(await slots.TryEnterAsync(second, CancellationToken.None));
    }
}
