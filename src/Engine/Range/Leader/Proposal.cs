using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// A commit that waits for the log, or an answer that depends on such commits. Completed on the flushing thread, never
/// with a lock.
/// </summary>
internal sealed class Proposal(Lsn lsn, Timestamp timestamp, KeyWrite[]? writes, WriteResult result)
    : TaskCompletionSource<WriteResult>
{
    /// <summary>The log position that must be committed.</summary>
    public Lsn Lsn { get; } = lsn;

    /// <summary>The commit timestamp. For a waiting answer it is the newest earlier timestamp.</summary>
    public Timestamp Timestamp { get; } = timestamp;

    /// <summary>The writes to apply; null for waiting answers and for records without plain writes.</summary>
    public KeyWrite[]? Writes { get; } = writes;

    /// <summary>The threshold of a <see cref="RangeRecordType.GcThreshold"/> record; otherwise null.</summary>
    public ThresholdRecord? GcThreshold { get; init; }

    /// <summary>A transaction record, which is applied from its payload; otherwise null.</summary>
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
