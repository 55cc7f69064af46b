using System.Diagnostics;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// Sends a sound copy of the state to a follower with a damaged run. Replicas flush at different times, so none has the
/// same block. The follower gets its appends meanwhile, and so damage costs no quorum.
/// </summary>
internal sealed partial class ReplicatedLog
{
    private void BeginRepair(Peer peer, Lsn from)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        var replica = _acceptor.Replica;
        if (_time.GetTimestamp() < peer.RepairAt || peer.IsTakingSnapshot || replica.HasDamagedRun)
            return;
        var wanted = Max(from, Lsn.Zero.Next);
        if (replica.Log.CheckpointLsn < wanted)
        {
            replica.WantedCheckpoint = wanted;
            return;
        }

        peer.RepairAt = long.MaxValue;
        _schedule(() => _ = RepairAsync(peer));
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
            lock (_gate) // It asks again with its next answer.
                peer.Detail = $"no sound copy for it: {exception.Message}";
        }
        finally
        {
            lock (_gate)
                (peer.RepairAt, peer.FailedBlock) = (After(_options.LeaseDuration), null);
        }
    }
}
