using System.IO.Pipelines;
using GrainDb.Silo.Hosting;

namespace GrainDb.Silo.Tests.Hosting;

public sealed class PacedInputTests
{
    [Theory]
    [InlineData(-20, 0, false)] // a short queue
    [InlineData(50, 50 + PacedInput.FewItems, false)] // the bytes of a body
    [InlineData(50, 51 + PacedInput.FewItems, true)]
    [InlineData(-20, 1, true)]
    public async Task A_connection_that_has_added_to_a_long_queue_reads_on_behind_it(int before, int after, bool waits)
    {
        var token = TestContext.Current.CancellationToken;
        var pipe = new Pipe();
        var ready = PacedInput.LongQueue + before;
        var input = new PacedInput(pipe.Reader, () => ready);
        await pipe.Writer.WriteAsync("first"u8.ToArray(), token);
        input.AdvanceTo((await input.ReadAsync(token)).Buffer.End);
        await pipe.Writer.WriteAsync("second"u8.ToArray(), token);
        ready = PacedInput.LongQueue + after;

        // This scheduler runs one task at a time, so a read that has yielded cannot end before it is looked at.
        var (hasWaited, reading) = await Task.Factory.StartNew(
            () => input.ReadAsync(token).AsTask() is var read ? (!read.IsCompleted, read) : default,
            token,
            TaskCreationOptions.None,
            new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler
        );

        Assert.Equal(waits, hasWaited);
        Assert.Equal("second".Length, (await reading).Buffer.Length);
    }
}
