using System.Diagnostics;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// Readers: peers that get records and snapshots, and are in no configuration. Every quorum is counted over a
/// configuration, so no answer of a reader commits a record, renews the lease or confirms the epoch. A reader that is
/// named as a new voter is a newcomer that has caught up already.
/// </summary>
internal sealed partial class ReplicatedLog
{
    private ReplicaDescriptor[] _readers = [];

    /// <summary>Replaces the readers. One that is also a voter stays a voter.</summary>
    public void SetReaders(ReplicaDescriptor[] readers)
    {
        lock (_gate)
        {
            if (_readers.AsSpan().SequenceEqual(readers))
                return;
            _readers = readers;
            SetPeers();
        }
    }

    /// <summary>What is known of a reader.</summary>
    public ReaderState StateOf(Guid reader)
    {
        lock (_gate)
        {
            return _peers.GetValueOrDefault(reader) switch
            {
                { IsLost: true } => ReaderState.Lost,
                { LastOutcome: AppendOutcome.Accepted } peer when peer.Match.Next >= peer.FirstNew =>
                    ReaderState.Following,
                _ => ReaderState.Behind,
            };
        }
    }

    /// <summary>The number of regions in which a voter or a reader has everything up to an LSN.</summary>
    public int CountRegions(Lsn lsn, Func<string, string?> regionOf)
    {
        Debug.Assert(_gate.IsHeldByCurrentThread);
        return _configuration
            .Members.Concat(_readers)
            .Where(replica => MatchOf(replica.Id) >= lsn.Value)
            .Select(replica => regionOf(replica.Node))
            .OfType<string>()
            .Distinct(StringComparer.Ordinal)
            .Count();
    }

    /// <summary>What every voter and every reader has.</summary>
    public List<ReplicaVote> VotesWithReaders(Lsn lsn)
    {
        lock (_gate)
            return [.. _configuration.Members.Union(_readers).Select(replica => VoteOf(replica, lsn))];
    }

    private bool IsReader(Guid replica) => Array.Exists(_readers, reader => reader.Id == replica);

    private bool IsOnlyReader(Peer peer) =>
        _readers.Length > 0 && !_configuration.Contains(peer.Replica.Id) && !_learners.Contains(peer.Replica.Id);

    /// <summary>For a deliberate error: any reader stands in for a voter that lags.</summary>
    private ulong MatchWithReaders(Guid voter) =>
        _readers.Select(reader => MatchOf(reader.Id)).Append(MatchOf(voter)).Max();
}
