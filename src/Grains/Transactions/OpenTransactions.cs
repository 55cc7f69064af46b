using System.Collections.Concurrent;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Hosting;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Transactions;

/// <summary>
/// Counts the interactive transactions that are open on this node, and knows those whose grains are here.
/// </summary>
internal sealed class OpenTransactions(StorageOptions options)
{
    private readonly ConcurrentDictionary<TransactionId, TransactionCoordinator> _here = new();
    private int _count;

    public WriteRoom Room { get; } = new(options.TransitBytes);

    public int Count => Volatile.Read(ref _count);

    /// <summary>Whether a transaction's grain is here. It stays for a while after the transaction's end.</summary>
    public bool Contains(TransactionId transaction) => _here.ContainsKey(transaction);

    /// <summary>Returns null if the transaction's grain is not here.</summary>
    public TransactionCoordinator? Find(TransactionId transaction) => _here.GetValueOrDefault(transaction);

    /// <returns>Why there is no room; null when there is.</returns>
    public Failure? TryEnter()
    {
        if (Interlocked.Increment(ref _count) <= TransactionLimits.MaxOpenPerNode)
            return null;
        Leave();
        return Failure.NotApplied(
            ErrorCode.Overloaded,
            $"{TransactionLimits.MaxOpenPerNode} transactions are open on this node, which is the limit"
        ) with
        {
            RetryAfter = TimeSpan.FromSeconds(1),
        };
    }

    public void Leave() => Interlocked.Decrement(ref _count);

    public void Remember(TransactionCoordinator transaction) => _here[transaction.Id] = transaction;

    public void Forget(TransactionId transaction) => _here.TryRemove(transaction, out _);
}
