using System.Diagnostics;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>Appending what a leader sends, and what the leader on this node writes.</summary>
internal sealed partial class ReplicaAcceptor
{
    // Names the last recovery since the process began, so that a late message about an earlier one does not end it.
    private Guid _recovery = Guid.Empty;

    /// <summary>
    /// Appends what a leader sends, makes it durable, and grants the leader a lease. The host calls
    /// <see cref="ApplyCommitted"/> after it has sent the answer, so that a commit does not wait until followers have
    /// applied others.
    /// </summary>
    /// <exception cref="WalBrokenException">The log failed: the replica is broken.</exception>
    /// <exception cref="InvalidDataException">
    /// The leader's records contradict what is committed here. The range must stop.
    /// </exception>
    public AppendAnswer Append(AppendRequest request)
    {
        IContender? deposed;
        AppendAnswer answer;
        lock (_logLock)
            answer = Append(request, out deposed);
        deposed?.OnDeposed(request.Epoch);
        return answer;
    }

    /// <summary>
    /// The same, but gives up when the replica stays busy for longer than <paramref name="timeout"/>.
    /// </summary>
    /// <returns>Null when it gave up; nothing happened.</returns>
    /// <exception cref="WalBrokenException">The log failed: the replica is broken.</exception>
    /// <exception cref="InvalidDataException">
    /// The leader's records contradict what is committed here. The range must stop.
    /// </exception>
    public AppendAnswer? TryAppend(AppendRequest request, TimeSpan timeout)
    {
        if (!TryEnter(timeout))
            return null;
        IContender? deposed;
        AppendAnswer answer;
        try
        {
            answer = Append(request, out deposed);
        }
        finally
        {
            _logLock.Exit();
        }

        deposed?.OnDeposed(request.Epoch);
        return answer;
    }

    private bool TryEnter(TimeSpan timeout)
    {
        if (timeout <= TimeSpan.Zero)
            return _logLock.TryEnter();
        Interlocked.Increment(ref _logLockWaiters);
        try
        {
            return _logLock.TryEnter(timeout);
        }
        finally
        {
            Interlocked.Decrement(ref _logLockWaiters);
        }
    }

    private AppendAnswer Append(AppendRequest request, out IContender? deposed)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        if (Follow(request.Replica, request.Epoch, request.Leader, request.Clock, out deposed) is { } refusal)
            return Answer(refusal);
        GrantLease(request);
        return AppendToOwnFile(request);
    }

    private void GrantLease(AppendRequest request)
    {
        Debug.Assert(HoldsLogLock);
        Debug.Assert(
            request.Epoch == Replica.Promise.PromisedEpoch || ReplicationFaults.SkipEpochCheck,
            "only the leader of the promised epoch appends and gets a lease"
        );
        _leases.Grant(request.Leader, request.LeaseTimestamp, _options.LeaseDuration);
        (ExpectsLeader, Transferee) = (true, "");
    }

    /// <summary>Makes a batch of the candidate or leader on this node durable.</summary>
    /// <returns>False when the replica follows another one by now; nothing was written.</returns>
    internal bool TryAppendOwn(
        WalBatch batch,
        Epoch epoch,
        Candidate candidate,
        (Lsn Lsn, RangeConfiguration Configuration)[] configurations
    )
    {
        lock (_logLock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            if (!StandsBy(epoch, candidate))
                return false;
            Replica.Log.Append(batch);
            foreach (var (lsn, configuration) in configurations)
            {
                lock (Replica.Gate)
                    Replica.Configurations.Append(lsn, configuration);
            }

            return true;
        }
    }

    /// <summary>Makes sure that the disk has room for an own append.</summary>
    internal void EnsureRoom(WalBatch batch, bool mayUseReserve)
    {
        var room = RecordRoom.OfOwn(batch, mayUseReserve);
        lock (_logLock)
        {
            try
            {
                if (room == LogRoom.LeaderStart)
                    Replica.Log.EnsureRoomFromReserve(batch.RecordBytes);
                else
                    Replica.Log.EnsureRoom(batch.RecordBytes);
            }
            catch (DiskFullException) when (room is LogRoom.Threshold or LogRoom.Awaited)
            {
                // Only now, because the first attempt also shows when a full disk has room again.
                Replica.Log.Allocate(batch.RecordBytes, room);
            }
        }
    }

    /// <summary>Copies records of the best log into this one, for a candidate on this node.</summary>
    /// <returns>
    /// The last record that was copied; null when the replica follows another one, or the records do not continue its
    /// log.
    /// </returns>
    internal Lsn? TryAdopt(Epoch epoch, Candidate candidate, Lsn prev, Epoch prevEpoch, ReadOnlyMemory<byte> records)
    {
        lock (_logLock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            if (
                !StandsBy(epoch, candidate)
                || Replica.Log.LastLsn < prev
                || !Replica.Log.TryGetEpoch(prev, out var here)
                || here != prevEpoch
            )
                return null;
            return ReplicationFaults.UnfencedFetch || LogWindow.ProblemOf(records, prev, epoch) is null
                ? _log.Merge(prev, records)
                : null;
        }
    }

    /// <summary>Reads records for a candidate, as long as the replica's promise is for that one.</summary>
    public FetchAnswer Fetch(FetchRequest request)
    {
        lock (_logLock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            var stands = ReplicationFaults.UnfencedFetch || StandsBy(request.Epoch, request.Candidate);
            if (request.Replica != Id || !stands)
                return new FetchAnswer { IsServed = false };
            var log = Replica.Log;
            if (request.From < log.FirstLsn || !log.TryGetEpoch(new Lsn(request.From.Value - 1), out var prevEpoch))
                return new FetchAnswer { IsServed = true, IsTruncated = true };
            return new FetchAnswer
            {
                IsServed = true,
                PrevEpoch = prevEpoch,
                Records = LogWindow.Read(log, request.From, request.MaxBytes),
            };
        }
    }

    private bool StandsBy(Epoch epoch, Candidate candidate)
    {
        Debug.Assert(HoldsLogLock);
        return Replica.Promise is var promise
            && (promise.PromisedEpoch, promise.PromisedNonce, promise.PromisedNode)
                == (epoch, candidate.Nonce, candidate.Node);
    }

    /// <summary>Accepts the sender as the leader of its epoch; otherwise says why not.</summary>
    private AppendOutcome? Follow(Guid replica, Epoch epoch, Candidate leader, Timestamp clock, out IContender? deposed)
    {
        Debug.Assert(HoldsLogLock);
        deposed = null;
        if (replica != Id)
            return AppendOutcome.UnknownReplica;
        if (epoch < Replica.Promise.PromisedEpoch && !ReplicationFaults.SkipEpochCheck)
            return AppendOutcome.Refused;

        // The release overtook this message. Following it would end the transferee's campaign, and grant a lease that
        // nobody gives back.
        if (epoch == _leases.ReleasedEpoch)
            return AppendOutcome.Refused;
        if (!Replica.Clock.TryReceive(clock))
            return AppendOutcome.Unable;
        if (epoch >= Replica.Promise.PromisedEpoch)
            RecordPromise(epoch, leader);
        deposed = TakeDeposed(leader);
        return null;
    }

    private AppendAnswer AppendToOwnFile(AppendRequest request)
    {
        var log = Replica.Log;
        if (Replica.BrokenReason is { } broken)
            throw new WalBrokenException(broken, null);
        if (request.HasForgotten && !IsRecovering)
            GiveVoteUp();
        if (LogWindow.ProblemOf(request.Records, request.PrevLsn, request.Epoch) is { } problem)
            return Answer(AppendOutcome.Unable) with { Detail = problem };
        if (request.PrevLsn > log.LastLsn)
            return Answer(AppendOutcome.Gap) with { NextLsn = log.LastLsn.Next };
        if (!log.TryGetEpoch(request.PrevLsn, out var here))
            // The log begins later, and everything before it is committed.
            return Answer(AppendOutcome.Gap) with { NextLsn = Applier.CommitLsn.Next };
        if (here != request.PrevEpoch)
            return Answer(AppendOutcome.Conflict) with { NextLsn = Applier.CommitLsn.Next };
        Lsn verified;
        try
        {
            verified = _log.Merge(request.PrevLsn, request.Records, request.CommitLsn);
        }
        catch (DiskFullException exception)
        {
            return Answer(AppendOutcome.Unable) with
            {
                Detail = exception.Message,
                IsDiskFull = true,
                ReserveBytes = Replica.Log.MeasureReserve(),
            };
        }
        catch (OutOfMemoryException)
        {
            Replica.DropState(); // the log may have a configuration that memory lacks
            throw;
        }

        return Acknowledge(request, verified);
    }

    /// <summary>Answers an append, up to whose end the log is durable and equals the leader's.</summary>
    private AppendAnswer Acknowledge(AppendRequest request, Lsn verified)
    {
        Debug.Assert(HoldsLogLock);
        Debug.Assert(verified <= Replica.Log.LastLsn, "what an answer acknowledges is in the log");
        var log = Replica.Log;
        var bound = ReplicationFaults.CommitUnverified ? log.LastLsn : verified;
        Applier.Commit(request.CommitLsn < bound ? request.CommitLsn : bound, verified, request.Closed);
        var full = FullReason();
        if (IsRecovering && !TryRejoin(request, verified) && !ReplicationFaults.RecoveringVotes)
            return Answer(AppendOutcome.Recovering) with
            {
                DurableLsn = verified,
                NextLsn = verified.Next,
                Recovery = _recovery,
            };
        var (isPaused, isDamaged) = (IsPaused, Replica.HasDamagedRun);
        if (Replica.IsBeingRepaired && !isDamaged)
            _snapshots.GiveUp(); // a merge or a split has removed the file

        return Answer(AppendOutcome.Accepted) with
        {
            DurableLsn = ReplicationFaults.AckLastLsn ? log.LastLsn : verified,
            Detail = full
                ?? (
                    isPaused ? "its node has no memory to apply records"
                    : isDamaged ? LayerStack.DamagedDetail
                    : null
                ),
            IsDiskFull = full is not null,
            ReserveBytes = full is null ? 0 : log.MeasureReserve(),
            RepairFrom = isDamaged ? log.CheckpointLsn : null,
            Memory =
                isPaused && (Replica.LacksRoom || !Replica.Options.Memory.IsFlushHelping)
                    ? MemoryLevel.Exhausted
                    : Replica.Options.Memory.Level,
        };
    }

    /// <summary>Null when there is room again: every heartbeat checks a full disk.</summary>
    private string? FullReason()
    {
        if (Replica.Log.Status != WalStatus.DiskFull)
            return null;
        try
        {
            Replica.Log.EnsureRoom(_options.MaxAppendBytes);
            return null;
        }
        catch (DiskFullException exception)
        {
            return exception.Message;
        }
    }

    /// <summary>
    /// A leader knows that this replica lost acknowledged records. A late repetition of that message costs one more
    /// recovery.
    /// </summary>
    private void GiveVoteUp()
    {
        Debug.Assert(HoldsLogLock);
        _recovery = Guid.NewGuid(); // a late message about an earlier one must not end it
        Replica.WritePromise(Replica.Promise with { ReplicaState = (byte)ReplicaState.Recovering });
    }

    /// <summary>
    /// Gives the replica its vote back, durably, when it has everything that it may ever have acknowledged.
    /// </summary>
    private bool TryRejoin(AppendRequest request, Lsn verified)
    {
        if (_recovery == Guid.Empty)
            _recovery = Guid.NewGuid();
        if (request.RejoinLsn == Lsn.Zero || request.Recovery != _recovery || verified < request.RejoinLsn)
            return false;
        Replica.Rejoin();
        return true;
    }

    private AppendAnswer Answer(AppendOutcome outcome) =>
        new()
        {
            Outcome = outcome,
            PromisedEpoch = Replica.Promise.PromisedEpoch,
            AppliedLsn = Replica.AppliedLsn,
            Clock = Replica.Clock.Last,
            Recovery = _recovery,
        };
}
