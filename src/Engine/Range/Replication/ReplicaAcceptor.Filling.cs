using System.Diagnostics;
using GrainDb.Engine.Records;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// Filling the replica of a range that was split off, from the replica of the old range on the same node. All its
/// replicas begin with the same state, at the position, epoch and timestamp of the split. Before that, none of them
/// votes. So whoever is elected has everything from before the split.
/// </summary>
internal sealed partial class ReplicaAcceptor
{
    private bool _filling;

    /// <summary>Whether the replica still waits for its first state.</summary>
    public bool IsUnfilled => Replica.Promise.ReplicaState == ReplicaFiles.UnfilledState;

    /// <summary>Whether a snapshot from the leader would only repeat what this node has.</summary>
    private bool IsBeingFilled
    {
        get
        {
            Debug.Assert(HoldsLogLock);
            return _filling || (IsUnfilled && _time.GetElapsedTime(_opened) < _options.FillTimeout);
        }
    }

    /// <summary>
    /// Fills the replica, which then votes. Durable when it returns; a crash before that leaves it empty. Blocks, but
    /// other work continues.
    /// </summary>
    /// <param name="old">The replica of the old range.</param>
    /// <param name="split">Its unfinished split.</param>
    /// <param name="cancellationToken">Ends it.</param>
    /// <returns>
    /// False if that is impossible now. The caller must try again, with the split that is unfinished then; if there is
    /// none, a leader fills the replica.
    /// </returns>
    /// <exception cref="DiskFullException">The disk is full.</exception>
    /// <exception cref="WalBrokenException">The replica is broken.</exception>
    public bool TryFill(RangeReplica old, RangeSplit split, CancellationToken cancellationToken)
    {
        return TryFill(
            split.Lsn,
            split.Epoch,
            split.Timestamp,
            split.Head.Voters,
            old.NeedsRunsForCopy(),
            (into, sink) => old.TryCopy(split, into, sink, cancellationToken)
        );
    }

    /// <summary>
    /// Fills the replica with any first state. Its log continues after a position, and above a timestamp.
    /// </summary>
    internal bool TryFill(
        Lsn lsn,
        Epoch epoch,
        Timestamp timestamp,
        RangeConfiguration voters,
        bool asRuns,
        Func<BlockWriter, RunSink?, bool> tryCopy
    )
    {
        SnapshotInstall install;
        lock (_logLock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            if (!IsUnfilled)
                return true;
            if (_filling)
                return false;
            if (Replica.Log.LastLsn >= lsn)
            {
                Replica.Rejoin(); // a crash came just before this, or a leader has sent all of it
                return true;
            }

            // No record may be above the promise. Nobody leads the new range in this epoch.
            _snapshots.GiveUp();
            if (Replica.Promise.PromisedEpoch < epoch)
                Replica.WritePromise(Replica.Promise with { PromisedEpoch = epoch });
            install = Replica.Log.BeginInstall(lsn, epoch, timestamp, ConfigurationCodec.Encode(voters), asRuns);
            _filling = true;
        }

        try
        {
            using var sink = asRuns ? new RunSink(Replica.RunFiles!, install.WriteBlock) : null;
            if (!tryCopy(sink is null ? install.WriteBlock : sink.Write, sink))
                return false;
            sink?.Finish();
            lock (_logLock)
            {
                ObjectDisposedException.ThrowIf(_disposed, this);
                if (!Replica.TryInstall(install))
                    return false;
                Applier.Replace(lsn);
                Replica.Rejoin();
                return true;
            }
        }
        finally
        {
            lock (_logLock)
            {
                _filling = false;
                if (_disposed)
                    install.Close(); // the files belong to whoever opened them since
                else
                    install.Dispose();
            }
        }
    }
}
