using System.Diagnostics;
using GrainDb.Engine.Runs;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// Sends the newest checkpoint, block by block, to a replica that lacks more than the log has. Heartbeats go on
/// meanwhile, so the replica misses no leader however long a block, a pause or the opening of the checkpoint takes.
/// It shares the peers with its leader's log, and changes them only under the log's lock, which is the gate.
/// </summary>
internal sealed class SnapshotSender(
    ReplicatedLog log,
    Lock gate,
    ReplicaAcceptor acceptor,
    IReplicaTransport transport,
    Action<Action> schedule,
    TimeProvider time
)
{
    /// <summary>After so many unanswered blocks in a row the transfer pauses. The next attempt continues it.</summary>
    private const int MaxSilentBlocks = 3;
    private const int MaxFailedBlocksOfRuns = 20;

    /// <summary>Shorter pauses are added up.</summary>
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(10);

    public async Task SendAsync(Peer peer)
    {
        Lsn? installed = null;
        lock (gate)
        {
            (peer.IsTakingSnapshot, peer.InFlight) = (true, false);
            peer.Lag.NoteSnapshot(log.Needed, time.GetTimestamp());
        }

        try
        {
            using var source = OpenSnapshot();
            if (source is not null && await SendBlocksAsync(peer, source, isRepair: false))
                installed = source.Checkpoint.Lsn;
        }
        catch (Exception exception)
        {
            lock (gate)
                // It is asked again, and will say again that it needs one.
                (peer.Detail, peer.FailedBlock) = ($"no snapshot for it: {exception.Message}", peer.FailedBlock ?? 0);
        }
        finally
        {
            lock (gate)
            {
                peer.IsTakingSnapshot = false;
                if (installed is { } lsn)
                    (peer.Next, peer.FailedBlock) = (lsn.Next, null);
                peer.RetryAt = log.After(acceptor.Options.RetryPause);
            }
        }

        log.Pump();
    }

    /// <summary>
    /// Sends a sound copy of the state to a follower with a damaged run. Replicas flush at different times, so none has
    /// the same block. The follower gets its appends meanwhile, and so damage costs no quorum.
    /// </summary>
    public void BeginRepair(Peer peer, Lsn from)
    {
        Debug.Assert(gate.IsHeldByCurrentThread);
        var replica = acceptor.Replica;
        if (time.GetTimestamp() < peer.RepairAt || peer.IsTakingSnapshot || replica.HasDamagedRun)
            return;
        var wanted = from == Lsn.Zero ? from.Next : from;
        if (replica.Log.CheckpointLsn < wanted)
        {
            replica.WantedCheckpoint = wanted;
            return;
        }

        peer.RepairAt = long.MaxValue;
        schedule(() => _ = RepairAsync(peer));
    }

    private async Task RepairAsync(Peer peer)
    {
        try
        {
            using var source = OpenSnapshot();
            if (source is not null)
                await SendBlocksAsync(peer, source, isRepair: true);
        }
        catch (Exception exception)
        {
            lock (gate) // It asks again with its next answer.
                peer.Detail = $"no sound copy for it: {exception.Message}";
        }
        finally
        {
            lock (gate)
                (peer.RepairAt, peer.FailedBlock) = (log.After(acceptor.Options.LeaseDuration), null);
        }
    }

    private SnapshotSource? OpenSnapshot() => SnapshotSource.Open(acceptor.Replica.Log, acceptor.Replica.RunFiles);

    /// <returns>Whether everything is installed.</returns>
    private async Task<bool> SendBlocksAsync(Peer peer, SnapshotSource source, bool isRepair)
    {
        var (checkpoint, count) = (source.Checkpoint, source.Count);
        var silent = 0;
        var wasUnable = false;
        var began = time.GetTimestamp();
        var due = TimeSpan.Zero;
        for (var index = 0; index < count; )
        {
            await PaceAsync(began, due);
            if (!log.IsWanted(peer) || (isRepair && peer.IsTakingSnapshot))
                return false;
            var block = await source.ReadAsync(index);
            var answer = await transport.SnapshotAsync(
                peer.Replica,
                new SnapshotChunk
                {
                    Replica = peer.Replica.Id,
                    Epoch = log.Epoch,
                    Sender = log.Candidate,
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
                    await Task.Delay(acceptor.Options.RetryPause, time);
                    break;
                case AppendOutcome.Accepted when wasUnable && answer.NextIndex < index:
                    goto default; // it has given the transfer up, as on a full disk

                case null when ++silent < MaxSilentBlocks:
                    break;
                case null:
                    lock (gate)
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
                    log.End(new DeposedException($"{peer.Replica.Node} follows epoch {answer.PromisedEpoch}"));
                    return false;
                case AppendOutcome.UnknownReplica:
                    lock (gate)
                        log.NoteLost(peer);
                    return false;
                default:
                    lock (gate)
                        peer.FailedBlock = Math.Max(index, peer.FailedBlock ?? 0);
                    return false;
            }
        }

        return true;
    }

    /// <summary>
    /// It answers, so the log keeps what it will need next; and whoever waits for it sees that it gets on.
    /// </summary>
    private void NoteBlock(Peer peer, int bytes, int nextBlock)
    {
        lock (gate)
        {
            peer.HeardAt = time.GetTimestamp();
            peer.SnapshotBlocks++;
            peer.SentBytes += bytes;
            if (nextBlock <= peer.FailedBlock)
                return;
            peer.FailedBlock = null;
            log.NoteFilling(peer);
        }
    }

    private TimeSpan TimeToCopy(int bytes) =>
        TimeSpan.FromSeconds(
            bytes / (acceptor.Options.MaxSnapshotBytesPerSecond * (acceptor.Options.Pace?.Next() ?? 1))
        );

    /// <summary>Holds the records that a newcomer copies from the log to the rate of snapshots.</summary>
    public async Task PaceCopyAsync(Peer peer, long sentAt, int bytes)
    {
        var due = peer.CopyAhead + TimeToCopy(bytes);
        await PaceAsync(sentAt, due);
        peer.CopyAhead = TimeSpan.FromTicks(Math.Max(0, (due - time.GetElapsedTime(sentAt)).Ticks));
    }

    /// <summary>Limits the rate, so that requests get disk and network.</summary>
    /// <param name="began">When the transfer began.</param>
    /// <param name="due">How long it should have taken until now.</param>
    private async Task PaceAsync(long began, TimeSpan due)
    {
        var pause = due - time.GetElapsedTime(began);
        if (pause >= ShortestPause)
            await Task.Delay(pause, time);
    }
}
