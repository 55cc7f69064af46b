using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replication;

/// <summary>
/// What a leader knows of another replica. At most one append, with those that follow it in a pipeline, and one
/// snapshot block are under way to it. The owner synchronizes.
/// </summary>
internal sealed class Peer(ReplicaDescriptor replica, Lsn next, long now)
{
    public ReplicaDescriptor Replica { get; } = replica;

    /// <summary>The next record to send.</summary>
    public Lsn Next { get; set; } = next;

    /// <summary>
    /// The first record that was logged after it became a peer. A newcomer copies what lies before at a bounded rate.
    /// </summary>
    public Lsn FirstNew { get; } = next;

    /// <summary>How far that copy is ahead of its rate. Only the request that is under way uses it.</summary>
    public TimeSpan CopyAhead { get; set; }

    /// <summary>
    /// Up to here its durable log equals this leader's. Falls only if the replica turns out to have lost acknowledged
    /// records.
    /// </summary>
    public Lsn Match { get; set; }

    public FollowerLag Lag { get; } = new(next, now);

    /// <summary>What it had applied when it last answered.</summary>
    public Lsn Applied { get; set; }

    /// <summary>Whether an append is under way.</summary>
    public bool InFlight { get; set; }

    /// <summary>The last record that was sent, while further appends may follow without an answer; else null.</summary>
    public Lsn? PipelineEnd { get; set; }

    /// <summary>How many such appends are under way.</summary>
    public int Pipelined { get; set; }

    public int PipelinedBytes { get; set; }

    /// <summary>What it has, or gets from its pipeline. Under steady writes a far peer never has everything.</summary>
    public Lsn Reach => Pipelined > 0 && PipelineEnd is { } end ? end : Match;

    /// <summary>Pipelined appends up to this number were given up, so their answers do not count.</summary>
    public long GivenUpTo { get; set; }

    /// <summary>The shortest time until an acknowledgement. Load makes answers slow, but hardly all of them.</summary>
    public TimeSpan RoundTrip { get; set; } = TimeSpan.MaxValue;

    /// <summary>Before this time no repair of its runs begins; the end of time while one is under way.</summary>
    public long RepairAt { get; set; } = long.MinValue;

    /// <summary>When the last request left, and its number in the order of sending.</summary>
    public long SentAt { get; set; }

    public long SentNumber { get; set; }

    /// <summary>Of the newest acknowledged request: when it left, its number, and the lease timestamp in it.</summary>
    public long AckedAt { get; set; }

    public long AckedNumber { get; set; }

    public Timestamp AckedLease { get; set; }

    /// <summary>When it last answered; zero for never.</summary>
    public long HeardAt { get; set; }

    /// <summary>It did not answer: it is asked for its position before the log is read for it.</summary>
    public bool IsSilent { get; set; }

    /// <summary>No request before this moment.</summary>
    public long RetryAt { get; set; }

    /// <summary>It said that it is lost for good.</summary>
    public bool IsLost => LostAfter is not null;

    /// <summary>Number of the last request sent when the leader learned of that; null while it is not lost.</summary>
    public long? LostAfter { get; set; }

    /// <summary>Its log ended before <see cref="Match"/>, and it has not said yet that it recovers.</summary>
    public bool HasForgotten { get; set; }

    /// <summary>The recovery that it is in; empty when it votes.</summary>
    public Guid Recovery { get; set; }

    /// <summary>
    /// Number of the last request sent when the leader learned of the recovery: only a confirmation by later ones
    /// counts.
    /// </summary>
    public long RecoveryAskedAt { get; set; }

    /// <summary>
    /// It votes again when it has everything up to here; zero until the leader has confirmed its epoch.
    /// </summary>
    public Lsn RejoinLsn { get; set; }

    /// <summary>Whether a snapshot is being sent to it. Beside the blocks it gets only heartbeats.</summary>
    public bool IsTakingSnapshot { get; set; }

    /// <summary>
    /// The block at which a transfer failed, until a later one gets further; else null. A disk that is too small takes
    /// the first blocks again and again.
    /// </summary>
    public int? FailedBlock { get; set; }

    /// <summary>
    /// When an answer last showed that it is being filled with a snapshot, or the log of earlier leaders; zero if none.
    /// </summary>
    public long FilledAt { get; set; }

    /// <summary>Blocks of snapshots that it took.</summary>
    public long SnapshotBlocks { get; set; }

    /// <summary>Bytes of records and snapshots that it took.</summary>
    public long SentBytes { get; set; }

    /// <summary>What it answered last; null when it gave no answer.</summary>
    public AppendOutcome? LastOutcome { get; set; }

    /// <summary>The memory of its node; null unless it acknowledged the last append.</summary>
    public MemoryLevel? Memory { get; set; }

    /// <summary>The problem that it reported.</summary>
    public string? Detail { get; set; }

    /// <summary>Whether its last answer said that its log lacks room.</summary>
    public bool IsDiskFull { get; set; }

    /// <inheritdoc cref="AppendAnswer.ReserveBytes"/>
    public long ReserveBytes { get; set; }

    /// <summary>Whether it has refused records for that reason.</summary>
    public bool LacksRoomForRecords => IsDiskFull && LastOutcome == AppendOutcome.Unable;

    /// <summary>Whether its last answer was such a refusal, so that the next append is a heartbeat.</summary>
    public bool HasJustRefused { get; set; }
}
