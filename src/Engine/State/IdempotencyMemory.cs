using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.State;

/// <summary>A result that is stored under a client's idempotency key.</summary>
/// <param name="Stamp">The idempotency key, the hash of the request and the answer.</param>
/// <param name="Version">The commit timestamp.</param>
/// <param name="Existed">Whether the first key had a live version before.</param>
/// <param name="StoredAt">The timestamp of the record that stored it.</param>
internal record StoredResult(IdempotencyStamp Stamp, Timestamp Version, bool Existed, Timestamp StoredAt)
{
    public virtual long Bytes => Stamp.Key.Length + Stamp.Answer.Length;

    public IdempotencyRecord ToRecord() => new(Version, Existed, Stamp.Answer);
}

/// <summary>
/// Results by the clients' idempotency keys. They stay for <see cref="TransactionLimits.IdempotencyRetention"/>. If
/// their count or size exceeds its limit, the oldest are removed earlier. Not thread-safe.
/// </summary>
internal sealed class IdempotencyMemory<T>
    where T : StoredResult
{
    private readonly Dictionary<string, T> _entries = [];
    private readonly ChunkQueue<T> _queue = new();
    private long _bytes;

    public int Count => _entries.Count;

    public T? Find(string key) => _entries.GetValueOrDefault(key);

    public void Add(T result)
    {
        _entries[result.Stamp.Key] = result;
        _queue.Enqueue(result);
        _bytes += result.Bytes;
        while (
            _queue.Count > TransactionLimits.MaxIdempotencyRecordsPerRange
            || (_queue.Count > 1 && _bytes > TransactionMemory.MaxIdempotencyBytesPerRange)
        )
            Forget();
    }

    /// <summary>Removes results that have expired when a record with this timestamp is applied.</summary>
    public void Expire(Timestamp now)
    {
        while (_queue.TryPeek(out var oldest) && oldest.StoredAt.Add(TransactionLimits.IdempotencyRetention) < now)
            Forget();
    }

    /// <summary>Captures the present results, oldest first.</summary>
    public ChunkQueue<T>.Capture Capture() => _queue.Take();

    private void Forget()
    {
        _queue.TryPeek(out var oldest);
        _queue.Dequeue();
        _bytes -= oldest.Bytes;
        if (ReferenceEquals(_entries.GetValueOrDefault(oldest.Stamp.Key), oldest))
            _entries.Remove(oldest.Stamp.Key);
    }
}
