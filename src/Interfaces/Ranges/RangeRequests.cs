using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Ranges;

/// <summary>Writes of one range that commit together at one timestamp, or not at all.</summary>
/// <param name="Writes">
/// Distinct routing keys; every condition must hold. Empty to store only <see cref="Idempotency"/>, which leaders
/// before 0.4.0 refuse.
/// </param>
/// <param name="Generation">Generation of the range descriptor that the caller used.</param>
[GenerateSerializer, Immutable, Alias("graindb.range-write")]
public sealed record RangeWrite([property: Id(0)] KeyWrite[] Writes, [property: Id(1)] long Generation)
{
    /// <summary>How many replicas must store it durably.</summary>
    [Id(2)]
    public WriteLevel Level { get; init; }

    /// <summary>
    /// Levels above <see cref="WriteLevel.Quorum"/>: how long after its arrival the request waits for replicas beyond
    /// the quorum.
    /// </summary>
    [Id(3)]
    public TimeSpan Patience { get; init; }

    /// <summary>Stored with the effect; null for none.</summary>
    [Id(4)]
    public IdempotencyStamp? Idempotency { get; init; }

    /// <summary>
    /// Logged with the write, so that it can be repeated; none until all nodes can read such a record.
    /// </summary>
    [Id(5)]
    public WriteId Id { get; init; }

    /// <summary>Whether an earlier attempt with this <see cref="Id"/> may have taken effect, or still can.</summary>
    [Id(6)]
    public bool IsRepetition { get; init; }

    /// <summary>With <see cref="WriteLevel.Regions"/>: how many regions must store it.</summary>
    [Id(7)]
    public int Regions { get; init; }

    /// <summary>
    /// Whether this write of the catalog gives space back, or finishes a step that has no way back. It may then use
    /// the reserve of a full disk.
    /// </summary>
    [Id(8)]
    public bool MayUseReserve { get; init; }

    /// <inheritdoc cref="WriteOptions.NotAfter"/>
    [Id(9)]
    public Timestamp NotAfter { get; init; }
}

/// <summary>A read of one routing key.</summary>
/// <param name="Key">The routing key.</param>
/// <param name="AsOf">Snapshot; zero for now, linearizable.</param>
/// <param name="Generation">Generation of the range descriptor that the caller used.</param>
[GenerateSerializer, Immutable, Alias("graindb.range-read")]
public sealed record RangeRead(
    [property: Id(0)] ReadOnlyMemory<byte> Key,
    [property: Id(1)] Timestamp AsOf,
    [property: Id(2)] long Generation
)
{
    /// <summary>What it must see. Only followers check this.</summary>
    [Id(3)]
    public ReadConsistency Consistency { get; init; }

    /// <summary>The transaction that reads; null outside a transaction.</summary>
    [Id(4)]
    public TransactionReader? Reader { get; init; }

    /// <summary>Whether the answer may leave the value out.</summary>
    [Id(5)]
    public bool OmitsValue { get; init; }
}

/// <summary>A scan of one range.</summary>
/// <param name="Start">Inclusive routing key.</param>
/// <param name="End">Exclusive routing key; null for the end of the range.</param>
/// <param name="AsOf">Snapshot; zero for the newest state, which has no common snapshot with other ranges.</param>
/// <param name="Limit">Most rows.</param>
/// <param name="Reverse">Descending order.</param>
/// <param name="KeysOnly">Leave the values out.</param>
/// <param name="MaxBytes">Bytes of keys and values after which the page ends.</param>
/// <param name="Filter">Under hash partitioning: only user keys within these bounds; null for all.</param>
/// <param name="Generation">Generation of the range descriptor that the caller used.</param>
[GenerateSerializer, Immutable, Alias("graindb.range-scan")]
public sealed record RangeScan(
    [property: Id(0)] byte[] Start,
    [property: Id(1)] byte[]? End,
    [property: Id(2)] Timestamp AsOf,
    [property: Id(3)] int Limit,
    [property: Id(4)] bool Reverse,
    [property: Id(5)] bool KeysOnly,
    [property: Id(6)] int MaxBytes,
    [property: Id(7)] KeyInterval? Filter,
    [property: Id(8)] long Generation
)
{
    /// <summary>What it must see. Only followers check this.</summary>
    [Id(9)]
    public ReadConsistency Consistency { get; init; }

    /// <summary>The transaction that reads; null outside a transaction.</summary>
    [Id(10)]
    public TransactionReader? Reader { get; init; }

    /// <summary>
    /// Whether a replica whose state ends before <see cref="AsOf"/> may read its newest snapshot instead, if that meets
    /// <see cref="Consistency"/>.
    /// </summary>
    [Id(11)]
    public bool MayReadEarlier { get; init; }

    /// <summary>
    /// Whether to return only the keys that were put with a lease, without their values. All keys and values count for
    /// <see cref="MaxBytes"/>, so a page can be empty. It excludes <see cref="KeysOnly"/>.
    /// </summary>
    [Id(12)]
    public bool LeasedOnly { get; init; }

    /// <summary>Of a query: only rows with these values; null for all. Nodes before 0.4.0 ignore it.</summary>
    [Id(13)]
    public ValueFilter? Values { get; init; }

    /// <summary>
    /// Only these routing keys of the interval, in this order; null for all. <see cref="ScanResult.Figures"/> tells how
    /// many of them the page has looked up. Nodes before 0.4.0 ignore it.
    /// </summary>
    [Id(14)]
    public byte[][]? Keys { get; init; }

    /// <summary>
    /// After this time a long page ends with the rows that it has; null for no limit. A page always passes some keys
    /// first, so a scan that follows its cursor ends. Nodes before 0.7.0 ignore it.
    /// </summary>
    [Id(15)]
    public TimeSpan? Patience { get; init; }

    /// <summary>See <see cref="ScanQuery.CountOnly"/>. Nodes before 0.7.0 ignore it, and return the rows.</summary>
    [Id(16)]
    public bool CountOnly { get; init; }
}

/// <summary>An interval of the user's keys.</summary>
/// <param name="Start">Inclusive; empty for none.</param>
/// <param name="End">Exclusive; null for none.</param>
[GenerateSerializer, Immutable, Alias("graindb.key-interval")]
public sealed record KeyInterval(
    [property: Id(0)] ReadOnlyMemory<byte> Start,
    [property: Id(1)] ReadOnlyMemory<byte>? End
)
{
    /// <summary>Whether a key lies in it.</summary>
    public bool Contains(ReadOnlySpan<byte> key) =>
        key.SequenceCompareTo(Start.Span) >= 0 && (End is not { } end || key.SequenceCompareTo(end.Span) < 0);
}

/// <summary>A request for retained versions of one routing key, newest first.</summary>
/// <param name="Key">The routing key.</param>
/// <param name="Generation">Generation of the range descriptor that the caller used.</param>
[GenerateSerializer, Immutable, Alias("graindb.range-history")]
public sealed record RangeHistory([property: Id(0)] ReadOnlyMemory<byte> Key, [property: Id(1)] long Generation)
{
    /// <summary>Only versions older than this; zero for all.</summary>
    [Id(2)]
    public Timestamp Before { get; init; }

    /// <summary>Most versions; zero for <see cref="KeyLimits.MaxHistoryVersions"/>.</summary>
    [Id(3)]
    public int Limit { get; init; }
}
