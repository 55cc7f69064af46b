using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.State;

/// <summary>
/// The prepared transactions of a range, found by the keys that they write (at most one transaction per key) and by
/// their locks. They are not in the version chains, because none of their writes is a version yet. The owner
/// synchronizes.
/// </summary>
internal sealed class IntentTable
{
    private readonly Dictionary<TransactionId, PreparedTransaction> _transactions = [];
    private readonly SortedSet<PreparedTransaction> _byAge = new(
        Comparer<PreparedTransaction>.Create((left, right) => left.Prepared.CompareTo(right.Prepared))
    );
    private readonly Dictionary<ReadOnlyMemory<byte>, PreparedTransaction> _writers = new(KeyComparer.Instance);
    private readonly SortedSet<Bound> _writtenKeys = new(Comparer<Bound>.Create(Bound.Compare));
    private readonly Dictionary<ReadOnlyMemory<byte>, List<PreparedTransaction>> _lockers = new(KeyComparer.Instance);
    private readonly List<PreparedTransaction> _intervalLockers = [];
    private readonly Dictionary<string, PreparedTransaction> _stamps = [];

    private readonly record struct Bound(ReadOnlyMemory<byte> Key, bool IsEnd)
    {
        public static int Compare(Bound left, Bound right) =>
            left.IsEnd || right.IsEnd
                ? left.IsEnd.CompareTo(right.IsEnd)
                : left.Key.Span.SequenceCompareTo(right.Key.Span);
    }

    public int Count => _transactions.Count;

    /// <summary>The number of bytes of their keys and values.</summary>
    public long Bytes { get; private set; }

    public IReadOnlyCollection<PreparedTransaction> ByAge => _byAge;

    /// <summary>
    /// The prepare timestamp of the oldest transaction. Nothing from this timestamp on is final. Null if nothing is
    /// prepared.
    /// </summary>
    public Timestamp? Oldest => _byAge.Min?.Prepared;

    public PreparedTransaction? Find(TransactionId id) => _transactions.GetValueOrDefault(id);

    /// <summary>Returns the transaction that will store a result under an idempotency key.</summary>
    public PreparedTransaction? FindStamp(string key) => _stamps.GetValueOrDefault(key);

    /// <exception cref="InvalidDataException">
    /// The transaction conflicts with a prepared one. No leader writes such a log.
    /// </exception>
    public void Add(PreparedTransaction transaction)
    {
        if (!_transactions.TryAdd(transaction.Id, transaction))
            throw new InvalidDataException($"transaction {transaction.Id} is prepared twice");
        if (!_byAge.Add(transaction))
            throw new InvalidDataException($"two transactions are prepared at {transaction.Prepared}");
        Bytes += transaction.Bytes;
        foreach (var write in transaction.Writes)
        {
            if (!_writers.TryAdd(write.Key, transaction))
                throw new InvalidDataException(
                    $"two transactions, {transaction.Id} and {_writers[write.Key].Id}, have an intent on one key"
                );
            _writtenKeys.Add(new(write.Key, IsEnd: false));
        }

        foreach (var key in transaction.ReadKeys)
        {
            if (!_lockers.TryGetValue(key, out var lockers))
                _lockers[key] = lockers = [];
            lockers.Add(transaction);
        }

        if (transaction.ReadIntervals.Length > 0)
            _intervalLockers.Add(transaction);
        if (transaction.Idempotency is { } stamp)
            _stamps[stamp.Key] = transaction;
    }

    /// <summary>Removes a transaction. Returns null if it was not there.</summary>
    public PreparedTransaction? Remove(TransactionId id)
    {
        if (!_transactions.Remove(id, out var transaction))
            return null;
        Bytes -= transaction.Bytes;
        _byAge.Remove(transaction);
        foreach (var write in transaction.Writes)
        {
            _writers.Remove(write.Key);
            _writtenKeys.Remove(new(write.Key, IsEnd: false));
        }

        foreach (var key in transaction.ReadKeys)
        {
            if (!_lockers.TryGetValue(key, out var lockers))
                continue;
            lockers.Remove(transaction);
            if (lockers.Count == 0)
                _lockers.Remove(key);
        }

        _intervalLockers.Remove(transaction);
        if (transaction.Idempotency is { } stamp && _stamps.GetValueOrDefault(stamp.Key) == transaction)
            _stamps.Remove(stamp.Key);
        return transaction;
    }

    public void Clear()
    {
        _transactions.Clear();
        _byAge.Clear();
        Bytes = 0;
        _writers.Clear();
        _writtenKeys.Clear();
        _lockers.Clear();
        _intervalLockers.Clear();
        _stamps.Clear();
    }

    /// <summary>A quick test, which allocates nothing. False only if nothing here conflicts with the work.</summary>
    public bool MayObstruct(TransactionWork work)
    {
        if (Count == 0)
            return false;
        foreach (var write in work.Writes)
        {
            if (_writers.ContainsKey(write.Key) || _lockers.ContainsKey(write.Key))
                return true;
        }

        return _intervalLockers.Count + work.ReadKeys.Length + work.ReadIntervals.Length > 0;
    }

    public PreparedTransaction? WriterOf(ReadOnlyMemory<byte> key) => _writers.GetValueOrDefault(key);

    /// <summary>Returns the intents in an interval, ordered by key.</summary>
    public IEnumerable<(ReadOnlyMemory<byte> Key, PreparedTransaction Writer)> WritersIn(
        ReadOnlyMemory<byte> start,
        ReadOnlyMemory<byte>? end
    )
    {
        if (_writtenKeys.Count == 0 || (end is { } bound && start.Span.SequenceCompareTo(bound.Span) >= 0))
            yield break;
        var upper = end is { } last ? new Bound(last, IsEnd: false) : new Bound(default, IsEnd: true);
        foreach (var found in _writtenKeys.GetViewBetween(new(start, IsEnd: false), upper))
        {
            if (end is not { } exclusive || !found.Key.Span.SequenceEqual(exclusive.Span))
                yield return (found.Key, _writers[found.Key]);
        }
    }

    /// <summary>Returns the transactions that have locked a key or an interval that contains it.</summary>
    public IEnumerable<PreparedTransaction> LockersOf(ReadOnlyMemory<byte> key)
    {
        if (_lockers.TryGetValue(key, out var lockers))
        {
            foreach (var locker in lockers)
                yield return locker;
        }

        foreach (var locker in _intervalLockers)
        {
            if (locker.LocksIntervalWith(key.Span))
                yield return locker;
        }
    }
}
