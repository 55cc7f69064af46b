using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.State;

/// <summary>A result that was logged without <see cref="Records.IdempotencyTerms"/>.</summary>
/// <param name="Stamp">The idempotency key, the hash of the request and the answer.</param>
/// <param name="Version">The commit timestamp.</param>
/// <param name="Existed">Whether the first key had a live version before.</param>
/// <param name="StoredAt">The timestamp of the record that stored it.</param>
internal sealed record EarlierResult(IdempotencyStamp Stamp, Timestamp Version, bool Existed, Timestamp StoredAt)
{
    public long Bytes => Stamp.Key.Length + Stamp.Answer.Length;
}

/// <summary>
/// The results that earlier releases logged without terms. They follow the rule of those releases: they stay for
/// <see cref="TransactionLimits.IdempotencyRetention"/>, and the oldest go earlier if there are too many. Records with
/// terms never push one out. The owner synchronizes.
/// </summary>
internal sealed class EarlierResults
{
    /// <summary>The objects of a result, and its entries in the dictionary and the queue.</summary>
    private const int OverheadPerResult = 256;

    private readonly Dictionary<string, EarlierResult> _entries = [];
    private readonly ChunkQueue<EarlierResult> _queue = new();

    public int Count => _entries.Count;

    /// <summary>The bytes of keys and answers.</summary>
    public long Bytes { get; private set; }

    public IdempotencyFigures Figures =>
        new(
            Bytes + ((long)_queue.Count * OverheadPerResult),
            _queue.TryPeek(out var oldest) ? oldest.Version : Timestamp.Zero
        );

    public FoundResult? Find(string key) =>
        _entries.TryGetValue(key, out var found)
            ? new FoundResult(found.Stamp.RequestHash, new(found.Version, found.Existed, found.Stamp.Answer))
            : null;

    public void Add(EarlierResult result)
    {
        _entries[result.Stamp.Key] = result;
        _queue.Enqueue(result);
        Bytes += result.Bytes;
        while (
            _queue.Count > TransactionLimits.MaxIdempotencyRecordsPerRange
            || (_queue.Count > 1 && Bytes > TransactionMemory.MaxIdempotencyBytesPerRange)
        )
        {
            Forget();
            RangeInstruments.ForgottenKeys.Add(1);
        }
    }

    /// <summary>Whether <see cref="Expire"/> would remove a result.</summary>
    public bool IsDue(Timestamp now) =>
        _queue.TryPeek(out var oldest) && oldest.StoredAt.Add(TransactionLimits.IdempotencyRetention) < now;

    /// <summary>Removes results that have expired when a record with this timestamp is applied.</summary>
    public void Expire(Timestamp now)
    {
        while (IsDue(now))
            Forget();
    }

    /// <summary>Captures the present results, oldest first.</summary>
    public ChunkQueue<EarlierResult>.Capture Capture() => _queue.Take();

    private void Forget()
    {
        _queue.TryPeek(out var oldest);
        _queue.Dequeue();
        Bytes -= oldest.Bytes;
        if (ReferenceEquals(_entries.GetValueOrDefault(oldest.Stamp.Key), oldest))
            _entries.Remove(oldest.Stamp.Key);
    }
}
