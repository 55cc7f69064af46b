using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Interfaces.Keys;

/// <summary>The replica that answered.</summary>
/// <param name="Region">Region of the node.</param>
/// <param name="Range">The range.</param>
/// <param name="Node">The node's stable name.</param>
/// <param name="Role">Leader or follower.</param>
[GenerateSerializer, Immutable, Alias("graindb.served-by")]
public sealed record ServedBy(
    [property: Id(0)] string Region,
    [property: Id(1)] RangeId Range,
    [property: Id(2)] string Node,
    [property: Id(3)] ReplicaRole Role
);

/// <summary>The result of a write: a failure, or the commit timestamp.</summary>
[GenerateSerializer, Immutable, Alias("graindb.write-result")]
public sealed record WriteResult : IFailable<WriteResult>
{
    /// <summary>Null when the write is committed and durable.</summary>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>The commit timestamp, which is the version of every key written.</summary>
    [Id(1)]
    public Timestamp Version { get; init; }

    /// <summary>
    /// Whether the key had a live version before the write. Of a request with several keys: the first key.
    /// </summary>
    [Id(2)]
    public bool Existed { get; init; }

    /// <summary>The leader that committed it; null when the store reached none.</summary>
    [Id(3)]
    public ServedBy? ServedBy { get; init; }

    /// <summary>The replies of the replicas up to the answer; empty when the leader did not collect them.</summary>
    [Id(4)]
    public IReadOnlyList<ReplicaVote> Replicas { get; init; } = [];

    /// <summary>
    /// Whether the same request took effect earlier. Everything here is then the result of that time.
    /// </summary>
    [Id(5)]
    public bool IsRepeated { get; init; }

    /// <summary>Of a repeated request: the answer that was stored with its effect; else empty.</summary>
    [Id(6)]
    public ReadOnlyMemory<byte> Answer { get; init; }

    /// <summary>
    /// Whether the attempt failed because the range cannot tell by its <see cref="RangeWrite.Id"/> what became of other
    /// attempts.
    /// </summary>
    [Id(7)]
    public bool IsIdUnusable { get; init; }

    /// <summary>Of a put with a lease: the digest that was stored with the version; else null.</summary>
    [Id(8)]
    public string? LeaseDigest { get; init; }

    /// <summary>A failed write.</summary>
    public static WriteResult Failed(Failure failure) => new() { Failure = failure };
}

/// <summary>The result of reading one key.</summary>
[GenerateSerializer, Immutable, Alias("graindb.read-result")]
public sealed record ReadResult : IFailable<ReadResult>
{
    /// <summary>Null on success, also when the key does not exist.</summary>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>Whether a live version exists at the timestamp.</summary>
    [Id(1)]
    public bool Found { get; init; }

    /// <summary>Its version.</summary>
    [Id(2)]
    public Timestamp Version { get; init; }

    /// <summary>Its media type; empty for none.</summary>
    [Id(3)]
    public string ContentType { get; init; } = "";

    /// <summary>Its bytes. The memory is immutable and may be held.</summary>
    [Id(4)]
    public ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>The snapshot that was read. Another read at it gives the same result.</summary>
    [Id(5)]
    public Timestamp ReadTimestamp { get; init; }

    /// <summary>The replica that answered; null when the store reached none.</summary>
    [Id(6)]
    public ServedBy? ServedBy { get; init; }

    /// <summary>Upper bound of the age of the state that was read; null for the present state.</summary>
    [Id(7)]
    public TimeSpan? Staleness { get; init; }

    /// <summary>
    /// To a transaction: timestamp of an uncertain version or intent above its snapshot, instead of a value; else zero.
    /// </summary>
    [Id(8)]
    public Timestamp UncertainAt { get; init; }

    /// <summary>To a transaction: the clock of the node that answered; else zero.</summary>
    [Id(9)]
    public Timestamp Clock { get; init; }

    /// <summary>
    /// When the version expires; zero for never. Null when the key was not found.
    /// </summary>
    [Id(10)]
    public Timestamp? ExpiresAt { get; init; }

    /// <summary>The digest of the lease with which it was put; null for none.</summary>
    [Id(11)]
    public string? LeaseDigest { get; init; }

    /// <summary>A failed read.</summary>
    public static ReadResult Failed(Failure failure) => new() { Failure = failure };
}

/// <summary>One row of a scan.</summary>
/// <param name="Key">The user's key at <see cref="IKeyValueStore"/>, the routing key at a range.</param>
/// <param name="Version">Its version.</param>
/// <param name="ContentType">Its media type; empty for none.</param>
/// <param name="Value">Its bytes; empty in a scan for keys only.</param>
[GenerateSerializer, Immutable, Alias("graindb.scan-item")]
public readonly record struct ScanItem(
    [property: Id(0)] ReadOnlyMemory<byte> Key,
    [property: Id(1)] Timestamp Version,
    [property: Id(2)] string ContentType,
    [property: Id(3)] ReadOnlyMemory<byte> Value
)
{
    /// <summary>When the version expires; zero for never.</summary>
    [Id(4)]
    public Timestamp ExpiresAt { get; init; }

    /// <summary>The digest of the lease with which it was put; null for none, and in a scan for keys only.</summary>
    [Id(5)]
    public string? LeaseDigest { get; init; }
}

/// <summary>One page of a scan.</summary>
[GenerateSerializer, Immutable, Alias("graindb.scan-result")]
public sealed record ScanResult : IFailable<ScanResult>
{
    /// <summary>Null on success.</summary>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>The rows in scan order.</summary>
    [Id(1)]
    public IReadOnlyList<ScanItem> Items { get; init; } = [];

    /// <summary>
    /// The *routing key* at which the next page begins; null when the scan is complete. Forward it is the inclusive
    /// start, in reverse the exclusive end.
    /// </summary>
    [Id(2)]
    public byte[]? ResumeKey { get; init; }

    /// <summary>The snapshot that was read.</summary>
    [Id(3)]
    public Timestamp ReadTimestamp { get; init; }

    /// <summary>The replica that answered; of a page over several ranges, that of the last one.</summary>
    [Id(4)]
    public ServedBy? ServedBy { get; init; }

    /// <summary>Upper bound of the age of the state that was read; null for the present state.</summary>
    [Id(5)]
    public TimeSpan? Staleness { get; init; }

    /// <summary>
    /// To a transaction: the highest uncertain timestamp above its snapshot, instead of rows; else zero.
    /// </summary>
    [Id(6)]
    public Timestamp UncertainAt { get; init; }

    /// <summary>To a transaction: the clock of the node that answered; else zero.</summary>
    [Id(7)]
    public Timestamp Clock { get; init; }

    /// <summary>Of a scan for a query: its work.</summary>
    [Id(8)]
    public QueryFigures Figures { get; init; }

    /// <summary>Of a scan for a query that sorts, groups or adds: what stands for its matches.</summary>
    [Id(9)]
    public DigestRow[]? Digest { get; init; }

    /// <summary>Of a scan with <see cref="ScanQuery.CountOnly"/>: the rows that it has left out.</summary>
    [Id(10)]
    public int Counted { get; init; }

    /// <summary>A failed scan.</summary>
    public static ScanResult Failed(Failure failure) => new() { Failure = failure };
}

/// <summary>One retained version.</summary>
/// <param name="Version">Its commit timestamp.</param>
/// <param name="Deleted">Whether it is a tombstone.</param>
/// <param name="ExpiresAt">When it expires; zero for never.</param>
/// <param name="ContentType">Its media type; empty for none.</param>
/// <param name="Value">Its bytes; empty for a tombstone.</param>
[GenerateSerializer, Immutable, Alias("graindb.history-item")]
public readonly record struct HistoryItem(
    [property: Id(0)] Timestamp Version,
    [property: Id(1)] bool Deleted,
    [property: Id(2)] Timestamp ExpiresAt,
    [property: Id(3)] string ContentType,
    [property: Id(4)] ReadOnlyMemory<byte> Value
)
{
    /// <summary>The id of the API key that wrote it; zero if that was not recorded.</summary>
    [Id(5)]
    public ulong Writer { get; init; }

    /// <summary>The digest of the lease with which it was put; null for none.</summary>
    [Id(6)]
    public string? LeaseDigest { get; init; }
}

/// <summary>Retained versions of one key, newest first.</summary>
[GenerateSerializer, Immutable, Alias("graindb.history-result")]
public sealed record HistoryResult : IFailable<HistoryResult>
{
    /// <summary>Null on success.</summary>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>Newest first; at most <see cref="KeyLimits.MaxHistoryVersions"/>.</summary>
    [Id(1)]
    public IReadOnlyList<HistoryItem> Versions { get; init; } = [];

    /// <summary>No snapshot below it is readable.</summary>
    [Id(2)]
    public Timestamp GcThreshold { get; init; }

    /// <summary>The replica that answered.</summary>
    [Id(3)]
    public ServedBy? ServedBy { get; init; }

    /// <summary>Whether there are older versions.</summary>
    [Id(4)]
    public bool HasMore { get; init; }

    /// <summary>A failed request.</summary>
    public static HistoryResult Failed(Failure failure) => new() { Failure = failure };
}
