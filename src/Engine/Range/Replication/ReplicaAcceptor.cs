using System.Diagnostics;
using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// One replica as candidates and leaders see it: it promises, appends and grants leases. See
/// docs/protocols/replication.md for the steps.
/// <para>
/// States, durable in the hard state: member (promises and acknowledges) or recovering (takes data, and neither
/// promises nor acknowledges until it holds everything up to the LSN that a confirmed leader names). Volatile: the
/// lease granted, the largest lease timestamp, the commit position (<see cref="LogApplier"/>); a restarted replica
/// makes up for having forgotten them by promising nothing for a lease and the largest clock offset.
/// </para>
/// <para>
/// What holds: whatever an answer says is durable before it is given. No promise and no append of an epoch below the
/// promised one. What is applied is committed, and is never truncated. After a crash the promise and the log are as
/// they were last answered.
/// </para>
/// Every call blocks for its disk work. Calls may come from several threads; one runs at a time. What changes the log
/// is done by parts that are called under its lock: <see cref="LogMerger"/>, <see cref="SnapshotReceiver"/>,
/// <see cref="LogApplier"/>. Source: Raft (Ongaro, 2014) with a leader suggested from outside, and leases as in its
/// section 6.4.1.
/// </summary>
internal sealed partial class ReplicaAcceptor : IDisposable
{
    /// <summary>How long a backlog lets others take the lock first.</summary>
    private static readonly TimeSpan MaxYield = TimeSpan.FromMilliseconds(2);

    /// <summary>Keys that one hold of the gate examines for garbage.</summary>
    private const int CollectedPerSlice = 2_000;

    // Held by every change of the log's end or the hard state. Taken before the replica's gate, never after.
    private readonly Lock _logLock = new();

    // How many wait for the lock with a short timeout. Interlocked.
    private int _logLockWaiters;

    private readonly ReplicationOptions _options;
    private readonly TimeProvider _time;
    private readonly bool _mayHaveGranted;
    private readonly long _opened;
    private readonly LeaseMemory _leases;
    private readonly LogMerger _log;
    private readonly SnapshotReceiver _snapshots;
    private IContender? _contender;
    private bool _disposed;

    // A timestamp; zero for never. Volatile.
    private long _votedForTransferee;

    /// <summary>Opens a replica to candidates and leaders.</summary>
    /// <param name="replica">Its durable state.</param>
    /// <param name="options">Times and bounds.</param>
    /// <param name="time">The monotonic clock.</param>
    /// <param name="leases">What this replica has granted since the process began.</param>
    public ReplicaAcceptor(RangeReplica replica, ReplicationOptions options, TimeProvider time, LeaseMemory leases)
    {
        Replica = replica;
        _leases = leases;
        _options = options;
        _time = time;
        _opened = time.GetTimestamp();
        Applier = new LogApplier(replica, options, _logLock);
        _log = new LogMerger(replica, Applier);
        _snapshots = new SnapshotReceiver(replica, _log, Applier);

        // Without a promise or a record it cannot have granted a lease.
        _mayHaveGranted = replica.Promise.PromisedEpoch > Epoch.Zero;
    }

    /// <summary>A candidate or leader on this node. It is told when the replica follows another one.</summary>
    internal interface IContender
    {
        /// <summary>Its identity.</summary>
        Candidate Candidate { get; }

        /// <summary>
        /// Whether it has the lease, or fills a voter that its quorum needs. Then its own replica promises nobody else.
        /// </summary>
        bool HoldsRange { get; }

        /// <summary>
        /// Ends its lease, and its own replica counts for it no more. Quick and without locks: called under the
        /// acceptor's lock.
        /// </summary>
        void Fence();

        /// <summary>The replica follows another candidate or leader. Called without a lock, on any thread.</summary>
        void OnDeposed(Epoch by);
    }

    /// <summary>The replica's durable state.</summary>
    public RangeReplica Replica { get; }

    /// <summary>Applies what is committed.</summary>
    public LogApplier Applier { get; }

    /// <summary>Whether the replica is closed.</summary>
    internal bool IsDisposed => Volatile.Read(ref _disposed);

    /// <summary>Its id.</summary>
    public Guid Id => Replica.Options.Incarnation;

    /// <summary>Whether it has no vote, because it may have lost records.</summary>
    public bool IsRecovering =>
        Replica.Promise.ReplicaState is (byte)ReplicaState.Recovering or ReplicaFiles.UnfilledState;

    /// <summary>
    /// Whether it leaves committed records in its log, because its node has no memory for them. It still appends,
    /// acknowledges and votes, which need only the disk.
    /// </summary>
    public bool IsPaused => Replica.LacksRoom || (MustPause && Applier.HasUnapplied);

    private bool MustPause =>
        Replica.Options.Memory.CountedLevel == MemoryLevel.Exhausted && Replica.Range != RangeId.Meta;

    /// <summary>The newest configuration in its log, committed or not.</summary>
    public RangeConfiguration Configuration
    {
        get
        {
            lock (Replica.Gate)
                return Replica.Configurations.Current;
        }
    }

    /// <summary>The node of the leader that it last followed or promised to; empty before the first.</summary>
    public string LeaderNode => Replica.Promise.PromisedNode;

    /// <summary>The epoch of the last record in its log.</summary>
    public Epoch LastEpoch => Replica.Log.LastEpoch;

    /// <summary>How long its leader has been silent.</summary>
    public TimeSpan SilentFor => _leases.SilentFor;

    /// <summary>Whether it heard a leader that has not said that it stops.</summary>
    public bool ExpectsLeader { get; private set; }

    /// <summary>
    /// The node that the last leader asked to lead next; empty when it asked none, or another one leads by now.
    /// </summary>
    public string Transferee { get; private set; } = "";

    /// <summary>How long ago it granted a trial or a promise to a transferee; null if it never did.</summary>
    internal TimeSpan? SinceVoteForTransferee =>
        Volatile.Read(ref _votedForTransferee) is var voted and not 0 ? _time.GetElapsedTime(voted) : null;

    /// <summary>How long ago the lease that was granted last ended; not positive while it runs.</summary>
    public TimeSpan LeaseOverFor => _leases.OverFor;

    /// <summary>Times and bounds.</summary>
    public ReplicationOptions Options => _options;

    internal TimeProvider Time => _time;

    /// <summary>
    /// Promises to accept no lower epoch, unless another leader's lease is running. Durable when it returns. A trial
    /// promises nothing.
    /// </summary>
    /// <exception cref="WalBrokenException">The promise cannot be written: the replica is broken.</exception>
    public PromiseAnswer Promise(PromiseRequest request)
    {
        IContender? deposed;
        PromiseAnswer answer;
        lock (_logLock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            if (CheckPromise(request) is { } refusal)
                return refusal;
            if (request.Candidate.Node == Transferee)
                Volatile.Write(ref _votedForTransferee, _time.GetTimestamp());
            if (request.IsTrial)
                return Granted();
            RecordPromise(request.Epoch, request.Candidate);
            deposed = TakeDeposed(request.Candidate);
            answer = Granted();
        }

        deposed?.OnDeposed(request.Epoch);
        return answer;
    }

    /// <summary>
    /// A leader stopped: its lease need not be waited for. Ignored unless its epoch is the promised one.
    /// </summary>
    public void Release(ReleaseNotice notice)
    {
        lock (_logLock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            TryRelease(notice);
        }
    }

    /// <summary>The same, also for a closed replica: its leases outlive it.</summary>
    internal void TryRelease(ReleaseNotice notice)
    {
        lock (_logLock)
        {
            if (
                notice.Replica != Id
                || (notice.Epoch != Replica.Promise.PromisedEpoch && !ReplicationFaults.AnyRelease)
            )
                return;
            (ExpectsLeader, Transferee) = (false, notice.Heir);
            _leases.Release(notice.Epoch, notice.LowWater);
        }
    }

    /// <summary>
    /// Names the candidate or leader on this node. An earlier one is over: the replica is about to promise itself to
    /// the new one, and without its own replica a leader may neither serve on its lease nor close time.
    /// </summary>
    internal void SetContender(IContender contender)
    {
        IContender? deposed;
        lock (_logLock)
        {
            deposed = TakeDeposed(contender.Candidate);
            _contender = contender;
            if (Replica.IsBeingRepaired)
                _snapshots.GiveUp();
        }

        deposed?.OnDeposed(Replica.Promise.PromisedEpoch.Next);
    }

    /// <summary>The contender is gone.</summary>
    internal void ClearContender(IContender contender)
    {
        lock (_logLock)
        {
            if (_contender == contender)
                _contender = null;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_logLock)
        {
            // Calls that wait for the lock must see it: another acceptor may be opened on these files.
            _disposed = true;
            _snapshots.Dispose();
            _log.Dispose();
            Replica.Dispose();
        }
    }

    /// <summary>Takes one block of a snapshot (<see cref="SnapshotReceiver"/>).</summary>
    /// <exception cref="WalBrokenException">The log failed: the replica is broken.</exception>
    public SnapshotAnswer ReceiveSnapshot(SnapshotChunk chunk)
    {
        IContender? deposed;
        SnapshotAnswer answer;
        lock (_logLock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            if (Follow(chunk.Replica, chunk.Epoch, chunk.Sender, chunk.Timestamp, out deposed) is { } refusal)
                return new SnapshotAnswer(refusal, 0, Replica.Promise.PromisedEpoch);
            if (IsBeingFilled)
                return new SnapshotAnswer(AppendOutcome.Unable, 0, Replica.Promise.PromisedEpoch);
            _leases.Hear();
            answer = _snapshots.Receive(chunk);
        }

        deposed?.OnDeposed(chunk.Epoch);
        return answer;
    }

    /// <summary>
    /// Applies what is committed. May run beside the next append. Does nothing until the state is loaded, and
    /// stops while the node's memory is exhausted.
    /// </summary>
    /// <exception cref="InvalidDataException">
    /// A committed record cannot be understood, or is not in the log. The range must stop.
    /// </exception>
    public void ApplyCommitted() => Apply(mayPause: true, helpsFlushes: false);

    private void Apply(bool mayPause, bool helpsFlushes)
    {
        while (true)
        {
            if (helpsFlushes && Replica.Options.Memory.IsFlushBehind && Applier.HasUnapplied)
                Replica.Options.Runs?.AwaitRoom();
            else if (mayPause && MustPause)
                return;
            lock (_logLock)
            {
                ObjectDisposedException.ThrowIf(_disposed, this);
                if (Applier.ApplySome())
                    return;
            }

            // A backlog must not need more memory than its records took when they were new.
            var isCollecting = Replica.Options.Memory.Level >= MemoryLevel.Full && Replica.HasGarbage;
            while (isCollecting)
                isCollecting = !Replica.CollectGarbageSlice(CollectedPerSlice);
            if (Volatile.Read(ref _logLockWaiters) > 0)
                SpinWait.SpinUntil(() => Volatile.Read(ref _logLockWaiters) == 0, MaxYield);
        }
    }

    /// <summary>
    /// Reads the state into memory (<see cref="RangeReplica.Load"/>), and applies what was committed meanwhile.
    /// </summary>
    public void Load()
    {
        Replica.Load();
        Apply(mayPause: true, helpsFlushes: true);
    }

    /// <summary>
    /// Applies what the leader on this node knows to be committed, up to an LSN below its own records.
    /// </summary>
    internal void CommitAndApply(Lsn upTo)
    {
        lock (_logLock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            Applier.Commit(upTo);
        }

        Apply(mayPause: false, helpsFlushes: true);
    }

    /// <summary>Answers like a promise without promising, for a deliberate error.</summary>
    internal PromiseAnswer Peek()
    {
        lock (_logLock)
            return Granted();
    }

    /// <summary>For the same deliberate error: promises late, whatever was promised meanwhile.</summary>
    internal void ForcePromise(Epoch epoch, Candidate candidate)
    {
        lock (_logLock)
            RecordPromise(epoch, candidate);
    }

    private PromiseAnswer Granted() =>
        Answer(PromiseOutcome.Granted) with
        {
            LastEpoch = Replica.Log.LastEpoch,
            LastLsn = Replica.Log.LastLsn,
            CommitLsn = Applier.CommitLsn,
            MaxLeaseTimestamp = _leases.MaxLeaseTimestamp,
            Closed = Applier.ClosedByLeader,
        };

    private PromiseAnswer? CheckPromise(PromiseRequest request)
    {
        Debug.Assert(HoldsLogLock);
        if (request.Replica != Id)
            return Answer(PromiseOutcome.UnknownReplica);
        if ((IsRecovering && !ReplicationFaults.RecoveringVotes) || Replica.Log.Status == WalStatus.Broken)
            return Answer(PromiseOutcome.Recovering);
        if (!Replica.Clock.TryReceive(request.Clock))
            return Answer(PromiseOutcome.Unable);
        var promise = Replica.Promise;
        if (
            request.Epoch < promise.PromisedEpoch
            || (request.Epoch == promise.PromisedEpoch && Promised != request.Candidate)
        )
            return Answer(PromiseOutcome.HigherEpoch);
        if (_leases.Holder != request.Candidate && _leases.IsRunning && !ReplicationFaults.ForgetLease)
            return Answer(PromiseOutcome.LeaseRunning) with { LeaseRemaining = -_leases.OverFor };
        if (
            _contender is { HoldsRange: true } leader
            && leader.Candidate != request.Candidate
            && !ReplicationFaults.ForgetLease
        )
            return Answer(PromiseOutcome.LeaseRunning) with { LeaseRemaining = _options.LeaseDuration };
        var quiet = RestartWait - _time.GetElapsedTime(_leases.ProcessStarted);
        if (_mayHaveGranted && !_leases.IsReleased && quiet > TimeSpan.Zero && !ReplicationFaults.NoRestartWait)
            return Answer(PromiseOutcome.Restarted) with { LeaseRemaining = quiet };
        return null;
    }

    /// <summary>
    /// How long a replica promises nothing after its process began, if it may have granted a lease before: until that
    /// lease is over, and the wall clock is past every snapshot that was read. The log has timestamps of writes only. A
    /// snapshot may be ahead of the wall clock by the largest offset between clocks.
    /// </summary>
    private TimeSpan RestartWait =>
        Replica.Clock.MaxOffset + (IsAlone ? TimeSpan.FromMilliseconds(1) : _options.LeaseDuration);

    /// <summary>
    /// Whether this is the only voter, and its last leader ran on this node: then no other node holds a lease from it.
    /// </summary>
    private bool IsAlone
    {
        get
        {
            var configuration = Configuration;
            return configuration is { IsJoint: false, Voters: [var only] }
                && only.Id == Id
                && Replica.Promise.PromisedNode == only.Node;
        }
    }

    /// <summary>Whether this thread holds the lock, and has not taken it after the gate. For assertions.</summary>
    private bool HoldsLogLock => _logLock.IsHeldByCurrentThread && !Replica.Gate.IsHeldByCurrentThread;

    private Candidate Promised => new(Replica.Promise.PromisedNode, Replica.Promise.PromisedNonce);

    private PromiseAnswer Answer(PromiseOutcome outcome) =>
        new()
        {
            Outcome = outcome,
            PromisedEpoch = Replica.Promise.PromisedEpoch,
            Clock = Replica.Clock.Last,
        };

    /// <summary>Makes the promise durable if it is new.</summary>
    private void RecordPromise(Epoch epoch, Candidate candidate)
    {
        Debug.Assert(HoldsLogLock);
        Debug.Assert(
            epoch >= Replica.Promise.PromisedEpoch || ReplicationFaults.NoSelfPromise,
            "the promised epoch never falls"
        );
        if (Replica.Promise.PromisedEpoch != epoch || Promised != candidate)
            Replica.WritePromise(
                Replica.Promise with
                {
                    PromisedEpoch = epoch,
                    PromisedNode = candidate.Node,
                    PromisedNonce = candidate.Nonce,
                }
            );
    }

    /// <summary>Removes the contender on this node if the replica follows another one now.</summary>
    private IContender? TakeDeposed(Candidate follows)
    {
        Debug.Assert(HoldsLogLock);
        if (_contender is not { } contender || contender.Candidate == follows)
            return null;
        _contender = null;
        contender.Fence(); // before any call can tell of the promise
        return contender;
    }
}
