using System.Text;
using GrainDb.Engine.Time;
using GrainDb.Histories;
using GrainDb.Histories.Isolation;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Core;
using GrainDb.Simulation.Hosting;

namespace GrainDb.Simulation.Transactions;

/// <summary>
/// One interactive transaction from its client's side: everything goes through the network to the node that
/// coordinates, and is noted in a history.
/// </summary>
internal sealed class TransactionSession
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromMilliseconds(1000);
    private static readonly TimeSpan CommitTimeout = TimeSpan.FromMilliseconds(2000);
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(300);

    private readonly SimulatedCluster _cluster;
    private readonly SimulatedProcess _process;
    private readonly Machine _node;
    private readonly TransactionHistory _history;
    private readonly List<TransactionStep> _steps = [];
    private readonly Dictionary<string, KeyWrite> _writes = [];
    private readonly Dictionary<string, Timestamp> _seen = [];
    private ClientTransaction _transaction;
    private Timestamp _readTimestamp;
    private bool _isRepeated;
    private bool _hasStamp;
    private bool _mayBeRepeated;
    private string? _conflict;

    /// <summary>What its begin has read, until the client asks for it.</summary>
    private (string Key, ReadResult Result)? _firstRead;

    private TransactionSession(
        SimulatedCluster cluster,
        SimulatedProcess process,
        Machine node,
        TransactionHistory history,
        ClientTransaction transaction
    )
    {
        (_cluster, _process, _node, _history) = (cluster, process, node, history);
        _transaction = history.Begin(transaction);
    }

    public TransactionId Id { get; private set; }

    /// <summary>Whether everything that was asked for was answered so far.</summary>
    public bool IsSound { get; private set; } = true;

    /// <summary>How it ended.</summary>
    public OperationOutcome Outcome => _transaction.Outcome;

    public Timestamp CommitTimestamp => _transaction.CommitTimestamp;

    public string Note => $"{_transaction}";

    /// <summary>The keys that it writes must have no version above this; zero for its snapshot.</summary>
    public Timestamp UnchangedSince { get; set; }

    /// <summary>Begins a transaction on a node, and reads <paramref name="firstKey"/> in the same request.</summary>
    public static async Task<TransactionSession> BeginAsync(
        SimulatedCluster cluster,
        SimulatedProcess process,
        Machine node,
        TransactionHistory history,
        IsolationLevel isolation,
        bool readOnly,
        IEnumerable<string>? claim = null,
        string? firstKey = null
    )
    {
        var session = new TransactionSession(
            cluster,
            process,
            node,
            history,
            new ClientTransaction
            {
                Client = process.Name,
                Isolation = isolation,
                Invoked = cluster.World.Now,
            }
        );

        // Serializable ones name no level, so the checkers hold the default to that promise.
        var named = isolation == IsolationLevel.Serializable ? (IsolationLevel?)null : isolation;
        var options = new TransactionOptions(named, readOnly, default, TransactionLimits.MaxDuration)
        {
            Claim = claim?.Select(key => new ConflictKey(DataKeyspace.Name, Encoding.UTF8.GetBytes(key))).ToArray(),
        };
        var begun = await session.CallAsync<TransactionBegun>(node, "begin", ReadTimeout, there =>
            readOnly && !cluster.Profile.Replication.ClocksMayFreeze
                ? new(there.Requests.Open.Begin(there.Requests.Coordinators.DrawId(owner: null), options))
                : session.BeginAtAsync(there.Requests.Transactions, options, firstKey)
        );
        if (begun is not { Failure: null })
            return session.Broken();
        (session.Id, session._readTimestamp) = (begun.Id, begun.ReadTimestamp);
        session._transaction = session._transaction with { Note = $"{begun.Id} on {node.Name}" };
        return session;
    }

    /// <summary>Reads a key of the snapshot, or its own write.</summary>
    /// <returns>The value, null when there is none. Looks at <see cref="IsSound"/> first.</returns>
    public async Task<(string? Value, Timestamp Version)> ReadAsync(string key)
    {
        if (!IsSound)
            return default;
        if (_writes.TryGetValue(key, out var own))
            return (Encoding.UTF8.GetString(own.Value.Span), default);
        var brought = _firstRead?.Key == key ? _firstRead.Value.Result : null;
        _firstRead = null;
        var result = brought
            ?? await CallAsync(
                $"read {key} for {Id}",
                store =>
                    store.ReadAsync(
                        Id,
                        DataKeyspace.Name,
                        Encoding.UTF8.GetBytes(key),
                        ReadTimeout,
                        CancellationToken.None
                    ),
                ReadTimeout + Margin
            );
        if (result is not { Failure: null })
        {
            Broken();
            return default;
        }

        _seen[key] = result.Version;
        _readTimestamp = result.ReadTimestamp;
        return (result.Found ? Encoding.UTF8.GetString(result.Value.Span) : null, result.Version);
    }

    /// <summary>Scans the keys with a prefix.</summary>
    /// <param name="prefix">The prefix.</param>
    /// <param name="keys">Keys with the prefix. Those that are not found are noted as absent.</param>
    /// <returns>The values of those that were found, without its own writes.</returns>
    public async Task<IReadOnlyDictionary<string, string>> ScanAsync(string prefix, IEnumerable<string> keys)
    {
        var rows = new Dictionary<string, string>();
        if (!IsSound)
            return rows;
        ReadOnlyMemory<byte> start = Encoding.UTF8.GetBytes(prefix);
        var query = new ScanQuery(
            start,
            ScanQuery.EndOfPrefix(start),
            Timestamp.Zero,
            KeyLimits.MaxScanLimit,
            Reverse: false,
            KeysOnly: false,
            ResumeKey: null
        );
        var result = await CallAsync(
            $"scan {prefix} for {Id}",
            store => store.ScanAsync(Id, DataKeyspace.Name, query, ReadTimeout, CancellationToken.None),
            ReadTimeout + Margin
        );
        if (result is not { Failure: null, ResumeKey: null })
        {
            Broken();
            return rows;
        }

        _readTimestamp = result.ReadTimestamp;
        foreach (var key in keys)
            _seen[key] = Timestamp.Zero;
        foreach (var item in result.Items)
        {
            var key = Encoding.UTF8.GetString(item.Key.Span);
            rows[key] = Encoding.UTF8.GetString(item.Value.Span);
            _seen[key] = item.Version;
        }

        return rows;
    }

    /// <summary>The keys that it has written.</summary>
    public IEnumerable<string> Written => _writes.Keys;

    public bool HasWritten(string key) => _writes.ContainsKey(key);

    /// <summary>Notes a step in the history.</summary>
    public void Did(TransactionStep step) => _steps.Add(step);

    /// <summary>Writes a key; it is sent with the commit.</summary>
    public void Write(string key, string value, WriteCondition condition = default) =>
        _writes[key] = new KeyWrite(
            Encoding.UTF8.GetBytes(key),
            WriteKind.Put,
            Encoding.UTF8.GetBytes(value),
            "",
            condition,
            null
        );

    /// <summary>Commits.</summary>
    /// <param name="stamp">Makes a repetition one; null for none.</param>
    /// <param name="isSentTwice">Whether it ignores the first answer, as if that were lost.</param>
    public async Task CommitAsync(IdempotencyStamp? stamp = null, bool isSentTwice = false)
    {
        if (!IsSound)
            return;
        _hasStamp = stamp is not null;
        _history.Update(_transaction = _transaction with { Steps = [.. _steps] });
        if (isSentTwice)
            await CallAsync($"commit {Id}", store => CommitAtAsync(store, stamp), CommitTimeout + Margin);
        var result = await CallAsync($"commit {Id}", store => CommitAtAsync(store, stamp), CommitTimeout + Margin);
        if (result is { Failure: { Code: Interfaces.Errors.ErrorCode.TransactionConflict } conflict })
            _conflict = conflict.Detail;
        if (result is { Failure: null })
        {
            _isRepeated = result.IsRepeated;
            End(OperationOutcome.Ok, result.CommitTimestamp);
        }
        else if (result is { Failure.Outcome: Interfaces.Errors.Outcome.NotApplied })
            End(OperationOutcome.NotApplied);
    }

    /// <summary>Asks any node what became of it, where nobody said.</summary>
    public async Task AskAsync(Machine node)
    {
        if (_transaction.Outcome != OperationOutcome.Unknown || Id.IsNone)
            return;
        var found = await CallAsync(node, $"what became of {Id}", CommitTimeout + Margin, async there =>
            (await there.Requests.Search.FindAsync(Id, apiKeyId: null, CommitTimeout, CancellationToken.None))!
        );

        if (found is { Status: TransactionStatus.Committed })
        {
            _mayBeRepeated = _hasStamp;
            End(OperationOutcome.Ok, found.CommitTimestamp);
        }
        else if (found is { Status: TransactionStatus.Aborted })
        {
            End(OperationOutcome.NotApplied);
        }
    }

    /// <summary>Has it given up, where nobody said what became of it.</summary>
    public async Task GiveUpAsync(Machine node)
    {
        if (_transaction.Outcome != OperationOutcome.Unknown || Id.IsNone)
            return;
        var answer = await CallAsync(node, $"give {Id} up", CommitTimeout + Margin, async there => new CallAnswer(
            await there.Requests.Outcomes.RollbackAsync(Id, apiKeyId: null, CommitTimeout, CancellationToken.None),
            Thrown: null
        ));
        if (answer is { Result: null })
            End(OperationOutcome.NotApplied);
        else if (answer is { Result: Failure { Outcome: not Interfaces.Errors.Outcome.Unknown, Retryable: false } })
            await AskAsync(node);
    }

    /// <summary>The end of the client's interest in it.</summary>
    public FinishedTransaction Finish()
    {
        if (_transaction.Outcome == OperationOutcome.Unknown)
            _history.Update(_transaction);
        return new FinishedTransaction(Id, _transaction, _writes.Keys, _seen, _readTimestamp)
        {
            IsRepeated = _isRepeated,
            MayBeRepeated = _mayBeRepeated,
            Conflict = _conflict,
        };
    }

    private void End(OperationOutcome outcome, Timestamp commit = default) =>
        _history.Update(
            _transaction = _transaction with
            {
                Outcome = outcome,
                CommitTimestamp = _writes.Count > 0 ? commit : default,
                Returned = _cluster.World.Now,
            }
        );

    /// <summary>It goes no further, and nothing of it was ever sent to be committed.</summary>
    private TransactionSession Broken()
    {
        IsSound = false;
        _transaction = _transaction with { Steps = [.. _steps] };
        End(OperationOutcome.NotApplied);
        return this;
    }

    private async ValueTask<TransactionBegun> BeginAtAsync(
        ITransactionStore store,
        TransactionOptions options,
        string? firstKey
    )
    {
        var begun = await store.BeginAsync(options, ReadTimeout, CancellationToken.None);
        if (firstKey is null || begun.Failure is not null)
            return begun;
        var key = Encoding.UTF8.GetBytes(firstKey);
        var read = await store.ReadAsync(begun.Id, DataKeyspace.Name, key, ReadTimeout / 4, CancellationToken.None);
        if (read.Failure is null)
            _firstRead = (firstKey, read);
        return begun;
    }

    private async ValueTask<CommitResult> CommitAtAsync(ITransactionStore store, IdempotencyStamp? stamp)
    {
        if (_cluster.Profile.Scenario == Scenario.GivenUp)
            await _node.Program.Catalog.RefreshAsync(CancellationToken.None).Quietly(); // so it finds the new range
        return await store.WriteAndCommitAsync(
            Id,
            apiKeyId: null,
            [.. _writes.Values.Select(write => new TransactWrite(DataKeyspace.Name, write, Increment: null))],
            sagas: [],
            UnchangedSince,
            stamp,
            CommitTimeout,
            CancellationToken.None
        );
    }

    private Task<T?> CallAsync<T>(string what, Func<ITransactionStore, ValueTask<T>> call, TimeSpan timeout)
        where T : class, IFailable<T> => CallAsync(_node, what, timeout, node => call(node.Requests.Transactions));

    private Task<T?> CallAsync<T>(Machine node, string what, TimeSpan timeout, Func<NodeProcess, ValueTask<T>> call)
        where T : class =>
        _cluster.Network.CallAsync(_process, node.Name, what, () => call(node.Program), timeout, mayRepeat: false);
}
