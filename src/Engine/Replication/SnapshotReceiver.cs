using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// Receives a snapshot for one replica: the blocks of a leader's checkpoint, in order, each with its CRC. The complete
/// snapshot replaces log and state. An interrupted transfer continues, also in a later epoch; another checkpoint starts
/// a new one. A crash before the end leaves log and state as they were.
/// <para>Every member is called in the replica's turn (<see cref="ReplicaAcceptor"/>).</para>
/// </summary>
internal sealed class SnapshotReceiver(RangeReplica replica, LogMerger log, LogApplier applier) : IDisposable
{
    // Null while no transfer is under way. It counts its blocks.
    private SnapshotInstall? _install;

    // The first chunk of that transfer, without its block.
    private SnapshotChunk? _first;

    /// <summary>Takes one block of a leader that the replica follows.</summary>
    /// <returns>The next block to send; the number of all blocks when none is missing.</returns>
    /// <exception cref="WalBrokenException">The log failed: the replica is broken.</exception>
    public SnapshotAnswer Receive(SnapshotChunk chunk)
    {
        if (!IsNeeded(chunk))
            return Wanted(chunk.Count);
        if (_first is not null && !IsOfSameCheckpoint(chunk, _first))
            GiveUp();

        // When all are written and only their place was not free, the last one comes again.
        var written = (int)(_install?.BlockCount ?? 0);
        var next = Math.Min(written, chunk.Count - 1);
        if (chunk.Index != next || Crc32C.Compute(chunk.Block.Span) != chunk.Crc)
            return Wanted(next);
        if (_install is null && !HasRoom(chunk))
            return Unable();
        try
        {
            if (_install is null)
            {
                _install = replica.Log.BeginInstall(chunk.Lsn, chunk.LsnEpoch, chunk.Timestamp, chunk.Meta);
                _first = chunk with { Block = default };
            }

            if (next == written)
                _install.WriteBlock(chunk.Block.Span);
            return next + 1 < chunk.Count || TryComplete(_install, chunk.Lsn) ? Wanted(next + 1) : Unable();
        }
        catch (DiskFullException)
        {
            GiveUp();
            return Unable();
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _install?.Dispose();

    /// <summary>
    /// Not when the log holds that very position: then records behind it may have been acknowledged, and a late
    /// snapshot must not take them away.
    /// </summary>
    private bool IsNeeded(SnapshotChunk chunk) =>
        chunk.Lsn > applier.CommitLsn && (chunk.Lsn > replica.Log.LastLsn || !log.Matches(chunk.Lsn, chunk.LsnEpoch));

    /// <summary>The last blocks of versions and of transactions may be short, so they do not count.</summary>
    private bool HasRoom(SnapshotChunk first) =>
        replica.Range == RangeId.Meta
        || replica.AskForRoomInstead(
            (first.Count - 2L) * Math.Min(first.Block.Length, replica.Options.CheckpointBlockBytes)
        );

    /// <summary>
    /// Two checkpoints of one position may divide the state into other blocks, so the position alone does not tell.
    /// Without a fingerprint only blocks of one leadership fit together.
    /// </summary>
    private static bool IsOfSameCheckpoint(SnapshotChunk chunk, SnapshotChunk first) =>
        (chunk.Lsn, chunk.Count, chunk.Fingerprint) == (first.Lsn, first.Count, first.Fingerprint)
        && (chunk.Fingerprint != 0 || (chunk.Epoch, chunk.Sender) == (first.Epoch, first.Sender));

    /// <returns>False: a checkpoint is being written; the last block comes again, for another attempt.</returns>
    private bool TryComplete(SnapshotInstall install, Lsn lsn)
    {
        if (!replica.TryInstall(install))
            return false;
        ReplicationInstruments.SnapshotsInstalled.Add(1);
        _install = null;
        applier.Replace(lsn);
        return true;
    }

    /// <summary>Gives up a transfer that is under way.</summary>
    public void GiveUp()
    {
        _install?.Dispose();
        _install = null;
    }

    private SnapshotAnswer Wanted(int next) => new(AppendOutcome.Accepted, next, replica.Promise.PromisedEpoch);

    private SnapshotAnswer Unable() => new(AppendOutcome.Unable, 0, replica.Promise.PromisedEpoch);
}
