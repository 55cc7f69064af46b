using GrainDb.Engine.Time;
using Microsoft.Extensions.Time.Testing;

namespace GrainDb.Engine.Tests.Time;

public sealed class FairSemaphoreTests
{
    [Fact]
    public async Task A_permit_goes_to_the_oldest_caller_that_still_waits()
    {
        var (time, second) = (new FakeTimeProvider(), TimeSpan.FromSeconds(1));
        var semaphore = new FairSemaphore(count: 1, time);
        using var cancelling = new CancellationTokenSource();
        Assert.True(await semaphore.TryEnterAsync(second, CancellationToken.None));
        var late = semaphore.TryEnterAsync(second, CancellationToken.None);
        var cancelled = semaphore.TryEnterAsync(3 * second, cancelling.Token);
        var next = semaphore.TryEnterAsync(3 * second, CancellationToken.None);
        var last = semaphore.TryEnterAsync(3 * second, CancellationToken.None);

        time.Advance(second);
        Assert.False(await late);
        await cancelling.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        semaphore.Leave();
        Assert.True(await next);
        time.Advance(2 * second);
        Assert.False(await last);
        semaphore.Leave();
        Assert.True(await semaphore.TryEnterAsync(second, CancellationToken.None));
    }
}
