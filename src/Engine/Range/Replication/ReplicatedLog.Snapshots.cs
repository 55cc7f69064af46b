using GrainDb.Engine.Runs;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// Sends the newest checkpoint, block by block, to a replica that lacks more than the log has. Heartbeats go on
/// meanwhile, so the replica misses no leader however long a block, a pause or the opening of the checkpoint takes.
/// </summary>
internal sealed partial class ReplicatedLog
{
    /// <summary>After so many unanswered blocks in a row the transfer pauses. The next attempt continues it.</summary>
    private const int MaxSilentBlocks = 3;
    private const int MaxFailedBlocksOfRuns = 20;

    /// <summary>Shorter pauses are added up.</summary>
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(10);

    private async Task SendSnapshotAsync(Peer peer)
    {
        Lsn? installed = null;
        lock (_gate)
        {
            (peer.IsTakingSnapshot, peer.InFlight) = (true, false);
            peer.Lag.NoteSnapshot(Needed, _time.GetTimestamp());
        }

        try
        {
            using var source = OpenSnapshot();
            if (source is not null && await SendBlocksAsync(peer, source, isRepair: false))
                installed = source.Checkpoint.Lsn;
        }
        catch (Exception exception)
        {
            lock (_gate)
                // It is asked again, and will say again that it needs one.
                (peer.Detail, peer.FailedBlock) = ($"no snapshot for it: {exception.Message}", peer.FailedBlock ?? 0);
        }
        finally
        {
            lock (_gate)
            {
                peer.IsTakingSnapshot = false;
                if (installed is { } lsn)
                    (peer.Next, peer.FailedBlock) = (lsn.Next, null);
                peer.RetryAt = After(_options.RetryPause);
            }
        }

        Pump();
    }

    private SnapshotSource? OpenSnapshot() => SnapshotSource.Open(_acceptor.Replica.Log, _acceptor.Replica.RunFiles);

    /// <returns>Whether everything is installed.</returns>
    private async Task<bool> SendBlocksAsync(Peer peer, SnapshotSource source, bool isRepair)
    {
        var (checkpoint, count) = (source.Checkpoint, source.Count);
        var silent = 0;
        var wasUnable = false;
        var began = _time.GetTimestamp();
        var due = TimeSpan.Zero;
        for (var index = 0; index < count; )
        {
            await PaceAsync(began, due);
            if (!IsWanted(peer) || (isRepair && peer.IsTakingSnapshot))
                return false;
            var block = await source.ReadAsync(index);
            var answer = await _transport.SnapshotAsync(
                peer.Replica,
                new SnapshotChunk
                {
                    Replica = peer.Replica.Id,
                    Epoch = Epoch,
                    Sender = Candidate,
                    Lsn = checkpoint.Lsn,
                    LsnEpoch = checkpoint.Epoch,
                    Timestamp = checkpoint.Timestamp,
                    Meta = checkpoint.Meta,
                    Index = index,
                    Count = count,
                    Crc = Crc32C.Compute(block),
                    Block = block,
                    IsRepair = isRepair,
                    Fingerprint = ReplicationFaults.BreakOffTransfers ? 0 : checkpoint.Fingerprint,
                }
            );
            switch (answer?.Outcome)
            {
                // With runs there is a new checkpoint every few seconds, so the next attempt would begin again.
                case null
                or AppendOutcome.Unable when checkpoint.HasRuns && index > 0 && ++silent < MaxFailedBlocksOfRuns:
                    wasUnable |= answer is not null;
                    await Task.Delay(_options.RetryPause, _time);
                    break;
                case AppendOutcome.Accepted when wasUnable && answer.NextIndex < index:
                    goto default; // it has given the transfer up, as on a full disk

                case null when ++silent < MaxSilentBlocks:
                    break;
                case null:
                    lock (_gate)
                    {
                        peer.IsSilent = true; // the checkpoint is not opened again before it answers
                        peer.FailedBlock ??= 0; // heartbeats alone do not hold the range until it takes a block
                    }

                    return false;
                case AppendOutcome.Accepted when answer.NextIndex != index || ++silent < MaxSilentBlocks:
                    silent = answer.NextIndex == index ? silent : 0;
                    index = answer.NextIndex;
                    due += TimeToCopy(block.Length);
                    ReplicationInstruments.SnapshotBytesSent.Add(block.Length);
                    NoteBlock(peer, block.Length, index);
                    break;
                case AppendOutcome.Refused:
                    End(new DeposedException($"{peer.Replica.Node} follows epoch {answer.PromisedEpoch}"));
                    return false;
                case AppendOutcome.UnknownReplica:
                    lock (_gate)
                        peer.LostAfter ??= _sendNumber;
                    return false;
                default:
                    lock (_gate)
                        peer.FailedBlock = Math.Max(index, peer.FailedBlock ?? 0);
                    return false;
            }
        }

        return true;
    }

    /// <summary>
    /// False for a peer that was removed. The same replica may be a peer again with its own transfer, and two transfers
    /// would undo each other.
    /// </summary>
    private bool IsWanted(Peer peer)
    {
        lock (_gate)
            return _ended is null && _peers.GetValueOrDefault(peer.Replica.Id) == peer;
    }

    /// <summary>
    /// It answers, so the log keeps what it will need next; and whoever waits for it sees that it gets on.
    /// </summary>
    private void NoteBlock(Peer peer, int bytes, int nextBlock)
    {
        lock (_gate)
        {
            peer.HeardAt = _time.GetTimestamp();
            peer.SnapshotBlocks++;
            peer.SentBytes += bytes;
            if (nextBlock <= peer.FailedBlock)
                return;
            peer.FailedBlock = null;
            NoteFilling(peer);
        }
    }

    private TimeSpan TimeToCopy(int bytes) =>
        TimeSpan.FromSeconds(bytes / (_options.MaxSnapshotBytesPerSecond * (_options.Pace?.Next() ?? 1)));

    /// <summary>Holds the records that a newcomer copies from the log to the rate of snapshots.</summary>
    private async Task PaceCopyAsync(Peer peer, long sentAt, int bytes)
    {
        var due = peer.CopyAhead + TimeToCopy(bytes);
        await PaceAsync(sentAt, due);
        peer.CopyAhead = TimeSpan.FromTicks(Math.Max(0, (due - _time.GetElapsedTime(sentAt)).Ticks));
    }

    /// <summary>Limits the rate, so that requests get disk and network.</summary>
    /// <param name="began">When the transfer began.</param>
    /// <param name="due">How long it should have taken until now.</param>
    private async Task PaceAsync(long began, TimeSpan due)
    {
        var pause = due - _time.GetElapsedTime(began);
        if (pause >= ShortestPause)
            await Task.Delay(pause, _time);
    }
}
