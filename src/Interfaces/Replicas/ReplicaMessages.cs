using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Interfaces.Replicas;

/// <summary>A candidate asks a replica to promise that it will refuse lower epochs.</summary>
[GenerateSerializer, Immutable, Alias("graindb.promise-request")]
public sealed record PromiseRequest
{
    /// <summary>Id of the intended replica. Another replica on the same node refuses the request.</summary>
    [Id(0)]
    public required Guid Replica { get; init; }

    /// <summary>The epoch of the campaign.</summary>
    [Id(1)]
    public required Epoch Epoch { get; init; }

    /// <summary>The candidate.</summary>
    [Id(2)]
    public required Candidate Candidate { get; init; }

    /// <summary>The sender's clock.</summary>
    [Id(3)]
    public Timestamp Clock { get; init; }

    /// <summary>Whether this is a pre-vote: the replica answers as it would, but promises nothing.</summary>
    [Id(4)]
    public bool IsTrial { get; init; }
}

/// <summary>Whether the replica promised, else why not.</summary>
public enum PromiseOutcome : byte
{
    /// <summary>It promised, durably.</summary>
    Granted,

    /// <summary>It has already promised a higher epoch, or this epoch to another candidate.</summary>
    HigherEpoch,

    /// <summary>The lease of another leader has not expired.</summary>
    LeaseRunning,

    /// <summary>It may have granted a lease before its restart, and waits until that would have expired.</summary>
    Restarted,

    /// <summary>It may have lost records and cannot vote now.</summary>
    Recovering,

    /// <summary>The node does not have this replica, or has lost its files for good.</summary>
    UnknownReplica,

    /// <summary>It cannot write now (disk full), or the sender's clock is too far ahead.</summary>
    Unable,
}

/// <summary>Answer to <see cref="PromiseRequest"/>. A refusal changes nothing.</summary>
[GenerateSerializer, Immutable, Alias("graindb.promise-answer")]
public sealed record PromiseAnswer
{
    /// <summary>Granted, or why not.</summary>
    [Id(0)]
    public required PromiseOutcome Outcome { get; init; }

    /// <summary>Granted: epoch of the last record of its log.</summary>
    [Id(1)]
    public Epoch LastEpoch { get; init; }

    /// <summary>Granted: the last record of its log.</summary>
    [Id(2)]
    public Lsn LastLsn { get; init; }

    /// <summary>Granted: the last record that it knows to be committed.</summary>
    [Id(3)]
    public Lsn CommitLsn { get; init; }

    /// <summary>
    /// Granted: the largest timestamp at which a leader may have served reads under a lease from this replica.
    /// </summary>
    [Id(4)]
    public Timestamp MaxLeaseTimestamp { get; init; }

    /// <summary>Granted: its closed timestamp.</summary>
    [Id(5)]
    public Timestamp Closed { get; init; }

    /// <summary>The highest epoch that it has promised.</summary>
    [Id(6)]
    public Epoch PromisedEpoch { get; init; }

    /// <summary>
    /// <see cref="PromiseOutcome.LeaseRunning"/> and <see cref="PromiseOutcome.Restarted"/>: time until the lease
    /// expires.
    /// </summary>
    [Id(7)]
    public TimeSpan LeaseRemaining { get; init; }

    /// <summary>The replica's clock.</summary>
    [Id(8)]
    public Timestamp Clock { get; init; }
}

/// <summary>Records that a leader sends to a replica. Without records it is a heartbeat.</summary>
[GenerateSerializer, Immutable, Alias("graindb.append-request")]
public sealed record AppendRequest
{
    /// <summary>Id of the intended replica.</summary>
    [Id(0)]
    public required Guid Replica { get; init; }

    /// <summary>The leader's epoch.</summary>
    [Id(1)]
    public required Epoch Epoch { get; init; }

    /// <summary>The leader.</summary>
    [Id(2)]
    public required Candidate Leader { get; init; }

    /// <summary>The position just before the first record.</summary>
    [Id(3)]
    public Lsn PrevLsn { get; init; }

    /// <summary>The epoch of the record at <see cref="PrevLsn"/>.</summary>
    [Id(4)]
    public Epoch PrevEpoch { get; init; }

    /// <summary>Encoded records of the leader's log from <c>PrevLsn + 1</c> on, without gaps.</summary>
    [Id(5)]
    public ReadOnlyMemory<byte> Records { get; init; }

    /// <summary>The last record that the leader knows to be committed.</summary>
    [Id(6)]
    public Lsn CommitLsn { get; init; }

    /// <summary>
    /// The closed timestamp: once the replica has applied this append, no commit at or below it can still appear.
    /// </summary>
    [Id(7)]
    public Timestamp Closed { get; init; }

    /// <summary>The leader can serve reads up to this timestamp once a quorum has acknowledged it.</summary>
    [Id(8)]
    public Timestamp LeaseTimestamp { get; init; }

    /// <summary>The leader's clock.</summary>
    [Id(9)]
    public Timestamp Clock { get; init; }

    /// <summary>
    /// A recovering replica can vote again once it has all records up to here. Zero until the leader has confirmed its
    /// epoch.
    /// </summary>
    [Id(10)]
    public Lsn RejoinLsn { get; init; }

    /// <summary>
    /// The id of the recovery that <see cref="RejoinLsn"/> ends, from <see cref="AppendAnswer.Recovery"/>.
    /// </summary>
    [Id(11)]
    public Guid Recovery { get; init; }

    /// <summary>
    /// Whether the replica's log lacks records that it acknowledged to this leader. A member then durably gives up its
    /// vote and recovers.
    /// </summary>
    [Id(12)]
    public bool HasForgotten { get; init; }
}

/// <summary>The outcome of an append.</summary>
public enum AppendOutcome : byte
{
    /// <summary>
    /// Everything up to <see cref="AppendAnswer.DurableLsn"/> is durable and equals the leader's log.
    /// </summary>
    Accepted,

    /// <summary>
    /// The replica has promised a higher epoch, or this one was released, so the sender no longer leads.
    /// </summary>
    Refused,

    /// <summary>
    /// The log ends before <see cref="AppendRequest.PrevLsn"/>. Send from <see cref="AppendAnswer.NextLsn"/>.
    /// </summary>
    Gap,

    /// <summary>
    /// The record at <see cref="AppendRequest.PrevLsn"/> differs. Send from <see cref="AppendAnswer.NextLsn"/> or
    /// lower.
    /// </summary>
    Conflict,

    /// <summary>
    /// Accepted, but the acknowledgement does not count until the replica has all records up to
    /// <see cref="AppendRequest.RejoinLsn"/>.
    /// </summary>
    Recovering,

    /// <summary>It cannot write now (disk full), or the sender's clock is too far ahead. Try again later.</summary>
    Unable,

    /// <summary>The node does not have this replica and never will again.</summary>
    UnknownReplica,
}

/// <summary>Answer to <see cref="AppendRequest"/>.</summary>
[GenerateSerializer, Immutable, Alias("graindb.append-answer")]
public sealed record AppendAnswer
{
    /// <summary>The outcome.</summary>
    [Id(0)]
    public required AppendOutcome Outcome { get; init; }

    /// <summary>
    /// <see cref="AppendRequest.PrevLsn"/> plus this append's records. The replica has not compared later records.
    /// </summary>
    [Id(1)]
    public Lsn DurableLsn { get; init; }

    /// <summary>The record from which the leader should continue.</summary>
    [Id(2)]
    public Lsn NextLsn { get; init; }

    /// <summary>The highest epoch that it has promised.</summary>
    [Id(3)]
    public Epoch PromisedEpoch { get; init; }

    /// <summary>The last record that it has applied.</summary>
    [Id(4)]
    public Lsn AppliedLsn { get; init; }

    /// <summary>The replica's clock.</summary>
    [Id(5)]
    public Timestamp Clock { get; init; }

    /// <summary>What is wrong, for a person; null without a problem.</summary>
    [Id(6)]
    public string? Detail { get; init; }

    /// <summary>
    /// <see cref="AppendOutcome.Recovering"/>: the id of the recovery, so that a late message about an earlier one does
    /// not end it.
    /// </summary>
    [Id(7)]
    public Guid Recovery { get; init; }

    /// <summary>The memory of the replica's node; exhausted also while the replica has no room to load.</summary>
    [Id(20)]
    public MemoryLevel Memory { get; init; }

    /// <summary>
    /// Null unless the replica has a damaged run. It then wants a snapshot at or after this record, beside its appends.
    /// </summary>
    [Id(21)]
    public Lsn? RepairFrom { get; init; }

    /// <summary>Whether the replica's log lacks room for more records. <see cref="Detail"/> has the figures.</summary>
    [Id(30)]
    public bool IsDiskFull { get; init; }

    /// <summary>
    /// With <see cref="IsDiskFull"/>: the room that is left for records that cannot be committed without this replica.
    /// Zero from 0.5.0 and earlier.
    /// </summary>
    [Id(31)]
    public long ReserveBytes { get; init; }

    /// <summary>
    /// Only in the membership group, whose nodes have no other reports: the disk has no room for another segment,
    /// although the log may still take records. False from nodes before 0.7.0.
    /// </summary>
    [Id(32)]
    public bool LacksRoomToLead { get; init; }
}

/// <summary>A candidate asks for records of the best log among the replicas that promised.</summary>
/// <param name="Replica">Id of the intended replica.</param>
/// <param name="Epoch">
/// The candidate's epoch. The replica answers only while this is the highest epoch that it has promised.
/// </param>
/// <param name="Candidate">The candidate. The replica answers only the one that has its promise.</param>
/// <param name="From">First record wanted.</param>
/// <param name="MaxBytes">Size limit of the answer. It has at least one record all the same.</param>
[GenerateSerializer, Immutable, Alias("graindb.fetch-request")]
public sealed record FetchRequest(
    [property: Id(0)] Guid Replica,
    [property: Id(1)] Epoch Epoch,
    [property: Id(2)] Candidate Candidate,
    [property: Id(3)] Lsn From,
    [property: Id(4)] int MaxBytes
);

/// <summary>Answer to <see cref="FetchRequest"/>.</summary>
[GenerateSerializer, Immutable, Alias("graindb.fetch-answer")]
public sealed record FetchAnswer
{
    /// <summary>Whether the promise still holds. If not, the answer is empty.</summary>
    [Id(0)]
    public required bool IsServed { get; init; }

    /// <summary>
    /// Encoded records from <see cref="FetchRequest.From"/> on; empty at the end of the log, or if they were truncated.
    /// </summary>
    [Id(1)]
    public ReadOnlyMemory<byte> Records { get; init; }

    /// <summary>Epoch of the record just before <see cref="FetchRequest.From"/>.</summary>
    [Id(2)]
    public Epoch PrevEpoch { get; init; }

    /// <summary>
    /// Whether the log begins after <see cref="FetchRequest.From"/>. The candidate is then too far behind and must let
    /// another node lead.
    /// </summary>
    [Id(3)]
    public bool IsTruncated { get; init; }
}

/// <summary>One block of a checkpoint that is sent to a replica.</summary>
[GenerateSerializer, Immutable, Alias("graindb.snapshot-chunk")]
public sealed record SnapshotChunk
{
    /// <summary>Id of the intended replica.</summary>
    [Id(0)]
    public required Guid Replica { get; init; }

    /// <summary>The sender's epoch.</summary>
    [Id(1)]
    public required Epoch Epoch { get; init; }

    /// <summary>The sender: a leader or a candidate.</summary>
    [Id(2)]
    public required Candidate Sender { get; init; }

    /// <summary>The checkpoint's state includes all records up to and including this one.</summary>
    [Id(3)]
    public required Lsn Lsn { get; init; }

    /// <summary>Epoch of that record.</summary>
    [Id(4)]
    public required Epoch LsnEpoch { get; init; }

    /// <summary>Largest timestamp of the log up to that record.</summary>
    [Id(5)]
    public required Timestamp Timestamp { get; init; }

    /// <summary>Header data of the checkpoint, for example the configuration.</summary>
    [Id(6)]
    public ReadOnlyMemory<byte> Meta { get; init; }

    /// <summary>Number of this block, from 0.</summary>
    [Id(7)]
    public required int Index { get; init; }

    /// <summary>Number of blocks.</summary>
    [Id(8)]
    public required int Count { get; init; }

    /// <summary>CRC-32C of <see cref="Block"/>.</summary>
    [Id(9)]
    public required uint Crc { get; init; }

    /// <summary>The block.</summary>
    [Id(10)]
    public required ReadOnlyMemory<byte> Block { get; init; }

    /// <summary>
    /// A hash of all blocks, by which a transfer continues in a later epoch.
    /// </summary>
    [Id(11)]
    public ulong Fingerprint { get; init; }

    /// <summary>Whether the snapshot replaces only damaged runs, and the replica keeps its log.</summary>
    [Id(12)]
    public bool IsRepair { get; init; }
}

/// <summary>Answer to <see cref="SnapshotChunk"/>.</summary>
/// <param name="Outcome">Accepted, Refused, Unable or UnknownReplica.</param>
/// <param name="NextIndex">
/// The next block that the replica needs; the number of blocks once it has installed all durably.
/// </param>
/// <param name="PromisedEpoch">The highest epoch that it has promised.</param>
[GenerateSerializer, Immutable, Alias("graindb.snapshot-answer")]
public sealed record SnapshotAnswer(
    [property: Id(0)] AppendOutcome Outcome,
    [property: Id(1)] int NextIndex,
    [property: Id(2)] Epoch PromisedEpoch
);

/// <summary>A leader stops, so its lease ends now. The replica ignores this if it has promised another epoch.</summary>
/// <param name="Replica">Id of the intended replica.</param>
/// <param name="Epoch">The leader's epoch.</param>
/// <param name="LowWater">The largest timestamp that the leader served or wrote.</param>
[GenerateSerializer, Immutable, Alias("graindb.release")]
public sealed record ReleaseNotice(
    [property: Id(0)] Guid Replica,
    [property: Id(1)] Epoch Epoch,
    [property: Id(2)] Timestamp LowWater
)
{
    /// <summary>
    /// The node that should lead next; empty for none. A hint, so that followers find the next leader at once.
    /// </summary>
    [Id(3)]
    public string Heir { get; init; } = "";
}
