using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.State;

/// <summary>
/// Commits that this range decided for others too, until all of them have confirmed. So a participant can always ask
/// for the decision. Entries are never removed early. If there are too many, the leader refuses further commits of this
/// kind (<see cref="TransactionMemory.MaxUnsettledPerRange"/>). The owner synchronizes.
/// </summary>
internal sealed class UnsettledCommits
{
    private readonly Dictionary<TransactionId, LinkedListNode<UnsettledCommit>> _known = [];
    private readonly LinkedList<UnsettledCommit> _byAge = new();

    public int Count => _known.Count;

    /// <summary>The commits in the order of the log, oldest first.</summary>
    public IReadOnlyCollection<UnsettledCommit> ByAge => _byAge;

    /// <exception cref="InvalidDataException">
    /// The transaction has already committed. No leader writes such a log.
    /// </exception>
    public void Add(UnsettledCommit commit)
    {
        if (!_known.TryAdd(commit.Transaction, new LinkedListNode<UnsettledCommit>(commit)))
            throw new InvalidDataException($"transaction {commit.Transaction} commits twice");
        _byAge.AddLast(_known[commit.Transaction]);
    }

    /// <summary>Returns the commit timestamp; null if the commit is unknown or settled.</summary>
    public Timestamp? Find(TransactionId transaction) =>
        _known.TryGetValue(transaction, out var node) ? node.Value.Commit : null;

    /// <summary>Removes a commit that all other participants have confirmed.</summary>
    public void Remove(TransactionId transaction)
    {
        if (_known.Remove(transaction, out var node))
            _byAge.Remove(node);
    }
}

/// <summary>A commit that is not settled yet.</summary>
/// <param name="Commit">Its commit timestamp.</param>
/// <param name="Others">The other participants.</param>
internal sealed record UnsettledCommit(TransactionId Transaction, Timestamp Commit, RangeId[] Others);
