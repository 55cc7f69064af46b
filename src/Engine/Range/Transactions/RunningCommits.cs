using System.Collections.Concurrent;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Transactions;

/// <summary>
/// The transactions over several ranges that a node is committing. Recovery leaves their intents alone until they are
/// old.
/// </summary>
internal sealed class RunningCommits
{
    private readonly ConcurrentDictionary<TransactionId, bool> _ids = new();

    /// <summary>Whether a transaction is between its first prepare and its answer.</summary>
    public bool Contains(TransactionId transaction) => _ids.ContainsKey(transaction);

    /// <summary>Call this before the first prepare.</summary>
    public void Add(TransactionId transaction) => _ids[transaction] = true;

    /// <summary>Call this when the coordinator will not ask for the commit again.</summary>
    public void Remove(TransactionId transaction) => _ids.TryRemove(transaction, out _);
}
