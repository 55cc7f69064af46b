using System.Threading.Channels;

namespace GrainDb.Providers.Subscribers;

/// <summary>Keeps thousands of streams from reading at once.</summary>
internal sealed class ReadLimit(int atOnce)
{
    /// <summary>Unlike a semaphore it needs no disposal, so reads may outlast their queue.</summary>
    private readonly Channel<bool> _running = Channel.CreateBounded<bool>(atOnce);

    public async Task<T> RunAsync<T>(Func<Task<T>> read, CancellationToken cancellationToken)
    {
        await _running.Writer.WriteAsync(true, cancellationToken);
        try
        {
            return await read();
        }
        finally
        {
            _running.Reader.TryRead(out _);
        }
    }
}
