using GrainDb.Interfaces.Nodes;

namespace GrainDb.Engine.Replication;

/// <summary>
/// What followers say of memory and disk. They cannot refuse what is committed, so their leader refuses for them.
/// </summary>
internal sealed partial class ReplicatedLog
{
    private volatile MemoryLevel _quorumMemory;
    private volatile string? _fullQuorumReason;

    /// <summary>
    /// Which full disks keep a quorum from taking more records; null if none do. A record that was sent all the same
    /// would stand before the threshold that frees them.
    /// </summary>
    public string? FullQuorumReason => _fullQuorumReason;

    /// <summary>The lowest level that a quorum does not exceed, if this node is taken to have room.</summary>
    public MemoryLevel QuorumMemory => _quorumMemory;

    /// <summary>The nodes of the other voters whose memory is full.</summary>
    public string[] FullVoters
    {
        get
        {
            lock (_gate)
                return
                [
                    .. _configuration
                        .Members.Where(member => MemoryOf(member.Id) >= MemoryLevel.Full)
                        .Select(member => member.Node),
                ];
        }
    }

    public bool IsMemoryFull(Guid replica)
    {
        lock (_gate)
            return MemoryOf(replica) >= MemoryLevel.Full;
    }

    /// <summary>The level that a peer has answered; null if it did not acknowledge. Under the lock.</summary>
    private void NoteMemory(Peer peer, MemoryLevel? level)
    {
        peer.Memory = level;
        if (level >= MemoryLevel.Full || _quorumMemory >= MemoryLevel.Full)
            _quorumMemory = JudgeQuorumMemory();
    }

    /// <summary>Follows <see cref="NoteMemory"/>. Under the lock.</summary>
    private void NoteDisk(Peer peer, bool isFull)
    {
        peer.IsDiskFull = isFull;
        if (isFull || _fullQuorumReason is not null)
            _fullQuorumReason = JudgeQuorumDisks();
    }

    private string? JudgeQuorumDisks()
    {
        var full = _configuration
            .Members.Select(member => _peers.GetValueOrDefault(member.Id))
            .FirstOrDefault(peer => peer is { IsDiskFull: true });
        return full is null || Quorum.IsReached(_configuration, TakesRecords)
            ? null
            : $"too few of its replicas have room; node {full.Replica.Node}: {full.Detail}";

        bool TakesRecords(Guid id) =>
            id == _acceptor.Id || _peers.GetValueOrDefault(id) is { IsDiskFull: false, IsSilent: false, IsLost: false };
    }

    /// <summary>
    /// A voter that does not acknowledge offers no room. It counts like the fullest one that does, so that a range
    /// without a majority is not reported as full.
    /// </summary>
    private MemoryLevel JudgeQuorumMemory()
    {
        var fullest = _configuration.Members.Max(member => MemoryOf(member.Id)) ?? MemoryLevel.Ample;
        var room = Quorum.Reached(_configuration, id => (ulong)(MemoryLevel.Exhausted - (MemoryOf(id) ?? fullest)));
        return MemoryLevel.Exhausted - (int)room;
    }

    private MemoryLevel? MemoryOf(Guid replica) =>
        replica == _acceptor.Id ? MemoryLevel.Ample : _peers.GetValueOrDefault(replica)?.Memory;
}
