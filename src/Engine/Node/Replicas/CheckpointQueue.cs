using GrainDb.Engine.Time;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replicas;

/// <summary>
/// Serializes the checkpoints of one open replica. Due checkpoints are written at a limited rate. A caller who needs a
/// checkpoint speeds up the running one, and then gets its own. Closing the replica cancels the running checkpoint and
/// waits for its end.
/// </summary>
/// <param name="write">Writes a checkpoint, and blocks meanwhile. Must not throw.</param>
/// <param name="scheduler">Runs it.</param>
/// <param name="time">The time provider that limits the rate.</param>
// The fields hold no unmanaged resources, and callers may still wait in the queue after the replica was closed.
#pragma warning disable CA1001
internal sealed class CheckpointQueue(
    Func<CheckpointPace?, CancellationToken, Lsn?> write,
    IScheduler scheduler,
    TimeProvider time
)
#pragma warning restore CA1001
{
    private readonly SemaphoreSlim _writing = new(1, 1);
    private readonly CancellationTokenSource _closing = new();
    private volatile CheckpointPace? _pace;
    private int _waiting;

    /// <summary>Whether the replica is closing or closed.</summary>
    public bool IsEnding => _closing.IsCancellationRequested;

    /// <summary>Writes a checkpoint at a limited rate, unless one is already being written.</summary>
    public async Task WhenDueAsync(Func<long> bytesPerSecond, CancellationToken stopping)
    {
        if (IsEnding || !await _writing.WaitAsync(TimeSpan.Zero, CancellationToken.None))
            return;
        try
        {
            using var ending = CancellationTokenSource.CreateLinkedTokenSource(stopping, _closing.Token);
            var token = ending.Token;
            var pace = _pace = new CheckpointPace(bytesPerSecond, token.WaitHandle.WaitOne, time);
            if (Volatile.Read(ref _waiting) > 0)
                pace.Hurry();
            await WriteAsync(pace, token);
        }
        finally
        {
            _pace = null;
            _writing.Release();
        }
    }

    /// <summary>Writes a checkpoint at full speed, after the one that is being written.</summary>
    /// <returns>
    /// The checkpoint's LSN; null if the replica is closing, or if writing failed, which the node has logged.
    /// </returns>
    public async Task<Lsn?> NowAsync()
    {
        Interlocked.Increment(ref _waiting);
        _pace?.Hurry();
        await _writing.WaitAsync(CancellationToken.None); // with a token it would continue on the thread pool
        Interlocked.Decrement(ref _waiting);
        try
        {
            return await WriteAsync(pace: null, _closing.Token);
        }
        finally
        {
            _writing.Release();
        }
    }

    /// <summary>Cancels the running checkpoint and prevents new ones, because the replica will be closed.</summary>
    public void End() => _closing.Cancel();

    /// <summary>
    /// Calls <see cref="End"/>, and waits for the end of the running checkpoint. The closing code calls it once.
    /// </summary>
    public async Task CloseAsync()
    {
        End();
        await _writing.WaitAsync(CancellationToken.None);
        _writing.Release();
    }

    private Task<Lsn?> WriteAsync(CheckpointPace? pace, CancellationToken cancellationToken) =>
        IsEnding ? Task.FromResult<Lsn?>(null) : scheduler.RunLongAsync(() => write(pace, cancellationToken));
}
