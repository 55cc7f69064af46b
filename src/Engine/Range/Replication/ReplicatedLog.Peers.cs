using System.Diagnostics;
using System.Runtime.InteropServices;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>Sending to the other replicas, and what their answers mean.</summary>
internal sealed partial class ReplicatedLog
{
    /// <summary>
    /// A heartbeat goes this much early, so that a leader that is told of time once per interval misses none.
    /// </summary>
    private const double EarlyHeartbeat = 0.8;

    private readonly RecentBatches _window = new();
    private readonly Dictionary<Guid, Peer> _peers = [];
    private RangeConfiguration _configuration;
    private long _sendNumber;

    /// <param name="Number">The append's number in the order of sending.</param>
    /// <param name="At">When it left.</param>
    /// <param name="IsBesideSnapshot">Whether a snapshot was being sent to the same peer.</param>
    /// <param name="IsPipelined">Whether it followed an append that had no answer yet.</param>
    private readonly record struct Sending(long Number, long At, bool IsBesideSnapshot, bool IsPipelined);

    /// <summary>What a follower must have to count for the next commit.</summary>
    public Lsn Needed
    {
        get
        {
            Debug.Assert(_gate.IsHeldByCurrentThread);
            return Max(_commit, _start);
        }
    }

    /// <summary>Sends what is due to each peer without a request under way. Any thread, no lock held.</summary>
    public void Pump()
    {
        Debug.Assert(!_gate.IsHeldByCurrentThread);
        try
        {
            SendDue();
        }
        catch (OutOfMemoryException)
        {
            _acceptor.Replica.DropState(); // as in Guarded
        }
    }

    private void SendDue()
    {
        List<(Peer Peer, AppendRequest Request, Sending Sending)>? ready = null;
        lock (_gate)
        {
            if (_ended is not null)
                return;
            var now = _time.GetTimestamp();
            foreach (var peer in _peers.Values)
            {
                if (peer.IsLost || now < peer.RetryAt)
                    continue;
                if (peer.InFlight || peer.Pipelined > 0)
                {
                    if (TryExtendPipeline(peer) is { } next)
                        (ready ??= []).Add((peer, next, MarkSent(peer, now, isPipelined: true)));
                    continue;
                }
                if (!IsDue(peer, now))
                    continue;
                (peer.InFlight, peer.PipelineEnd) = (true, null);
                if (TryFromWindow(peer, out var request))
                {
                    (ready ??= []).Add((peer, request, MarkSent(peer, now)));
                }
                else
                {
                    ScheduleFromLog(peer);
                }
            }
        }

        foreach (var (peer, request, sending) in CollectionsMarshal.AsSpan(ready))
            _ = SendAsync(peer, request, sending);
    }

    private void ScheduleFromLog(Peer peer) => _schedule(() => SendFromLog(peer));

    private bool IsDue(Peer peer, long now) =>
        !(peer.IsTakingSnapshot && ReplicationFaults.BreakOffTransfers)
        && (
            (peer.Next <= _sealed && !GetsOnlyHeartbeats(peer))
            || peer.SentNumber <= _confirmAfter
            || _time.GetElapsedTime(peer.SentAt, now) >= _options.HeartbeatInterval * EarlyHeartbeat
        );

    private static bool GetsOnlyHeartbeats(Peer peer) => peer.IsSilent || peer.IsTakingSnapshot;

    private Sending MarkSent(Peer peer, long now, bool isPipelined = false)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        Debug.Assert(_ended is null, "nothing is sent after the end of the leadership");
        (peer.SentAt, peer.SentNumber) = (now, ++_sendNumber);
        return new(_sendNumber, now, peer.IsTakingSnapshot, isPipelined);
    }

    /// <summary>Makes an append from memory: a heartbeat, or the next batch.</summary>
    private bool TryFromWindow(Peer peer, out AppendRequest request)
    {
        request = null!;
        if (GetsOnlyHeartbeats(peer))
        {
            request = Request(peer, _sealed, _sealed >= _start ? Epoch : _startPrevEpoch, default, _sealed);
            return true;
        }

        var prev = new Lsn(peer.Next.Value - 1);
        if (
            prev < new Lsn(_start.Value - 1)
            || (peer.LacksRoomForRecords && peer.Next < _acceptor.Replica.Log.FirstLsn)
        )
            return false;
        var prevEpoch = prev >= _start ? Epoch : _startPrevEpoch;

        // A refusal does not renew the lease. Without a heartbeat after it, a leader whose followers are full would
        // give the range up, although there may be no room to elect another.
        if (peer.HasJustRefused)
        {
            request = Request(peer, prev, prevEpoch, default, prev);
            return true;
        }

        var index = _window.IndexOf(peer.Next);
        if (index < 0 && peer.Next <= _sealed)
            return false;
        var (records, last) = index < 0 ? (default, prev) : Concatenate(index);
        if (peer is { LastOutcome: AppendOutcome.Accepted, HasForgotten: false })
            peer.PipelineEnd = last;
        request = Request(peer, prev, prevEpoch, records, last);
        return true;
    }

    private (ReadOnlyMemory<byte> Records, Lsn Last) Concatenate(int index)
    {
        var only = _window[index];
        var (count, bytes) = (1, only.Records.Length);
        while (
            index + count < _window.Count && bytes + _window[index + count].Records.Length <= _options.MaxAppendBytes
        )
            bytes += _window[index + count++].Records.Length;
        if (count == 1)
            return (only.Records, only.Last);
        var all = new byte[bytes];
        var at = 0;
        for (var i = index; i < index + count; i++)
        {
            _window[i].Records.CopyTo(all.AsMemory(at));
            at += _window[i].Records.Length;
        }

        return (all, _window[index + count - 1].Last);
    }

    private AppendRequest Request(Peer peer, Lsn prev, Epoch prevEpoch, ReadOnlyMemory<byte> records, Lsn last)
    {
        var clock = _acceptor.Replica.Clock.Now();
        return new AppendRequest
        {
            Replica = peer.Replica.Id,
            Epoch = Epoch,
            Leader = Candidate,
            PrevLsn = prev,
            PrevEpoch = prevEpoch,
            Records = records,
            CommitLsn = _commit >= _start ? _commit : _startCommit,
            Closed = ClosedAfter(last),
            LeaseTimestamp = clock.Add(_options.LeaseDuration),
            Clock = clock,
            RejoinLsn = peer.RejoinLsn,
            Recovery = peer.Recovery,
            HasForgotten = peer.HasForgotten,
        };
    }

    private void TrimWindow()
    {
        var maxBytes = _acceptor.Replica.Options.Memory.Shrink(_options.MaxWindowBytes);
        while (_window.Count > 1 && (_window.Bytes > maxBytes || !IsOldestBatchNeeded()))
            _window.RemoveOldest();
    }

    private bool IsOldestBatchNeeded()
    {
        foreach (var peer in _peers.Values)
        {
            if (!NeedsNoOldestBatch(peer))
                return true;
        }

        return false;
    }

    /// <summary>
    /// A region that is cut off must not fill the windows of all ranges: its readers get their records from the log.
    /// </summary>
    private bool NeedsNoOldestBatch(Peer peer) =>
        peer.IsLost || peer.Match >= _window[0].Last || (peer.IsSilent && IsOnlyReader(peer));

    /// <summary>
    /// Reads what a peer lacks from the log, on a thread that may block. A peer that lacks more than the log has gets a
    /// snapshot first. So does an empty newcomer, because a checkpoint is smaller than the log that led to it.
    /// </summary>
    private void SendFromLog(Peer peer)
    {
        AppendRequest request;
        Sending sending;
        bool isCopy;
        try
        {
            Lsn next;
            bool isNewcomer;
            lock (_gate)
                (next, isNewcomer) = (peer.Next, !_configuration.Contains(peer.Replica.Id));
            var log = _acceptor.Replica.Log;
            var prev = new Lsn(next.Value - 1);
            if (
                next < log.FirstLsn
                || (isNewcomer && prev == Lsn.Zero && log.CheckpointLsn > prev)
                || !log.TryGetEpoch(prev, out var prevEpoch)
            )
            {
                _ = _snapshots.SendAsync(peer);
                return;
            }

            var records = LogWindow.Read(log, next, _options.MaxAppendBytes);
            var (last, _) = LogWindow.EndOf(records, prev);

            // A quorum may need a voter at once. Later records go at full speed too, or a newcomer of a busy range
            // would never catch up.
            isCopy = isNewcomer && last.Next < peer.FirstNew;
            lock (_gate)
            {
                if (_ended is not null)
                    return; // the log may be another leader's by now
                if (last.Next < Needed)
                    peer.Lag.NoteLongLog();
                request = Request(peer, prev, prevEpoch, records, last);
                sending = MarkSent(peer, _time.GetTimestamp());
            }
        }
        catch (LogTruncatedException)
        {
            _ = _snapshots.SendAsync(peer);
            return;
        }
        catch (Exception exception) when (exception is IOException or LogReplacedException)
        {
            lock (_gate)
                (peer.InFlight, peer.RetryAt, peer.Detail) = (
                    false,
                    After(_options.RetryPause),
                    $"the log cannot be read for it now: {exception.Message}"
                );
            return;
        }
        catch (Exception exception)
        {
            if (exception is WalCorruptionException)
                _acceptor.Replica.MarkDamaged(exception.Message); // otherwise it would be elected again, and fail again
            End(exception);
            return;
        }

        _ = SendAsync(peer, request, sending, isCopy);
    }

    private async Task SendAsync(Peer peer, AppendRequest request, Sending sending, bool isCopy = false)
    {
        Debug.Assert(!_gate.IsHeldByCurrentThread, "no call goes out under the lock");
        try
        {
            var answer = await _transport.AppendAsync(peer.Replica, request);
            if (isCopy)
                await _snapshots.PaceCopyAsync(peer, sending.At, request.Records.Length);
            OnAnswer(peer, request, sending, answer);
        }
        catch (OutOfMemoryException)
        {
            _acceptor.Replica.DropState(); // as in Guarded
        }
    }

    private void OnAnswer(Peer peer, AppendRequest request, Sending sending, AppendAnswer? answer)
    {
        Exception? deposed = null;
        lock (_gate)
        {
            if (_ended is not null)
                return;
            if (EndAppend(peer, request.Records.Length, sending, answer))
                deposed = TakeAnswer(peer, request, sending, answer);
        }

        if (deposed is not null)
        {
            End(deposed);
            return;
        }

        Progress();
        Pump();
    }

    /// <returns>Why leadership is over; null if it goes on.</returns>
    private DeposedException? TakeAnswer(Peer peer, AppendRequest request, Sending sending, AppendAnswer? answer)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);

        // That it takes a heartbeat does not show that the refused records would fit.
        var isTaken = answer?.Outcome is AppendOutcome.Accepted or AppendOutcome.Recovering;
        if (!(peer.HasJustRefused && request.Records.IsEmpty && isTaken))
        {
            (peer.LastOutcome, peer.Detail, peer.IsSilent) = (answer?.Outcome, answer?.Detail, answer is null);
            Room.Note(peer, answer);
        }

        peer.HasJustRefused = answer is { Outcome: AppendOutcome.Unable, IsDiskFull: true };
        if (answer is null)
        {
            peer.Lag.NoteSilence(Needed, _time.GetTimestamp());
        }
        else
        {
            peer.HeardAt = _time.GetTimestamp();
            peer.Applied = answer.AppliedLsn;
            if (ShowsFilling(peer, request, answer))
                NoteFilling(peer);
            if (!_acceptor.Replica.Clock.TryReceive(answer.Clock))
                answer = null; // a clock that far ahead is not followed, and the answer does not count
        }

        switch (answer?.Outcome)
        {
            case null or AppendOutcome.Unable:
                peer.RetryAt = After(_options.RetryPause);
                break;
            case AppendOutcome.Accepted when request.HasForgotten:
                // It does not know of its loss: what it has says nothing about promises that it may have lost.
                (peer.RetryAt, peer.Detail) = (
                    After(_options.RetryPause),
                    "it lost what it had acknowledged, and does not give its vote up"
                );
                break;
            case AppendOutcome.Accepted:
                (peer.Recovery, peer.RejoinLsn) = (Guid.Empty, Lsn.Zero);
                peer.SentBytes += request.Records.Length;
                Acknowledge(peer, answer.DurableLsn, sending, request.LeaseTimestamp);
                if (answer.RepairFrom is { } from)
                    _snapshots.BeginRepair(peer, from);
                break;
            case AppendOutcome.Gap or AppendOutcome.Conflict when sending.IsBesideSnapshot:
                break; // the position that it names may be from before the snapshot's last block
            case AppendOutcome.Gap or AppendOutcome.Conflict:
                peer.Next = Max(Min(answer.NextLsn, _sealed.Next), new Lsn(1));
                if (answer.Outcome == AppendOutcome.Gap && peer.Next <= request.PrevLsn && peer.Next <= peer.Match)
                    OnForgotten(peer);
                break;
            case AppendOutcome.Recovering:
                peer.Next = answer.NextLsn;
                OnRecovering(peer, answer.Recovery);
                break;
            case AppendOutcome.UnknownReplica:
                NoteLost(peer);
                break;
            default:
                return new DeposedException($"{peer.Replica.Node} follows epoch {answer.PromisedEpoch}");
        }
        return null;
    }

    /// <summary>The peer has said that it is lost for good.</summary>
    public void NoteLost(Peer peer)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        peer.LostAfter ??= _sendNumber;
    }

    /// <summary>
    /// False for a peer that was removed. The same replica may be a peer again with its own transfer, and two transfers
    /// would undo each other.
    /// </summary>
    public bool IsWanted(Peer peer)
    {
        lock (_gate)
            return _ended is null && _peers.GetValueOrDefault(peer.Replica.Id) == peer;
    }

    private void Acknowledge(Peer peer, Lsn durable, Sending sending, Timestamp lease)
    {
        peer.Match = Max(peer.Match, durable);
        peer.Next = Max(peer.Next, durable.Next);
        if (_time.GetElapsedTime(sending.At, peer.HeardAt) is var took && took < peer.RoundTrip)
            peer.RoundTrip = took;
        peer.Lag.NoteAcknowledged(peer.Match, Needed, peer.HeardAt);
        if (sending.Number > peer.AckedNumber)
            (peer.AckedNumber, peer.AckedAt) = (sending.Number, sending.At);
        peer.AckedLease = Timestamp.Later(peer.AckedLease, lease);
        RenewLease();
        TrimWindow();
    }

    /// <summary>
    /// Its log ends before records that it acknowledged to this leader, for instance because damage to its last batch
    /// looked like the trace of a crash. It does not know. Until it says that it recovers, only the remaining copies
    /// count.
    /// </summary>
    private static void OnForgotten(Peer peer)
    {
        peer.Match = new Lsn(peer.Next.Value - 1);
        peer.HasForgotten = true;
    }

    /// <summary>
    /// It lost records that it may have acknowledged. It votes again when it has everything that this leader had when a
    /// quorum without it confirmed the epoch after the loss: then no other leader can have committed anything with its
    /// help.
    /// </summary>
    private void OnRecovering(Peer peer, Guid recovery)
    {
        peer.HasForgotten = false;
        if (peer.Recovery != recovery)
        {
            (peer.Recovery, peer.RejoinLsn, peer.RecoveryAskedAt) = (recovery, Lsn.Zero, _sendNumber);
            _confirmAfter = Math.Max(_confirmAfter, _sendNumber);
        }

        if (peer.RejoinLsn == Lsn.Zero && IsConfirmed(peer.RecoveryAskedAt, without: peer.Replica.Id))
            peer.RejoinLsn = _sealed; // it cannot have acknowledged records that were never sent
    }

    private static Lsn Min(Lsn left, Lsn right) => left < right ? left : right;

    private static Lsn Max(Lsn left, Lsn right) => left > right ? left : right;

    /// <summary>The monotonic timestamp that lies so far ahead.</summary>
    public long After(TimeSpan span) => _time.GetTimestamp() + (long)(span.TotalSeconds * _time.TimestampFrequency);
}
