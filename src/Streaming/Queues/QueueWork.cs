namespace GrainDb.Providers.Queues;

/// <summary>Repeats work that fails, and logs why, until it is stopped.</summary>
internal sealed class QueueWork(QueueLog log, QueueTimes times, CancellationToken stopping)
{
    public async Task UntilDoneAsync(string what, Func<CancellationToken, Task> work, StreamId? stream = null)
    {
        while (true)
        {
            stopping.ThrowIfCancellationRequested();
            try
            {
                await work(stopping);
                return;
            }
            catch (Exception exception) when (!stopping.IsCancellationRequested)
            {
                log.Trouble(what, exception, stream);
            }

            await Task.Delay(times.Retry, stopping);
        }
    }

    public async Task RepeatAsync(string what, Func<CancellationToken, Task> work, TimeSpan pause)
    {
        while (true)
        {
            await UntilDoneAsync(what, work);
            await Task.Delay(pause, stopping);
        }
    }
}
