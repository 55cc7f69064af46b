using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// The requests that wait for the decision of a transaction in a range. The owner synchronizes, and completes the
/// returned tasks without its lock. A request checks again after it wakes, whatever the reason.
/// </summary>
/// <param name="maxCount">The most waiting requests.</param>
internal sealed class ResolutionWaiters(int maxCount)
{
    private readonly Dictionary<TransactionId, List<Waiter>> _waiters = [];

    private sealed class Waiter(long since, long until) : TaskCompletionSource
    {
        public long Since { get; } = since;

        public long Until { get; } = until;
    }

    public int Count { get; private set; }

    public bool IsFull => Count == maxCount;

    /// <summary>The transactions for which requests wait.</summary>
    public IEnumerable<TransactionId> Transactions => _waiters.Keys;

    /// <summary>
    /// Completes when the transaction is resolved or the time is up. Must not be called if <see cref="IsFull"/>.
    /// </summary>
    public Task WaitAsync(TransactionId transaction, long now, long until)
    {
        if (!_waiters.TryGetValue(transaction, out var waiters))
            _waiters[transaction] = waiters = [];
        var waiter = new Waiter(now, until);
        waiters.Add(waiter);
        Count++;
        return waiter.Task;
    }

    /// <summary>Removes the requests that wait for a transaction, in the order of their arrival.</summary>
    public void TakeFor(TransactionId transaction, List<TaskCompletionSource> into)
    {
        if (!_waiters.Remove(transaction, out var waiters))
            return;
        into.AddRange(waiters.OrderBy(waiter => waiter.Until));
        Count -= waiters.Count;
    }

    /// <summary>Removes the requests whose time is up.</summary>
    public void TakeExpired(long now, List<TaskCompletionSource> into)
    {
        foreach (var (transaction, waiters) in _waiters)
        {
            into.AddRange(waiters.Where(waiter => waiter.Until <= now));
            Count -= waiters.RemoveAll(waiter => waiter.Until <= now);
            if (waiters.Count == 0)
                _waiters.Remove(transaction); // a dictionary allows removals during its enumeration
        }
    }

    /// <summary>Removes all requests.</summary>
    public void TakeAll(List<TaskCompletionSource> into)
    {
        into.AddRange(_waiters.Values.SelectMany(waiters => waiters));
        _waiters.Clear();
        Count = 0;
    }

    /// <summary>Whether a request has been waiting for a transaction at least since a given time.</summary>
    public bool IsWaitedForSince(TransactionId transaction, long since) =>
        _waiters.TryGetValue(transaction, out var waiters) && waiters.Exists(waiter => waiter.Since <= since);
}
