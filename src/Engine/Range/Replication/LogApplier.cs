using System.Diagnostics;
using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// Knows what is committed on one replica, applies it to the state, and knows which snapshots are complete there.
/// <para>
/// What holds: nothing above the commit position is applied, except by the leader on this node, which applies its own
/// records and says so. Committed records are never truncated. A crash forgets the commit position and closed time; the
/// next leader tells them again, or a <see cref="CommitHint"/>.
/// </para>
/// Public members may be called on any thread. The others say whether they need the acceptor's lock
/// (<see cref="ReplicaAcceptor"/>), its gate, or both.
/// </summary>
internal sealed class LogApplier
{
    /// <summary>Records applied under one hold of the gate.</summary>
    private const int SliceRecords = 256;

    /// <summary>
    /// Records, and bytes of their payloads, applied at once, so that a backlog delays no append.
    /// </summary>
    private const int MaxRecordsAtOnce = 4096;
    private const int MaxBytesAtOnce = 1 << 20;

    private readonly RangeReplica _replica;
    private readonly ReplicationOptions _options;
    private readonly Lock _logLock;

    // Records of the log that are not applied. Guarded by the acceptor's lock.
    private readonly UnappliedRecords _unapplied = new();

    // Guarded by the gate, as the commit position is. A closed timestamp counts once the replica has applied up to its
    // LSN.
    private readonly ClosedTimestamps _closed = new();

    // Only grows, unless a snapshot replaces the log.
    private Lsn _commit;

    internal LogApplier(RangeReplica replica, ReplicationOptions options, Lock logLock)
    {
        _logLock = logLock;
        _replica = replica;
        _options = options;
        _commit = replica.AppliedLsn;
    }

    /// <summary>What the replica knows to be committed.</summary>
    public Lsn CommitLsn
    {
        get
        {
            lock (_replica.Gate)
                return _commit;
        }
    }

    /// <summary>Whether <see cref="ReplicaAcceptor.ApplyCommitted"/> has something to do.</summary>
    public bool HasUnapplied
    {
        get
        {
            lock (_replica.Gate)
                return _replica.IsLoaded && _replica.AppliedLsn < _commit;
        }
    }

    /// <summary>
    /// No commit at or below it can appear any more in what is applied or will be. Below every intent that is undecided
    /// here; zero while these are not loaded.
    /// </summary>
    public Timestamp Closed
    {
        get
        {
            lock (_replica.Gate)
                return BelowIntents(_closed.Closed);
        }
    }

    /// <summary>
    /// The newest snapshot that is complete in what is applied here: no commit at or below it can appear any more. The
    /// largest closed or applied timestamp, below every intent that is undecided here: it may become a version at its
    /// prepare timestamp or later. Only grows, but for a restart; zero until the state is loaded.
    /// </summary>
    public Timestamp NewestSnapshot
    {
        get
        {
            lock (_replica.Gate)
                return BelowIntents(Timestamp.Later(_closed.Closed, _replica.AppliedTimestamp));
        }
    }

    /// <summary>Whether this thread holds the acceptor's lock. For assertions.</summary>
    internal bool HoldsLogLock => _logLock.IsHeldByCurrentThread;

    /// <summary>The applied position, and the newest timestamp that is closed with it.</summary>
    internal (Lsn Lsn, Timestamp Closed) Applied
    {
        get
        {
            lock (_replica.Gate)
                return (_replica.AppliedLsn, Timestamp.Later(_closed.Closed, _replica.AppliedTimestamp));
        }
    }

    /// <summary>
    /// Whatever may be read here once the intents are resolved: a successor begins above it. Takes the gate.
    /// </summary>
    internal Timestamp ClosedByLeader
    {
        get
        {
            lock (_replica.Gate)
                return _closed.Closed;
        }
    }

    /// <summary>Everything up to an LSN is committed, and in the log. Takes the gate.</summary>
    internal void Commit(Lsn upTo)
    {
        lock (_replica.Gate)
            _commit = upTo > _commit ? upTo : _commit;
    }

    /// <summary>A leader's append reached up to <paramref name="verified"/>. Takes the gate.</summary>
    /// <param name="commit">Committed, and in the log.</param>
    /// <param name="verified">Up to here this log equals the leader's.</param>
    /// <param name="closed">No commit at or below it comes after <paramref name="verified"/>.</param>
    internal void Commit(Lsn commit, Lsn verified, Timestamp closed)
    {
        lock (_replica.Gate)
        {
            _closed.Add(verified, closed);
            _commit = commit > _commit ? commit : _commit;
            _closed.Applied(_replica.AppliedLsn);
        }
    }

    /// <summary>The leader on this node applied its own record.</summary>
    internal void NoteOwnCommit(Lsn lsn)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (lsn > _commit)
            _commit = lsn;
        _closed.Applied(_replica.AppliedLsn);
    }

    /// <summary>The leader on this node closed a timestamp.</summary>
    internal void NoteOwnClosed(Lsn after, Timestamp closed)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        _closed.Add(after, closed);
        _closed.Applied(_replica.AppliedLsn);
    }

    /// <summary>Keeps records that were appended in memory until they are applied, within bounds.</summary>
    internal void Keep(Lsn first, Lsn last, ReadOnlyMemory<byte> records)
    {
        Debug.Assert(HoldsLogLock);
        _unapplied.Add(first, last, records, _replica.Options.Memory.Shrink(_options.MaxUnappliedBytes));
    }

    /// <summary>The log was cut at an LSN; no record after it was committed.</summary>
    internal void Truncate(Lsn from)
    {
        Debug.Assert(HoldsLogLock && _replica.Gate.IsHeldByCurrentThread);
        _unapplied.TruncateSuffix(from);
        _closed.DropPending();
    }

    /// <summary>A snapshot replaced log and state. Requires the acceptor's lock; takes the gate.</summary>
    internal void Replace(Lsn applied)
    {
        Debug.Assert(HoldsLogLock);
        lock (_replica.Gate)
        {
            Truncate(Lsn.Zero);
            _commit = applied;
        }
    }

    /// <summary>
    /// Applies committed records, from memory where they are still there, up to a limit. Requires the acceptor's lock;
    /// takes the gate for slices.
    /// </summary>
    /// <returns>Whether nothing is left.</returns>
    /// <exception cref="InvalidDataException">
    /// A committed record cannot be understood, or is not in the log. The range must stop.
    /// </exception>
    internal bool ApplySome()
    {
        Debug.Assert(HoldsLogLock);
        if (!_replica.IsLoaded)
            return true;
        var commit = CommitLsn;
        if (_replica.AppliedLsn < commit)
        {
            using var records = _unapplied.From(_replica.AppliedLsn.Next, _replica.Log).GetEnumerator();
            for (
                var (count, bytes) = (0, 0L);
                _replica.AppliedLsn < commit && count < MaxRecordsAtOnce && bytes < MaxBytesAtOnce;
                count += SliceRecords
            )
            {
                lock (_replica.Gate)
                {
                    for (
                        var slice = 0;
                        slice < SliceRecords && _replica.AppliedLsn < commit && bytes < MaxBytesAtOnce;
                        slice++
                    )
                    {
                        if (!records.MoveNext())
                            throw new InvalidDataException(
                                $"range {_replica.Range}: "
                                    + $"record {_replica.AppliedLsn.Next} is committed and not in the log"
                            );
                        CheckEpoch(records.Current);
                        _replica.Apply(records.Current);
                        bytes += records.Current.Payload.Length;
                    }

                    _replica.CountMemory();
                }
            }

            _unapplied.Applied(_replica.AppliedLsn);
        }

        lock (_replica.Gate)
            _closed.Applied(_replica.AppliedLsn);
        return _replica.AppliedLsn >= commit;
    }

    /// <summary>
    /// A record is applied under the epoch that the log says for it, which is never above the promise.
    /// </summary>
    private void CheckEpoch(in WalRecord record)
    {
        if (record.Epoch > _replica.Promise.PromisedEpoch)
            throw new InvalidDataException(
                $"range {_replica.Range}: record {record.Lsn} of epoch {record.Epoch} is above the "
                    + $"promise {_replica.Promise.PromisedEpoch}"
            );
    }

    private Timestamp BelowIntents(Timestamp snapshot)
    {
        Debug.Assert(_replica.Gate.IsHeldByCurrentThread);
        if (!_replica.IsLoaded)
            return Timestamp.Zero; // undecided intents are not loaded yet
        return
            _replica.Transactions.Prepared.Oldest is { } oldest
            && oldest <= snapshot
            && !TransactionFaults.ForgetIntentInClosed
            ? oldest.Previous
            : snapshot;
    }
}
