using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// A commit that waits for the log, or an answer that depends on such commits. Completed on the flushing thread, never
/// with a lock.
/// </summary>
internal sealed class Proposal(Lsn lsn, Timestamp timestamp, CommitWrites? writes, WriteResult result)
    : TaskCompletionSource<WriteResult>
{
    /// <summary>The log position that must be committed.</summary>
    public Lsn Lsn { get; } = lsn;

    /// <summary>The commit timestamp. For a waiting answer it is the newest earlier timestamp.</summary>
    public Timestamp Timestamp { get; } = timestamp;

    /// <summary>The writes in the overlay; null for waiting answers and for records without plain writes.</summary>
    public CommitWrites? Writes { get; } = writes;

    /// <summary>The type of its record (<see cref="RangeRecordType"/>).</summary>
    public byte Type { get; init; }

    /// <summary>The payload of its record, which the leader applies as its followers do.</summary>
    public ReadOnlyMemory<byte> Payload { get; init; }

    /// <summary>A transaction record; otherwise null.</summary>
    public TransactionalRecord? Transactional { get; init; }

    /// <summary>The head of a <see cref="RangeRecordType.WriteWithId"/> record; otherwise it has no id.</summary>
    public LoggedWrite Logged { get; init; }

    public bool HasRecord { get; init; }

    /// <summary>The bytes of its record that count at the memory guard until it is applied.</summary>
    public int CountedBytes { get; init; }

    /// <summary>
    /// Whether the proposal repeats the request of the record at its position. If that record's outcome is unknown, so
    /// is this one's.
    /// </summary>
    public bool SharesRecord { get; init; }

    /// <summary>The answer once the position is committed. Replaced by a failure if it will not be.</summary>
    public WriteResult Result { get; set; } = result;

    /// <summary>The answer if the position is committed after all.</summary>
    public WriteResult IfCommitted { get; } = result;

    public void Complete() => TrySetResult(Result);
}
