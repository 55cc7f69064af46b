using System.Diagnostics;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Replication;
using GrainDb.Engine.State;
using GrainDb.Engine.Transactions;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Changes;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Recovery;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// The leader of one range. It campaigns for leadership, and tells its parts which records are committed.
/// <para>
/// States: created → serving (<see cref="StartAsync"/>: a quorum has promised a higher epoch, the most complete log is
/// adopted, and the epoch's first record is committed) → stopped (<see cref="DisposeAsync"/>: it refuses new requests,
/// finishes accepted ones and releases the lease). It also ends if the replica follows another leader or the log fails.
/// Several leaders may exist at once, but only one of them can commit anything.
/// </para>
/// <para>
/// Invariants: commit timestamps grow with the LSN, and are above everything that earlier leaders wrote or let be read.
/// A version is readable only after its record is committed. A read at a timestamp waits for all pending commits up to
/// it. It is answered only if the lease was still valid, or a quorum confirmed the epoch, after its value was read.
/// After a crash, everything acknowledged is in the logs of a quorum.
/// </para>
/// <para>
/// Callers use <see cref="IKeyRange"/> for a leader on their node as well as for a remote grain. So the leader has all
/// operations, and passes them to its parts: <see cref="PlainWrites"/>, <see cref="LeaderReader"/>,
/// <see cref="TransactionParticipant"/>, <see cref="TransactionDecisions"/>, <see cref="RangeChangeFeed"/>.
/// </para>
/// <para>
/// Public members may be called on any thread. All parts share the replica's gate, which is held only briefly and never
/// across an await. So everything that one part does with the gate is atomic for the others. No task is completed and
/// no caller's code runs while the gate is held.
/// </para>
/// </summary>
internal sealed partial class RangeLeader
    : IKeyRange,
        IReplicatedLogObserver,
        ReplicaAcceptor.IContender,
        IAsyncDisposable
{
    private readonly ReplicaAcceptor _acceptor;
    private readonly RangeReplica _replica;
    private readonly IReplicaTransport _transport;
    private readonly RangeLeaderOptions _options;
    private readonly Leadership _leadership;
    private readonly ProposalQueue _proposals;
    private readonly RequestChecks _checks;
    private readonly UnfinishedTransactions _unfinished;
    private readonly LeaderReader _reader;
    private readonly TransactionParticipant _transactions;
    private readonly IdempotencyRoom _room;
    private readonly PlainWrites _writes;
    private readonly Func<RangeWrite, ValueTask<WriteResult>> _writeNow;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // A stop that waits goes on in the caller of SkipDrain, so that caller must not hold the gate.
    private readonly TaskCompletionSource _drainSkipped = new();

    /// <summary>Creates a leader that does not serve yet.</summary>
    public RangeLeader(ReplicaAcceptor acceptor, IReplicaTransport transport, RangeLeaderOptions options)
    {
        _acceptor = acceptor;
        _replica = acceptor.Replica;
        _transport = transport;
        _options = options;
        _leadership = new Leadership(acceptor, options);
        _proposals = new ProposalQueue(_leadership);
        _checks = new RequestChecks(_leadership);
        _unfinished = new UnfinishedTransactions(_leadership);
        _reader = new LeaderReader(_leadership, _proposals, _unfinished);
        Decisions = new TransactionDecisions(_leadership, _proposals, _unfinished);
        _room = new IdempotencyRoom(_leadership, _proposals);
        _transactions = new TransactionParticipant(_leadership, _proposals, _checks, _unfinished, Decisions, _room);
        _writes = new PlainWrites(_leadership, _proposals, _transactions);
        _writeNow = WriteNowAsync;
        Claims = new KeyQueue(options.Time, () => IsStopped);
        Changes = new RangeChangeFeed(_leadership, _proposals);
        Retention = new VersionRetention(_leadership, _proposals, _reader, Changes);
        Candidate = new Candidate(options.Node, options.Nonce);
    }

    /// <summary>The range.</summary>
    public RangeId Range => _options.Descriptor.Id;

    /// <summary>The replica on which the leader runs.</summary>
    public RangeReplica Replica => _replica;

    /// <summary>The outcomes of transactions.</summary>
    public TransactionDecisions Decisions { get; }

    /// <summary>The changes of the range.</summary>
    public RangeChangeFeed Changes { get; }

    /// <summary>The retention of old versions.</summary>
    public VersionRetention Retention { get; }

    /// <summary>The leader's identity for the replicas.</summary>
    public Candidate Candidate { get; }

    /// <summary>Whether the leadership has ended.</summary>
    public bool IsStopped => _leadership.IsStopped;

    /// <summary>Completes when the leadership has ended for any reason.</summary>
    public Task Ended => _ended.Task;

    /// <summary>The range's descriptor as this leader knows it.</summary>
    public RangeDescriptor Descriptor => _options.Descriptor;

    /// <summary>This leader's epoch; zero before it was elected.</summary>
    public Epoch Epoch => _leadership.Log?.Epoch ?? Epoch.Zero;

    /// <summary>The recent average of requests per second.</summary>
    public double RequestsPerSecond
    {
        get
        {
            lock (_replica.Gate)
                return _leadership.Requests.PerSecond();
        }
    }

    /// <summary>How its routing keys are made.</summary>
    public KeyspacePartitioning Partitioning => _options.Partitioning;

    /// <summary>What the keys of the recent requests say; null if there were too few.</summary>
    public RangeHeat? Heat
    {
        get
        {
            lock (_replica.Gate)
                return _leadership.Requests.Heat();
        }
    }

    /// <summary>How long the leader has had no requests. A request that waits for a change counts.</summary>
    public TimeSpan IdleFor
    {
        get
        {
            lock (_replica.Gate)
                return Changes.Watchers > 0
                    ? TimeSpan.Zero
                    : _options.Time.GetElapsedTime(_leadership.Requests.LastRequest);
        }
    }

    /// <summary>Why this node's log is full, although other nodes may have space; null if it is not.</summary>
    public string? FullReason => _leadership.FullReason;

    /// <inheritdoc cref="Leadership.NoRoomReason"/>
    internal string? NoRoomReason => _leadership.NoRoomReason;

    /// <summary>
    /// Returns the oldest transactions that have been prepared for more than a second; null if there are none.
    /// </summary>
    public UndecidedTransaction[]? FindUndecided() => _unfinished.FindUndecided();

    /// <summary>Reads a key if that is possible without waiting.</summary>
    /// <returns>Null if the read would have to wait, even for the gate, or would fail. It then has no effect.</returns>
    public ReadResult? TryRead(RangeRead request) => _reader.TryRead(request);

    /// <inheritdoc/>
    public ValueTask<ReadResult> ReadAsync(RangeRead request) => _reader.ReadAsync(request);

    /// <inheritdoc/>
    public ValueTask<ScanResult> ScanAsync(RangeScan request) => _reader.ScanAsync(request);

    /// <inheritdoc/>
    public ValueTask<HistoryResult> HistoryAsync(RangeHistory request) => _reader.HistoryAsync(request);

    /// <inheritdoc/>
    public ValueTask<ExportPage> ExportAsync(RangeExport request) => _reader.ExportAsync(request);

    /// <inheritdoc/>
    public ValueTask<Failure?> ImportAsync(RangeImport request) =>
        _leadership.WithRoomAsync(request, import => VersionImport.RunAsync(_leadership, _proposals, import));

    /// <inheritdoc/>
    public ValueTask<Failure?> AddEntriesAsync(RangeEntries request) =>
        _leadership.WithRoomAsync(request, entries => new EntryFile(_leadership, _proposals, entries).LogAsync());

    /// <inheritdoc/>
    public ValueTask<Failure?> RefreshAsync(RangeRefresh request) => _reader.RefreshAsync(request);

    /// <inheritdoc/>
    public ValueTask<PrepareResult> PrepareAsync(RangePrepare request) =>
        _leadership.WithRoomAsync(request, _transactions.PrepareAsync);

    /// <inheritdoc/>
    public ValueTask<RangeCommitResult> CommitAsync(RangeCommit request) =>
        _leadership.WithRoomAsync(request, _transactions.CommitAsync);

    /// <inheritdoc/>
    public ValueTask<TransactResult> TransactAsync(RangeTransact request) =>
        request is { Request.Writes.Count: > 0 }
            ? _leadership.WithRoomAsync(request, CommitTransactAsync)
            : _transactions.TransactAsync(request);

    /// <inheritdoc/>
    public ValueTask<RangeDecision> DecideAsync(RangeDecide request) => Decisions.DecideAsync(request);

    /// <inheritdoc/>
    public ValueTask<Failure?> ResolveAsync(Resolution[] resolutions) => Decisions.ResolveAsync(resolutions);

    /// <inheritdoc/>
    public ValueTask<Failure?> CloseAsync() => Decisions.CloseAsync();

    /// <inheritdoc/>
    public ValueTask<RangeDecision> FindLastCommitAsync() => Decisions.FindLastCommitAsync();

    /// <summary>The claims that have their queue at this leader.</summary>
    internal KeyQueue Claims { get; }

    /// <inheritdoc/>
    public ValueTask<ClaimResult> ClaimAsync(RangeClaim request)
    {
        return Claims.AnswerAsync(request);
    }

    /// <summary>Answers for the indexer that runs beside this leader; null if none does.</summary>
    internal Func<IndexCatchUp, ValueTask<IndexProgress>>? Indexer { get; set; }

    /// <inheritdoc/>
    public ValueTask<IndexProgress> CatchUpAsync(IndexCatchUp request) =>
        Indexer?.Invoke(request)
        ?? new(IndexProgress.Failed(Failure.NotApplied(ErrorCode.Unavailable, "the indexer is starting")));

    /// <inheritdoc/>
    public ValueTask<RangeChangesResult> ChangesAsync(RangeChanges request, CancellationToken cancellationToken) =>
        Changes.ReadAsync(request, cancellationToken);

    /// <summary>Has all replicas erase the versions of gaps, and those that the gaps may hide.</summary>
    internal Task<Failure?> GiveUpAsync(KeyGap[] gaps) => GivingUp.RunAsync(_leadership, _proposals, gaps);

    /// <summary>Advances time. The host calls this several times per heartbeat interval.</summary>
    public void Tick()
    {
        if (_replica.IsOutOfMemory && _leadership.Log is { } log)
        {
            log.End(OutOfMemory.NewException());
            Stop(OutOfMemory.Refusal(Range, _options.Node)); // also if memory ran out during an earlier end
            return;
        }

        _leadership.Log?.Tick();
        Changes.Tick();
        _unfinished.Tick();
        _room.Tick();
    }

    /// <inheritdoc/>
    Action? IReplicatedLogObserver.OnCommitted(Lsn first, Lsn last)
    {
        Debug.Assert(last <= _leadership.Log!.CommitLsn, "a version is readable only after its record is committed");
        RangeInstruments.BatchSize.Record((long)(last.Value - first.Value + 1));
        if (first == _leadership.Log.Start)
            _acceptor.CommitAndApply(new Lsn(first.Value - 1));
        var answered = new List<Proposal>();
        List<ChangeWatchers.Watcher>? concerned;
        List<TaskCompletionSource>? woken;
        try
        {
            lock (_replica.Gate)
            {
                while (_proposals.TryApplyNext(last, out var proposal))
                    answered.Add(proposal);
                _acceptor.Applier.NoteOwnCommit(_replica.AppliedLsn);
                _replica.CountMemory();

                // Call these last: if something above throws, OnFailed must still find the waiting requests.
                concerned = Changes.TakeConcerned();
                woken = _unfinished.TakeWaiters(answered);
            }
        }
        catch
        {
            // The applied proposals are committed, so they get their answers. OnFailed handles the rest.
            CompleteAll(answered);
            throw;
        }

        Changes.Wake(concerned, mayWait: true);
        return () =>
        {
            CompleteAll(answered);
            if (woken is not null)
                UnfinishedTransactions.Wake(woken);
        };
    }

    /// <summary>
    /// Handles a failure of the log. After a full disk nothing pending was sent: all of it is removed, the leader
    /// continues, and the next write tries again. Any other failure ends the leadership: sent records have an unknown
    /// outcome, all others certainly have no effect. If there is another leader, the outcome of plain writes can still
    /// be found out (<see cref="SentWrites"/>). Transactions and requests with a key ask for theirs.
    /// </summary>
    void IReplicatedLogObserver.OnFailed(Exception exception, Lsn firstNotCommitted, Lsn firstNotSent)
    {
        List<Proposal> failed;
        List<Proposal> sent = [];
        var unknown = Failure.Unknown(
            ErrorCode.OutcomeUnknown,
            $"range {Range} lost its leader during the write: {exception.Message}"
        );
        lock (_replica.Gate)
        {
            var refusal = ToRefusal(exception);
            failed = _proposals.TakeAll(firstNotSent, unknown, refusal);
            if (exception is not DiskFullException)
                _leadership.Stop(refusal);
            if (exception is DeposedException { HasSuccessor: true })
                sent = failed.FindAll(proposal =>
                    proposal.Lsn < firstNotSent && proposal is { Writes: not null, Transactional: null }
                );
        }

        _ = new SentWrites(_acceptor, Epoch).SettleAsync(sent, ToRefusal(exception), _options.Time);
        CompleteAll([.. failed.Except(sent)]);
        Changes.WakeAll();
        _unfinished.WakeAll();
        if (exception is DiskFullException)
            return;
        ReleaseLease();
        _ended.TrySetResult();
    }

    private ValueTask<TransactResult> CommitTransactAsync(RangeTransact request) =>
        request.Request.Deletion is null
            ? _transactions.TransactAsync(request)
            : new LeaderDeletion(_leadership, _proposals, _checks, _reader, _transactions, request).RunAsync();

    private void CompleteAll(List<Proposal> proposals)
    {
        Debug.Assert(!_replica.Gate.IsHeldByCurrentThread, "no caller's code runs while the gate is held");
        foreach (var proposal in proposals)
            proposal.Complete();
    }

    private Failure ToRefusal(Exception exception)
    {
        var broken = $"range {Range} is broken on node {_options.Node}: {exception.Message}";
        return exception switch
        {
            _ when _replica.IsOutOfMemory => OutOfMemory.Refusal(Range, _options.Node),
            DiskFullException => _leadership.FullDisk(exception.Message),
            DeposedException => Failure.NotApplied(
                ErrorCode.RangeMoved,
                $"range {Range} has another leader: {exception.Message}"
            ),

            // If other replicas exist, they have the data that is damaged here. Only the damage of a single copy is
            // reported as corruption.
            _ => Failure.NotApplied(
                Configuration.Voters.Length > 1
                || WalIOException.IsCause(exception)
                || _replica is ILoggedReplica { HasDiskFailed: true }
                    ? ErrorCode.Unavailable
                    : ErrorCode.Corruption,
                broken
            ),
        };
    }
}
