using GrainDb.Client;

namespace GrainDb.Worker;

/// <summary>
/// A lock that expires, so that a dead holder does not block the others. A holder that only paused can therefore lose
/// it without knowing. So each holder gets a higher fencing number, and the database refuses the writes of earlier
/// ones.
/// </summary>
internal sealed class FencedLock(GrainDbClient db, string name, TimeSpan lease)
{
    private readonly Keyspace<Blob> _keys = db.Keyspace("default");
    private readonly Key _holder = $"locks/{name}/holder";
    private readonly Key _fence = $"locks/{name}/fence"; // never expires, so no number comes twice
    private readonly string _self = $"{Environment.MachineName}:{Environment.ProcessId}";

    /// <returns>The fencing number; null if the lock is taken.</returns>
    public async Task<long?> TryAcquireAsync(CancellationToken cancellationToken)
    {
        var request = new TransactionRequest()
            .CheckExists(_keys, _holder, exists: false)
            .Put(_keys, _holder, _self, lease)
            .Increment(_keys, _fence);
        var result = await db.TransactAsync(request, cancellationToken);
        return result.IsCommitted ? result.GetNumber(_keys, _fence) : null;
    }

    /// <summary>Commits the writes and extends the lease, unless there has been a later holder.</summary>
    public async Task<bool> TryCommitAsync(
        long fence,
        TransactionRequest writes,
        CancellationToken cancellationToken
    ) =>
        (
            await db.TransactAsync(
                writes.CheckAtMost(_keys, _fence, fence).Put(_keys, _holder, _self, lease),
                cancellationToken
            )
        ).IsCommitted;

    /// <summary>Frees the lock, unless there has been a later holder.</summary>
    public Task ReleaseAsync(long fence) =>
        db.TransactAsync(new TransactionRequest().CheckAtMost(_keys, _fence, fence).Delete(_keys, _holder));
}
