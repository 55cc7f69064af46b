using System.Diagnostics;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// Leases, confirmations and closed timestamps. The leader's lease counts from the sending of the quorum-th newest
/// acknowledged request, and ends before any of the followers' grants, which count from its receipt. Monotonic clocks
/// only.
/// </summary>
internal sealed partial class ReplicatedLog
{
    private static readonly TimeSpan BuffersKept = TimeSpan.FromSeconds(1);

    private readonly List<Waiter> _waiters = [];
    private readonly long _began;
    private volatile bool _fenced;
    private long _leaseUntil = long.MinValue;
    private ulong _readableUntil;
    private long _confirmAfter = -1;
    private (Timestamp Closed, Lsn After) _closed;

    private sealed class Waiter(Func<bool> condition, long until) : TaskCompletionSource<bool>
    {
        public Func<bool> Condition { get; } = condition;

        public long Until { get; } = until;
    }

    /// <summary>
    /// Whether a value that was read at or below <paramref name="at"/> before this call may be answered: no other
    /// leader can have served meanwhile, and the next one begins above that timestamp. Lock-free.
    /// </summary>
    public bool MayAnswer(Timestamp at) => ReplicationFaults.ReadWithoutLease || (IsSurelyLeader && IsReadable(at));

    /// <summary>
    /// Whether no other leader can have served yet. If not, an answer needs <see cref="ConfirmAsync"/>. Lock-free.
    /// </summary>
    public bool IsSurelyLeader => (!_options.ClocksMayFreeze || ReplicationFaults.TrustFrozenLease) && HasLease;

    /// <summary>Whether the lease is running.</summary>
    public bool HasLease => _time.GetTimestamp() < Volatile.Read(ref _leaseUntil) && !_fenced;

    /// <summary>
    /// Ends the lease and all confirmations for good: the own replica follows another leader. Lock-free.
    /// </summary>
    public void Fence() => _fenced = true;

    /// <summary>How long the lease has been over; zero while it runs.</summary>
    public TimeSpan UnconfirmedFor
    {
        get
        {
            var until = Volatile.Read(ref _leaseUntil);
            var now = _time.GetTimestamp();
            return now < until ? TimeSpan.Zero : _time.GetElapsedTime(Math.Max(until, _began), now);
        }
    }

    /// <summary>Whether a quorum has promised that a successor begins above a timestamp.</summary>
    public bool IsReadable(Timestamp at) => at.Value <= Volatile.Read(ref _readableUntil);

    /// <summary>
    /// Asks a quorum whether this epoch still stands: true when a quorum acknowledged requests that were sent after
    /// this call. One round serves all calls before it.
    /// </summary>
    public Task<bool> ConfirmAsync()
    {
        long asked;
        lock (_gate)
        {
            asked = _sendNumber;
            _confirmAfter = Math.Max(_confirmAfter, asked);
        }

        var confirmed = WaitUntilAsync(() => IsConfirmed(asked, without: Guid.Empty), _options.ConfirmTimeout);
        _schedule(Pump);
        return confirmed;
    }

    /// <summary>
    /// Completes with true when a condition on the peers holds, with false when the time is up or leadership ends.
    /// </summary>
    /// <param name="condition">Asked under the lock: quick, and without effects.</param>
    /// <param name="timeout">Looked at on ticks.</param>
    public Task<bool> WaitUntilAsync(Func<bool> condition, TimeSpan timeout)
    {
        lock (_gate)
        {
            if (_ended is not null)
                return Task.FromResult(false);
            if (condition())
                return Task.FromResult(true);
            var waiter = new Waiter(condition, After(timeout));
            _waiters.Add(waiter);
            return waiter.Task;
        }
    }

    /// <summary>
    /// Time passes: sends heartbeats, tries again, closes timestamps. The host calls it several times per heartbeat
    /// interval.
    /// </summary>
    public void Tick()
    {
        if (IsDiskStalled())
        {
            // On another thread: the batch holds the own acceptor's lock, for which the end of leadership may have to
            // wait.
            _schedule(() =>
                End(
                    new TimeoutException(
                        $"the own disk has not taken a batch for {_options.MaxDiskStall.TotalSeconds:0} s"
                    )
                )
            );
            return;
        }

        CloseTimestamps();
        RetainLog();
        ReleaseBuffers();
        Pump();
        Progress();
    }

    /// <summary>
    /// Gives back the memory of large batches when no more come: thousands of ranges may have had one.
    /// </summary>
    private void ReleaseBuffers()
    {
        lock (_gate)
        {
            if (
                _busy
                || _resting
                || !_forming.IsEmpty
                || !_flushing.IsEmpty
                || _time.GetElapsedTime(_sentAt) < BuffersKept
            )
                return;
            _forming.Dispose();
            _flushing.Dispose();
        }
    }

    private bool IsDiskStalled()
    {
        lock (_gate)
            return _ended is null
                && _atDiskSince is { } since
                && _time.GetElapsedTime(since) > _options.MaxDiskStall
                && !_peers.Values.All(IsOnlyReader);
    }

    /// <summary>
    /// Keeps what answering peers still lack in the log, up to a bound. A silent peer, or one that lacks more, gets a
    /// snapshot.
    /// </summary>
    private void RetainLog()
    {
        var bound = _acceptor.Replica.Log.FirstWithin(_options.MaxRetainedBytes);

        // A follower with a full disk is better off with a snapshot that is smaller than the records that it lacks.
        var boundOfFull = _acceptor.Replica.Log.FirstWithin(_acceptor.Replica.SnapshotBytes);
        lock (_gate)
        {
            if (_ended is not null)
                return;
            var slowest = _sealed.Next;
            foreach (var peer in _peers.Values)
            {
                if (
                    !peer.IsLost
                    && peer.Next < slowest
                    && !(peer.LacksRoomForRecords && peer.Next < boundOfFull)
                    && peer.HeardAt != 0
                    && _time.GetElapsedTime(peer.HeardAt) < _options.RetainFor
                )
                    slowest = peer.Next;
            }

            _acceptor.Replica.RetainFrom = Max(slowest, bound);
        }
    }

    /// <summary>What every voter has.</summary>
    public List<ReplicaVote> Votes(Lsn lsn)
    {
        lock (_gate)
            return [.. _configuration.Members.Select(member => VoteOf(member, lsn))];
    }

    private ReplicaVote VoteOf(ReplicaDescriptor replica, Lsn lsn)
    {
        var match = new Lsn(MatchOf(replica.Id));
        var failed = _peers.GetValueOrDefault(replica.Id) is { LastOutcome: not (null or AppendOutcome.Accepted) };
        return new ReplicaVote(
            replica.Node,
            match >= lsn ? ReplicaReply.Ok
                : failed ? ReplicaReply.Error
                : ReplicaReply.Timeout,
            match
        );
    }

    /// <summary>Whether every voter has everything up to an LSN.</summary>
    public bool HaveAll(Lsn lsn)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        return _configuration.Members.All(member => MatchOf(member.Id) >= lsn.Value);
    }

    private void RenewLease()
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        var sentAt = (long)
            Quorum.Reached(_configuration, id =>
                id == _acceptor.Id ? long.MaxValue : (ulong)(_peers.GetValueOrDefault(id)?.AckedAt ?? 0)
            );
        var length = (long)((_options.LeaseDuration - _options.DriftMargin).TotalSeconds * _time.TimestampFrequency);
        Volatile.Write(
            ref _leaseUntil,
            sentAt == 0 ? long.MinValue
                : sentAt > long.MaxValue - length ? long.MaxValue
                : sentAt + length
        );
        Volatile.Write(
            ref _readableUntil,
            Quorum.Reached(_configuration, id =>
                id == _acceptor.Id ? ulong.MaxValue : _peers.GetValueOrDefault(id)?.AckedLease.Value ?? 0
            )
        );
    }

    private bool IsConfirmed(long asked, Guid without)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        return !_fenced
            && Quorum.IsReached(_configuration, id =>
                id != without && (id == _acceptor.Id || _peers.GetValueOrDefault(id)?.AckedNumber > asked)
            );
    }

    /// <summary>
    /// Closes timestamps shortly before the clock. Every record gets its timestamp and is enqueued under the replica's
    /// gate, so all records after the last one are above the clock. Never beyond what a quorum keeps a successor above.
    /// </summary>
    private void CloseTimestamps()
    {
        lock (_acceptor.Replica.Gate)
        {
            lock (_gate)
            {
                if (_ended is not null || _commit < _start)
                    return;
                var now = _acceptor.Replica.Clock.Now();
                var lag = (long)_options.ClosedLag.TotalMilliseconds;
                var closed = now.Milliseconds <= lag ? Timestamp.Zero : Timestamp.FromParts(now.Milliseconds - lag, 0);
                if (closed.Value > _readableUntil)
                    closed = new Timestamp(_readableUntil);
                _closed = (closed, new Lsn(_next.Value - 1));
            }

            _acceptor.Applier.NoteOwnClosed(_closed.After, _closed.Closed);
        }
    }

    /// <summary>
    /// What is closed once everything up to <paramref name="last"/> is applied: nothing below a record that comes
    /// later.
    /// </summary>
    private Timestamp ClosedAfter(Lsn last)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        if (last >= _closed.After || ReplicationFaults.CloseTooEarly)
            return _closed.Closed;
        if (last != _sealed)
            return Timestamp.Zero;
        var behind = !_flushing.IsEmpty && _flushing.First > _sealed ? _flushingSince : _formingSince;
        return behind.Previous < _closed.Closed ? behind.Previous : _closed.Closed;
    }

    /// <summary>Completes waits whose condition is true now, or can never be. Without the lock.</summary>
    private void CompleteWaiters()
    {
        Debug.Assert(!_gate.IsHeldByCurrentThread);
        List<(Waiter Waiter, bool Holds)>? done = null;
        lock (_gate)
        {
            var now = _time.GetTimestamp();
            for (var i = _waiters.Count - 1; i >= 0; i--)
            {
                var waiter = _waiters[i];
                var holds = _ended is null && waiter.Condition();
                if (!holds && _ended is null && now < waiter.Until)
                    continue;
                _waiters.RemoveAt(i);
                (done ??= []).Add((waiter, holds));
            }
        }

        // On another thread: what continues there must delay neither ticks nor answers.
        if (done is not null)
            _schedule(() => done.ForEach(waiter => waiter.Waiter.SetResult(waiter.Holds)));
    }
}
