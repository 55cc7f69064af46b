using GrainDb.Engine.Records;
using GrainDb.Engine.State;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// The transaction records that a leader has proposed and not applied yet. Evaluations must consider them in addition
/// to the <see cref="TransactionState"/>. All are removed together if the log gives up the pending records. The owner
/// synchronizes.
/// </summary>
internal sealed class TransactionsAhead
{
    private readonly Dictionary<TransactionId, Proposal> _prepares = [];
    private readonly Dictionary<TransactionId, Proposal> _resolves = [];
    private readonly Dictionary<TransactionId, Proposal> _commits = [];
    private readonly Dictionary<string, (CommitCodec.Head Head, Proposal Proposal)> _stamps = [];

    /// <summary>
    /// The intents and locks of pending prepares. Those that a pending decision will remove are still in the state.
    /// </summary>
    public IntentTable Prepared { get; } = new();

    public Proposal? FindPrepare(TransactionId id) => _prepares.GetValueOrDefault(id);

    /// <summary>Returns the pending decision about a transaction.</summary>
    public Proposal? FindResolve(TransactionId id) => _resolves.GetValueOrDefault(id);

    /// <summary>Returns the pending commit of a transaction that this range decides.</summary>
    public Proposal? FindCommit(TransactionId id) => _commits.GetValueOrDefault(id);

    /// <summary>The number of pending commits that also decide for other ranges.</summary>
    public int Unsettled { get; private set; }

    public (CommitCodec.Head Head, Proposal Proposal)? FindStamp(string key) =>
        _stamps.TryGetValue(key, out var found) ? found : null;

    public void AddPrepare(PreparedTransaction transaction, Proposal proposal)
    {
        Prepared.Add(transaction);
        _prepares.Add(transaction.Id, proposal);
    }

    public void AddCommit(CommitCodec.Head head, Proposal proposal)
    {
        if (!head.Transaction.IsNone)
            _commits.Add(head.Transaction, proposal);
        if (head.Stamp is { } stamp)
            _stamps.Add(stamp.Key, (head, proposal));
        if (head.Others.Length > 0)
            Unsettled++;
    }

    public void AddResolve(IEnumerable<Resolution> resolutions, Proposal proposal)
    {
        foreach (var resolution in resolutions)
            _resolves[resolution.Transaction] = proposal;
    }

    public void Applied(TransactionalRecord record)
    {
        switch (record.Type)
        {
            case RangeRecordType.Prepare:
                Prepared.Remove(record.Transaction);
                _prepares.Remove(record.Transaction);
                break;
            case RangeRecordType.Commit:
                _commits.Remove(record.Transaction);
                if (record.IdempotencyKey is { } key)
                    _stamps.Remove(key);
                if (record.IsForOthers)
                    Unsettled--;
                break;
            default:
                foreach (var resolution in record.Resolutions)
                    _resolves.Remove(resolution.Transaction);
                break;
        }
    }

    public void Clear()
    {
        Prepared.Clear();
        _prepares.Clear();
        _resolves.Clear();
        _commits.Clear();
        _stamps.Clear();
        Unsettled = 0;
    }
}
