using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.State;

/// <summary>
/// The outcomes of transactions. Each is kept until a timestamp. If there are too many, the oldest are removed early.
/// The owner synchronizes.
/// </summary>
/// <param name="maxCount">The most outcomes.</param>
internal sealed class OutcomeMemory(int maxCount)
{
    private readonly Dictionary<TransactionId, Timestamp> _outcomes = [];
    private readonly ChunkQueue<Entry> _queue = new();
    private Timestamp _removedUpTo;

    // The oldest outcome stays as long as those would have that were removed early. So the memory is full for that
    // time, and only that tells a reader of a checkpoint that outcomes are missing.
    private Timestamp _fullUntil;

    /// <summary>
    /// The latest beginning of a transaction whose outcome was removed early; zero if none was. If such an outcome is
    /// missing for a transaction that began up to this time, the transaction may still have been decided.
    /// </summary>
    public Timestamp ForgottenUpTo { get; set; }

    /// <summary>One outcome.</summary>
    /// <param name="Id">The transaction.</param>
    /// <param name="Commit">The commit timestamp; zero if the transaction aborted.</param>
    /// <param name="Until">Applying a later record may remove the outcome.</param>
    internal readonly record struct Entry(TransactionId Id, Timestamp Commit, Timestamp Until);

    public int Count => _outcomes.Count;

    /// <summary>Adds an outcome. An existing one does not change.</summary>
    public void Add(Entry entry)
    {
        if (!_outcomes.TryAdd(entry.Id, entry.Commit))
            return;
        _queue.Enqueue(entry);
        if (_queue.Count <= maxCount)
            return;
        _queue.TryPeek(out var oldest);
        _removedUpTo = Timestamp.Later(_removedUpTo, oldest.Commit);
        ForgottenUpTo = Timestamp.Later(ForgottenUpTo, oldest.Id.Began);
        _fullUntil = Timestamp.Later(_fullUntil, oldest.Until);
        Forget();
    }

    /// <summary>
    /// Returns the commit timestamp, zero if the transaction aborted, or null if the outcome is unknown.
    /// </summary>
    public Timestamp? Find(TransactionId id) => _outcomes.TryGetValue(id, out var commit) ? commit : null;

    /// <summary>Returns the highest commit timestamp; zero if there is none.</summary>
    public Timestamp FindLastCommit() => _outcomes.Values.Aggregate(_removedUpTo, Timestamp.Later);

    /// <summary>Returns when the last of the transactions began, also of those removed early; zero for none.</summary>
    public Timestamp FindLastBeginning() =>
        _outcomes.Keys.Select(id => id.Began).Aggregate(ForgottenUpTo, Timestamp.Later);

    /// <summary>
    /// Whether a transaction's commit may have been removed early, so that a missing outcome proves nothing. A full
    /// memory from a checkpoint may also have lost outcomes older than its oldest one.
    /// </summary>
    public bool MayHaveForgotten(TransactionId id) =>
        id.Began <= _removedUpTo
        || (_queue.Count >= maxCount && _queue.TryPeek(out var oldest) && id.Began <= oldest.Commit);

    /// <summary>
    /// Removes outcomes that have expired when a record with this timestamp is applied. An outcome that follows one
    /// that is kept longer stays too.
    /// </summary>
    public void Expire(Timestamp now)
    {
        while (_fullUntil < now && _queue.TryPeek(out var oldest) && oldest.Until < now)
        {
            _fullUntil = Timestamp.Zero;
            Forget();
        }
    }

    public IEnumerable<Entry> Capture()
    {
        var fullUntil = _fullUntil;
        return _queue
            .Take()
            .Select((entry, place) => place == 0 && entry.Until < fullUntil ? entry with { Until = fullUntil } : entry);
    }

    private void Forget()
    {
        _queue.TryPeek(out var oldest);
        _queue.Dequeue();
        _outcomes.Remove(oldest.Id);
    }
}
