using System.Diagnostics;
using GrainDb.Engine.Records;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// One leader's side of the replicated log: gives records their LSNs, forms batches, sends them to the followers and to
/// the own log in parallel, and knows what is committed. While a batch is under way, new records form the next one.
/// <para>
/// States: idle; resting (records wait for more to go with them, see <see cref="BatchRest"/>); busy (one batch is on
/// its way, or several in a pipeline); refusing (a full disk was found, the owner takes back what was pending); ended
/// (for good: deposed, failed or stopped).
/// </para>
/// <para>
/// What holds: committed means durable in the own log and on a majority of the voters, and of this epoch (or before a
/// record of it that is). A record is sent only after its room on the own disk is certain. No replica gets a second
/// append before the first was answered or given up, except in a pipeline. After <c>ended</c> nothing is sent any more;
/// what had been sent has an unknown outcome.
/// </para>
/// Flushing, lingering, peers, pipelining, readers, leases and membership stand in the other parts of this class.
/// <see cref="SnapshotSender"/> serves the replicas that the log cannot serve.
/// </summary>
// Its buffers are managed memory, and a flush may still be reading one when leadership is over.
#pragma warning disable CA1001
internal sealed partial class ReplicatedLog
#pragma warning restore CA1001
{
    private readonly ReplicaAcceptor _acceptor;
    private readonly IReplicaTransport _transport;
    private readonly ReplicationOptions _options;
    private readonly GroupCommitOptions _bounds;
    private readonly TimeProvider _time;
    private readonly Action<Action> _schedule;
    private readonly IReplicatedLogObserver _observer;
    private readonly Action _flush;
    private readonly Func<Guid, ulong> _matchOf;
    private readonly BatchRest _rest;
    private readonly SnapshotSender _snapshots;
    private readonly ITimer _restTimer;
    private readonly Lsn _start;
    private readonly Epoch _startPrevEpoch;

    // Guards everything that follows. Taken after the replica's gate, never before; no call goes out under it.
    private readonly Lock _gate = new();
    private readonly List<(Lsn Lsn, RangeConfiguration Configuration)> _ownConfigurations = [];
    private WalBatch _forming = new();
    private WalBatch _flushing = new();
    private Timestamp _formingSince;
    private Timestamp _flushingSince;
    private bool _formingMayUseReserve;
    private bool _flushingMayUseReserve;
    private Lsn _next;
    private Lsn _sealed;
    private Lsn _localDurable;
    private Lsn _startCommit;
    private Lsn _commit;
    private Lsn _observed;
    private bool _observing;
    private bool _busy;
    private bool _resting;
    private bool _refusing;
    private long? _atDiskSince;
    private long _sentAt;
    private Exception? _ended;

    /// <summary>A leader's log, which begins after the last record of its own replica.</summary>
    public ReplicatedLog(
        ReplicaAcceptor acceptor,
        IReplicaTransport transport,
        Epoch epoch,
        Candidate candidate,
        Action<Action> schedule,
        TimeProvider time,
        IReplicatedLogObserver observer
    )
    {
        _acceptor = acceptor;
        _transport = transport;
        _options = acceptor.Options;
        _bounds = acceptor.Replica.Options.GroupCommit;
        _time = time;
        _schedule = work => schedule(() => Guarded(work));
        _observer = observer;
        (_flush, _matchOf) = (WriteAlone, MatchOf);
        _rest = new BatchRest(_options.LongestBatchRest, time);
        _restTimer = time.CreateTimer(
            onRested => Guarded((Action)onRested!),
            new Action(OnRested),
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
        _began = time.GetTimestamp();
        Epoch = epoch;
        Candidate = candidate;
        _localDurable = _sealed = acceptor.Replica.Log.LastLsn;
        _start = _next = _sealed.Next;
        _observed = _sealed;
        _startPrevEpoch = acceptor.Replica.Log.LastEpoch;
        _startCommit = acceptor.Applier.CommitLsn;
        _configuration = acceptor.Configuration;
        _ownConfigurations.Add((_sealed, _configuration));
        _snapshots = new(this, _gate, acceptor, transport, _schedule, time);
        Room = new(acceptor.Id, _peers, () => _configuration, _gate);
        lock (_gate)
            SetPeers();
    }

    public FollowerRoom Room { get; }

    public Epoch Epoch { get; }

    public Candidate Candidate { get; }

    /// <summary>The first record of this leadership.</summary>
    public Lsn Start => _start;

    /// <summary>
    /// The newest committed record; below <see cref="Start"/> until a record of this leadership is committed.
    /// </summary>
    public Lsn CommitLsn
    {
        get
        {
            lock (_gate)
                return _commit;
        }
    }

    /// <summary>Why leadership is over; null while it is not.</summary>
    public Exception? Ended
    {
        get
        {
            lock (_gate)
                return _ended;
        }
    }

    /// <summary>Enqueues a record. The owner calls it in timestamp order.</summary>
    /// <param name="type">See <see cref="WalRecord"/>.</param>
    /// <param name="timestamp">See <see cref="WalRecord"/>.</param>
    /// <param name="payload">Copied.</param>
    /// <param name="configuration">The configuration that the record brings into force at once; null for none.</param>
    /// <param name="lsn">Its position. The observer may learn of it before this call returns.</param>
    /// <param name="mayUseReserve">
    /// Whether it may use the reserve of a full disk. Its batch does so only if all records in it may.
    /// </param>
    /// <param name="mayLinger">Whether nobody waits for it, so that it can wait for another record.</param>
    /// <returns>
    /// False: a bound is reached, a full disk is being dealt with, or leadership is over. Nothing happened.
    /// </returns>
    public bool TryEnqueue(
        byte type,
        Timestamp timestamp,
        ReadOnlySpan<byte> payload,
        RangeConfiguration? configuration,
        out Lsn lsn,
        bool mayUseReserve = false,
        bool mayLinger = false
    )
    {
        bool start;
        lock (_gate)
        {
            lsn = _next;
            if (_ended is not null || _refusing || !HasRoom(payload.Length))
                return false;
            if (_forming.IsEmpty)
                (_formingSince, _formingMayUseReserve) = (timestamp, true);
            _formingMayUseReserve &= mayUseReserve || type == RangeRecordType.GcThreshold;
            NoteLingering(mayLinger);
            _forming.Add(type, flags: 0, Epoch, lsn, timestamp, payload);
            _next = lsn.Next;
            if (configuration is not null)
                UseConfiguration(lsn, configuration);
            start = TryStart();
        }

        if (start)
            StartFlush();
        return true;
    }

    /// <summary>
    /// Whether the caller should schedule the flush now. Otherwise the batch under way starts the next one, or one more
    /// record does, or the timer.
    /// </summary>
    private bool TryStart()
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        if (_busy || _forming.IsEmpty || _ended is not null || _pipeline.Count >= MaxPipelined)
            return false;
        var rest =
            _forming.RecordBytes >= _options.MaxAppendBytes ? TimeSpan.Zero
            : _lingers ? _options.LongestLinger
            : _pipeline.Count > 0 ? PauseInPipeline
            : _rest.For(_forming.Count);
        if (rest > TimeSpan.Zero)
        {
            if (!_resting)
                _restTimer.Change(rest, Timeout.InfiniteTimeSpan);
            _resting = true;
            return false;
        }

        MarkBusy();
        return true;
    }

    private void OnRested()
    {
        lock (_gate)
        {
            if (!_resting || _ended is not null)
                return;
            MarkBusy();
        }

        StartFlush();
    }

    /// <summary>Ends leadership; the first reason stands. What was sent has an unknown outcome now.</summary>
    public void End(Exception reason)
    {
        Lsn firstNotCommitted;
        Lsn firstNotSent;
        if (OutOfMemory.IsCause(reason))
            _acceptor.Replica.DropState(); // first, because the answers need memory
        lock (_gate)
        {
            if (_ended is not null)
                return;
            _ended = reason;
            Fence();
            _acceptor.Replica.RetainFrom = new Lsn(ulong.MaxValue);
            firstNotCommitted = _observed.Next;
            firstNotSent =
                _refusal is not null ? _flushing.First
                : _forming.IsEmpty ? _next
                : _forming.First;
            _forming.Clear();
        }

        _restTimer.Dispose();
        _observer.OnFailed(reason, firstNotCommitted, firstNotSent);
        CompleteWaiters();
    }

    /// <summary>
    /// Runs work that nobody waits for. An exception would end the process, or leave a batch or a peer waiting for
    /// ever. The owner ends the leadership when it finds the state dropped.
    /// </summary>
    private void Guarded(Action work)
    {
        try
        {
            work();
        }
        catch (OutOfMemoryException)
        {
            _acceptor.Replica.DropState();
        }
    }

    private bool HasRoom(int payloadBytes)
    {
        var records = _forming.Count + _flushing.Count + _pipelinedRecords;
        if (records == 0)
            return true;
        var bytes =
            _pipelinedBytes + _forming.RecordBytes + _flushing.RecordBytes + WalRecordCodec.EncodedBytes(payloadBytes);
        return records < _bounds.MaxPendingRecords && bytes <= _bounds.MaxPendingBytes;
    }

    /// <summary>
    /// Goes on after the commit position may have moved: tells the owner, starts the next batch, completes waits. One
    /// thread at a time tells the owner; others leave the rest to it.
    /// </summary>
    private void Progress()
    {
        while (true)
        {
            Lsn first;
            Lsn last;
            lock (_gate)
            {
                AdvanceCommit();
                if (_ended is not null || _observing || _observed >= _commit)
                    break;
                Debug.Assert(
                    _start <= _commit && _commit <= _localDurable,
                    "a commit is of this epoch, and durable in the own log"
                );
                _observing = true;
                (first, last) = (_observed.Next, _commit);
            }

            Action? completions;
            try
            {
                completions = _observer.OnCommitted(first, last);
            }
            catch (Exception exception)
            {
                // The state no longer follows the log. These records are committed; nothing may be built on them here.
                End(exception);
                return;
            }

            var next = Observed(last);
            if (next == _flush)
                StartFlush();
            else if (next is not null)
                _schedule(next);
            completions?.Invoke();
        }

        CompleteWaiters();
    }

    /// <returns>What to do with the next batch now; null for nothing.</returns>
    private Action? Observed(Lsn last)
    {
        lock (_gate)
        {
            Debug.Assert(_observing && _observed < last, "the owner learns of each commit once, and in order");
            _observing = false;
            _observed = last;
            RemoveCommittedFromPipeline();
            if (_pipeline.Count == 0 && _refusal is { } refusal)
            {
                _refusal = null;
                return refusal;
            }
            if (!_flushing.IsEmpty && last >= _flushing.Last)
            {
                _rest.Arrived(_flushing.Count, _forming.Count);
                _options.Pace?.NoteCommit(_time.GetElapsedTime(_sentAt));
                _flushing.Clear();
                _busy = false;
            }
            return TryStart() ? _flush : null;
        }
    }

    private void AdvanceCommit()
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        var reached = new Lsn(
            Quorum.Reached(_configuration, ReplicationFaults.ReaderCounts ? MatchWithReaders : _matchOf)
        );
        if (reached > _localDurable)
            reached = _localDurable;
        if (reached >= _start)
            _commit = reached > _commit ? reached : _commit;
        else if (ReplicationFaults.OldEpochCommit && reached > _startCommit)
            _acceptor.CommitAndApply(_startCommit = reached);
    }

    private ulong MatchOf(Guid replica) =>
        (replica == _acceptor.Id ? _localDurable : _peers.GetValueOrDefault(replica)?.Match ?? Lsn.Zero).Value;
}
