using System.Diagnostics;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// Receives a snapshot for one replica: the blocks of a leader's checkpoint, in order, each with its CRC. The complete
/// snapshot replaces log and state. An interrupted transfer continues, also in a later epoch; another checkpoint starts
/// a new one. A crash before the end leaves log and state as they were.
/// <para>Every member is called under the acceptor's lock (<see cref="ReplicaAcceptor"/>).</para>
/// </summary>
internal sealed class SnapshotReceiver(RangeReplica replica, LogMerger log, LogApplier applier) : IDisposable
{
    // The first chunk of the transfer that is under way, without its block; null if none is.
    private SnapshotChunk? _first;
    private int _written;

    // Takes the blocks of the checkpoint. Those of a repair wait in memory, because they have no versions.
    private SnapshotInstall? _install;
    private List<byte[]>? _repair;

    // Takes the blocks first, if their versions go to runs.
    private RunSink? _sink;

    /// <summary>Takes one block of a leader that the replica follows.</summary>
    /// <returns>The next block to send; the number of all blocks when none is missing.</returns>
    /// <exception cref="WalBrokenException">The log failed: the replica is broken.</exception>
    public SnapshotAnswer Receive(SnapshotChunk chunk)
    {
        Debug.Assert(applier.HoldsLogLock);
        if (!IsNeeded(chunk))
            return Wanted(chunk.Count);
        if (_first is not null && !IsOfSameCheckpoint(chunk, _first))
            GiveUp();

        // When all are written and only their place was not free, the last one comes again.

        var next = Math.Min(_written, chunk.Count - 1);
        if (chunk.Index != next || Crc32C.Compute(chunk.Block.Span) != chunk.Crc)
            return Wanted(next);
        try
        {
            if (_first is null && !TryBegin(chunk))
                return Unable();
            if (next == _written)
                Write(chunk.Block.Span);
            return next + 1 < chunk.Count || TryComplete(chunk) ? Wanted(next + 1) : Unable();
        }
        catch (IOException)
        {
            GiveUp();
            return Unable();
        }
    }

    /// <inheritdoc/>
    public void Dispose() => GiveUp();

    /// <summary>
    /// Not when the log holds that very position: then records behind it may have been acknowledged, and a late
    /// snapshot must not take them away.
    /// </summary>
    private bool IsNeeded(SnapshotChunk chunk) =>
        chunk.IsRepair
            ? replica.HasDamagedRun && replica.BrokenReason is null && chunk.Lsn >= replica.Log.CheckpointLsn
            : chunk.Lsn > applier.CommitLsn
                && (chunk.Lsn > replica.Log.LastLsn || !log.Matches(chunk.Lsn, chunk.LsnEpoch));

    /// <returns>False if there is no room in memory.</returns>
    private bool TryBegin(SnapshotChunk first)
    {
        // The last blocks of versions and of transactions may be short, so they do not count.
        var bytes = (first.Count - 2L) * Math.Min(first.Block.Length, replica.Options.CheckpointBlockBytes);
        var asRuns = first.IsRepair || RunManifest.IsBlock(first.Block.Span) || replica.ShouldBypassMemory(bytes);
        if (!asRuns && replica.Range != RangeId.Meta && !replica.AskForRoomInstead(bytes))
            return false;
        if (first.IsRepair)
            (_repair, replica.IsBeingRepaired) = ([], true);
        else
            _install = replica.Log.BeginInstall(first.Lsn, first.LsnEpoch, first.Timestamp, first.Meta, asRuns);
        _sink = asRuns ? new(replica.RunFiles!, Keep) : null;
        _first = first with { Block = default };
        return true;
    }

    private void Write(ReadOnlySpan<byte> block)
    {
        if (_sink is null)
            Keep(block);
        else
            _sink.Write(block);
        _written++;
    }

    private void Keep(ReadOnlySpan<byte> block)
    {
        _install?.WriteBlock(block);
        _repair?.Add(block.ToArray());
    }

    /// <summary>
    /// Two checkpoints of one position may divide the state into other blocks, so the position alone does not tell.
    /// Without a fingerprint only blocks of one leadership fit together.
    /// </summary>
    private static bool IsOfSameCheckpoint(SnapshotChunk chunk, SnapshotChunk first) =>
        (chunk.Lsn, chunk.Count, chunk.Fingerprint, chunk.IsRepair)
            == (first.Lsn, first.Count, first.Fingerprint, first.IsRepair)
        && (chunk.Fingerprint != 0 || (chunk.Epoch, chunk.Sender) == (first.Epoch, first.Sender));

    /// <returns>False: a checkpoint is being written; the last block comes again, for another attempt.</returns>
    private bool TryComplete(SnapshotChunk last)
    {
        _sink?.Finish();
        if (_repair is not null)
            return last.Lsn <= applier.CommitLsn && replica.TryRepair(last.Lsn, last.Meta, _repair);
        if (!replica.TryInstall(_install!))
            return false;
        ReplicationInstruments.SnapshotsInstalled.Add(1);
        applier.Replace(last.Lsn);
        GiveUp();
        return true;
    }

    /// <summary>Ends the transfer, and removes what it has left unfinished.</summary>
    public void GiveUp()
    {
        Debug.Assert(applier.HoldsLogLock);
        using var install = _install;
        using var sink = _sink;
        (_first, _written, _install, _repair, _sink) = (null, 0, null, null, null);
        replica.IsBeingRepaired = false;
    }

    private SnapshotAnswer Wanted(int next) => new(AppendOutcome.Accepted, next, replica.Promise.PromisedEpoch);

    private SnapshotAnswer Unable() => new(AppendOutcome.Unable, 0, replica.Promise.PromisedEpoch);
}
