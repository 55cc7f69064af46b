using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Interfaces.Changes;

/// <summary>
/// Asks a range's leader for the versions that were committed after a timestamp in an interval of routing keys.
/// </summary>
[GenerateSerializer, Immutable, Alias("graindb.range-changes")]
public sealed record RangeChanges
{
    /// <summary>Exclusive lower bound of the versions.</summary>
    [Id(0)]
    public required Timestamp After { get; init; }

    /// <summary>Generation of the range descriptor that the caller used.</summary>
    [Id(1)]
    public required long Generation { get; init; }

    /// <summary>Inclusive routing key; empty for the start of the range.</summary>
    [Id(2)]
    public byte[] Start { get; init; } = [];

    /// <summary>Exclusive routing key; null for the end of the range.</summary>
    [Id(3)]
    public byte[]? End { get; init; }

    /// <summary>Under hash partitioning: only user keys within these bounds; null for all.</summary>
    [Id(4)]
    public KeyInterval? Filter { get; init; }

    /// <summary>Most changes of the answer; at least 1. Only a single commit with more changes exceeds it.</summary>
    [Id(5)]
    public int MaxChanges { get; init; } = ChangeLimits.MaxChangesPerAnswer;

    /// <summary>
    /// Most bytes of keys and values in the answer; at least 1. Only a single commit with more bytes exceeds it.
    /// </summary>
    [Id(6)]
    public int MaxBytes { get; init; } = ChangeLimits.MaxBytesPerAnswer;

    /// <summary>
    /// How long the leader waits for a change, or for <see cref="AtLeast"/>, before it answers; at most
    /// <see cref="ChangeLimits.MaxRangeWait"/>.
    /// </summary>
    [Id(7)]
    public TimeSpan Wait { get; init; }

    /// <summary>
    /// The leader answers without a change once no commit at or below this can still appear. It moves its clock to this
    /// timestamp.
    /// </summary>
    [Id(8)]
    public Timestamp AtLeast { get; init; } = Timestamp.Max;

    /// <summary>
    /// Id of the connected feed that asks; empty for none. While it keeps asking, the range keeps, within a bound, all
    /// versions above <see cref="Hold"/>.
    /// </summary>
    [Id(9)]
    public Guid Feed { get; init; }

    /// <summary>The position of the feed's reader, from which it can reconnect.</summary>
    [Id(10)]
    public Timestamp Hold { get; init; }

    /// <summary>Whether expiries count as changes.</summary>
    [Id(11)]
    public bool WithExpiries { get; init; }

    /// <summary>
    /// The routing key up to which the reader has the expiries at the timestamp that follows <see cref="After"/>; empty
    /// for none.
    /// </summary>
    [Id(12)]
    public ReadOnlyMemory<byte> ExpiredKey { get; init; }

    /// <summary>
    /// Whether an indexer asks. Queries wait for it, so it passes other long work. Nodes before 0.7.0 ignore it.
    /// </summary>
    [Id(13)]
    public bool IsOfIndexer { get; init; }

    /// <summary>
    /// Asks for <see cref="RangeChangesResult.Difference"/>; null for the changes. The leader then waits only for
    /// <see cref="AtLeast"/>. Up to <see cref="MaxChanges"/> recent changes are looked up, and a walk finds more.
    /// </summary>
    [Id(14)]
    public WantedDifference? Difference { get; init; }

    /// <summary>
    /// Whether the caller can use only a few changes. If a large deletion is among them, the leader spares itself the
    /// walk, and answers without changes and without progress. It also reads no run for
    /// <see cref="RangeChange.Previous"/>, which can therefore be missing. Nodes of 0.7.0 ignore it.
    /// </summary>
    [Id(15)]
    public bool WantsFew { get; init; }

    /// <summary>
    /// Further ranges that the called node probably leads, and that get the same request; null for none. Nodes of 0.7.0
    /// ignore it.
    /// </summary>
    [Id(16)]
    public AskedRange[]? Others { get; init; }
}

/// <summary>A range, and the generation of its descriptor that the caller used.</summary>
[GenerateSerializer, Immutable, Alias("graindb.asked-range")]
public readonly record struct AskedRange([property: Id(0)] RangeId Range, [property: Id(1)] long Generation);

/// <summary>One committed version, or the expiry of one.</summary>
/// <param name="Key">The routing key.</param>
/// <param name="Version">Its commit timestamp.</param>
/// <param name="Deleted">Whether it is a tombstone.</param>
/// <param name="Previous">The live version that it replaced; zero when the key did not exist.</param>
/// <param name="ExpiresAt">When it expires; zero for never.</param>
/// <param name="ContentType">Its media type; empty for none.</param>
/// <param name="Value">Its bytes; empty for a tombstone. The memory is immutable and may be held.</param>
/// <param name="Transaction">The transaction that wrote it; none for a write outside a transaction.</param>
[GenerateSerializer, Immutable, Alias("graindb.range-change")]
public readonly record struct RangeChange(
    [property: Id(0)] ReadOnlyMemory<byte> Key,
    [property: Id(1)] Timestamp Version,
    [property: Id(2)] bool Deleted,
    [property: Id(3)] Timestamp Previous,
    [property: Id(4)] Timestamp ExpiresAt,
    [property: Id(5)] string ContentType,
    [property: Id(6)] ReadOnlyMemory<byte> Value,
    [property: Id(7)] Transactions.TransactionId Transaction
)
{
    /// <summary>
    /// Whether the version <see cref="Previous"/> expired. Such a change is a deletion whose version is the expiry.
    /// </summary>
    [Id(8)]
    public bool IsExpiry { get; init; }

    /// <summary>The digest of the lease with which it was put; null for none.</summary>
    [Id(9)]
    public string? LeaseDigest { get; init; }

    /// <summary>Bytes of key and value.</summary>
    public int Bytes => Key.Length + Value.Length;
}

/// <summary>Answer to <see cref="RangeChanges"/>.</summary>
[GenerateSerializer, Immutable, Alias("graindb.range-changes-result")]
public sealed record RangeChangesResult : IFailable<RangeChangesResult>
{
    /// <summary>Null on success.</summary>
    [Id(0)]
    public Failure? Failure { get; init; }

    /// <summary>
    /// All versions of the interval above <see cref="RangeChanges.After"/> and at or below <see cref="Resolved"/>, by
    /// version, then by routing key. The expiries at a timestamp come before its commits. If they do not fit, the
    /// answer has only the first of them, and <see cref="Resolved"/> is just below them.
    /// </summary>
    [Id(1)]
    public IReadOnlyList<RangeChange> Changes { get; init; } = [];

    /// <summary>
    /// No version at or below it can still appear, under any leader. Can lie below <see cref="RangeChanges.After"/>.
    /// </summary>
    [Id(2)]
    public Timestamp Resolved { get; init; }

    /// <summary>
    /// Whether the range had no undecided transaction. Then an answer without changes misses no write that was
    /// acknowledged before the request.
    /// </summary>
    [Id(3)]
    public bool HadNoIntents { get; init; }

    /// <summary>
    /// Whether no limit has left a change out. With <see cref="HadNoIntents"/>, an answer with changes then misses no
    /// acknowledged write either. Nodes before 0.7.0 never say so.
    /// </summary>
    [Id(4)]
    public bool IsWhole { get; init; }

    /// <summary>Null unless it was asked for, and <see cref="Resolved"/> has reached its later timestamp.</summary>
    [Id(5)]
    public DifferencePage? Difference { get; init; }

    /// <summary>
    /// The answers of <see cref="RangeChanges.Others"/>, in their order. A range has null if the node does not lead it,
    /// or if its answer exceeds <see cref="RangeChanges.MaxBytes"/>. The array is null if no such range was asked.
    /// </summary>
    [Id(6)]
    public RangeChangesResult?[]? Others { get; init; }

    /// <summary>A request that failed.</summary>
    public static RangeChangesResult Failed(Failure failure) => new() { Failure = failure };
}
