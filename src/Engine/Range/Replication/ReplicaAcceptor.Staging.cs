using GrainDb.Engine.Wal;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>The two halves of an append in a turn of the node. The replica stays locked between them.</summary>
internal sealed partial class ReplicaAcceptor
{
    /// <summary>
    /// Stages an append that only continues the log, for the leader that the replica follows already.
    /// </summary>
    /// <returns>False if it must go to <see cref="Append(AppendRequest)"/>.</returns>
    internal bool TryStage(AppendRequest request, JournalFrame frame)
    {
        if (!_logLock.TryEnter())
            return false;
        var isStaged = false;
        try
        {
            isStaged =
                IsUsual(request)
                && Replica.Clock.TryReceive(request.Clock)
                && Replica.Log.TryStage(request.Records, frame);
            return isStaged;
        }
        finally
        {
            if (!isStaged)
                _logLock.Exit();
        }
    }

    /// <returns>Null if the staged records are not in the log.</returns>
    internal AppendAnswer? Settle(AppendRequest request, JournalFrame frame)
    {
        try
        {
            if (!Replica.Log.Settle(frame))
                return null;
            var last = Replica.Log.LastLsn;
            Applier.Keep(request.PrevLsn.Next, last, request.Records);
            GrantLease(request);
            return Acknowledge(request, last);
        }
        finally
        {
            _logLock.Exit();
        }
    }

    /// <summary>Stages a batch of the leader on this node, which must have no configuration.</summary>
    /// <returns>False if it must go to <see cref="TryAppendOwn"/>.</returns>
    internal bool TryStageOwn(WalBatch batch, Epoch epoch, Candidate candidate, JournalFrame frame)
    {
        if (!_logLock.TryEnter())
            return false;
        if (!_disposed && StandsBy(epoch, candidate) && Replica.Log.TryStage(batch.Bytes, frame))
            return true;
        _logLock.Exit();
        return false;
    }

    /// <returns>Whether the staged batch is in the log.</returns>
    internal bool SettleOwn(JournalFrame frame)
    {
        var isDurable = Replica.Log.Settle(frame);
        _logLock.Exit();
        return isDurable;
    }

    private bool IsUsual(AppendRequest request) =>
        !_disposed
        && request.Replica == Id
        && StandsBy(request.Epoch, request.Leader)
        && request.Epoch != _leases.ReleasedEpoch
        && _contender is null
        && !request.HasForgotten
        && !IsRecovering
        && Replica is { BrokenReason: null, IsBeingRepaired: false }
        && request.PrevEpoch == request.Epoch
        && Replica.Log.LastEpoch == request.Epoch
        && LogWindow.ProblemOf(request.Records, request.PrevLsn, request.Epoch) is null
        && !LogWindow.HasConfiguration(request.Records);
}
