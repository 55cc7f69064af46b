using System.Diagnostics;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// A leader whose quorum needs a voter that it is still filling. It may have no lease and commit nothing for long, but
/// its successor would have to fill the same voter. So it keeps the range while the filling goes on. Safety does not
/// depend on this: it only delays elections.
/// </summary>
internal sealed partial class ReplicatedLog
{
    private long _fillingUntil = long.MinValue;

    /// <summary>
    /// Whether a voter is being filled, and a quorum consists of such voters and those that grant the lease. Lock-free.
    /// </summary>
    public bool IsFillingQuorum => _time.GetTimestamp() < Volatile.Read(ref _fillingUntil) && !_fenced;

    /// <summary>Whether any peer is being filled.</summary>
    public bool IsFillingPeer
    {
        get
        {
            lock (_gate)
                return _peers.Values.Any(peer =>
                    peer.FilledAt != 0 && _time.GetElapsedTime(peer.FilledAt) < _options.GiveUpAfter
                );
        }
    }

    /// <summary>
    /// Any answer counts while a snapshot is on its way, because a replica that installs one is busy. After a transfer
    /// has failed, only getting further counts.
    /// </summary>
    private bool ShowsFilling(Peer peer, AppendRequest request, AppendAnswer answer) =>
        peer.IsTakingSnapshot
            ? peer.FailedBlock is null
            : answer.Outcome == AppendOutcome.Accepted && !request.Records.IsEmpty && answer.DurableLsn < _start;

    /// <summary>The peer has just answered.</summary>
    public void NoteFilling(Peer peer)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        if (ReplicationFaults.BreakOffTransfers)
            return;
        peer.FilledAt = peer.HeardAt;
        if (_configuration.Contains(peer.Replica.Id))
            Volatile.Write(
                ref _fillingUntil,
                Math.Min((long)Quorum.Reached(_configuration, CountsUntil), After(_options.GiveUpAfter))
            );
    }

    /// <summary>Until when a voter counts for <see cref="IsFillingQuorum"/> without another answer.</summary>
    private ulong CountsUntil(Guid voter)
    {
        if (voter == _acceptor.Id)
            return long.MaxValue;
        if (_peers.GetValueOrDefault(voter) is not { } peer)
            return 0;
        return Math.Max(EndOf(peer.FilledAt, _options.GiveUpAfter), EndOf(peer.AckedAt, _options.LeaseDuration));

        ulong EndOf(long since, TimeSpan span) =>
            since == 0 ? 0 : (ulong)(since + (long)(span.TotalSeconds * _time.TimestampFrequency));
    }
}
