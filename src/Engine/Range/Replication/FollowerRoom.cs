using System.Diagnostics;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// What followers say of memory and disk. They cannot refuse what is committed, so their leader refuses for them.
/// </summary>
/// <param name="own">The leader's replica.</param>
/// <param name="peers">The log's peers, by their ids.</param>
/// <param name="voters">Returns the configuration in force.</param>
/// <param name="gate">The log's lock, which guards both.</param>
internal sealed class FollowerRoom(
    Guid own,
    IReadOnlyDictionary<Guid, Peer> peers,
    Func<RangeConfiguration> voters,
    Lock gate
)
{
    /// <summary>A segment has a header, and consists of whole pages.</summary>
    private const int SegmentOverhead = 8 << 10;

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
            lock (gate)
                return
                [
                    .. voters()
                        .Members.Where(member => MemoryOf(member.Id) >= MemoryLevel.Full)
                        .Select(member => member.Node),
                ];
        }
    }

    public bool IsMemoryFull(Guid replica)
    {
        lock (gate)
            return MemoryOf(replica) >= MemoryLevel.Full;
    }

    /// <summary>Whether a quorum can take a record of this size, if full disks use their reserves.</summary>
    public bool HasReserveFor(int bytes)
    {
        lock (gate)
            return Quorum.IsReached(voters(), id =>
                TakesRecords(id) || peers.GetValueOrDefault(id)?.ReserveBytes >= bytes + SegmentOverhead
            );
    }

    /// <summary>Takes a peer's answer to an append; null if none came.</summary>
    public void Note(Peer peer, AppendAnswer? answer)
    {
        Debug.Assert(gate.IsHeldByCurrentThread);
        peer.Memory = answer is { Outcome: AppendOutcome.Accepted } ? answer.Memory : null;
        peer.IsDiskFull = answer is { IsDiskFull: true };
        peer.ReserveBytes = answer?.ReserveBytes ?? 0;
        if (peer.Memory >= MemoryLevel.Full || _quorumMemory >= MemoryLevel.Full)
            _quorumMemory = JudgeQuorumMemory();
        if (peer.IsDiskFull || _fullQuorumReason is not null)
            _fullQuorumReason = JudgeQuorumDisks();
    }

    private string? JudgeQuorumDisks()
    {
        var full = voters()
            .Members.Select(member => peers.GetValueOrDefault(member.Id))
            .FirstOrDefault(peer => peer is { IsDiskFull: true });
        return full is null || Quorum.IsReached(voters(), TakesRecords)
            ? null
            : $"too few of its replicas have free space; node {full.Replica.Node}: {full.Detail}";
    }

    private bool TakesRecords(Guid id) =>
        id == own || peers.GetValueOrDefault(id) is { IsDiskFull: false, IsSilent: false, IsLost: false };

    /// <summary>
    /// A voter that does not acknowledge offers no room. It counts like the fullest one that does, so that a range
    /// without a majority is not reported as full.
    /// </summary>
    private MemoryLevel JudgeQuorumMemory()
    {
        var fullest = voters().Members.Max(member => MemoryOf(member.Id)) ?? MemoryLevel.Ample;
        var room = Quorum.Reached(voters(), id => (ulong)(MemoryLevel.Exhausted - (MemoryOf(id) ?? fullest)));
        return MemoryLevel.Exhausted - (int)room;
    }

    private MemoryLevel? MemoryOf(Guid replica) =>
        replica == own ? MemoryLevel.Ample : peers.GetValueOrDefault(replica)?.Memory;
}
