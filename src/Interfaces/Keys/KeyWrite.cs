namespace GrainDb.Interfaces.Keys;

/// <summary>What a write does.</summary>
public enum WriteKind : byte
{
    /// <summary>Stores a value.</summary>
    Put,

    /// <summary>Stores a tombstone; deleting an absent key succeeds.</summary>
    Delete,
}

/// <summary>What must hold for the current version, or the write fails.</summary>
public enum ConditionKind : byte
{
    /// <summary>Nothing.</summary>
    None,

    /// <summary>The key must exist with exactly this version.</summary>
    VersionEquals,

    /// <summary>The key must exist.</summary>
    Exists,

    /// <summary>The key must not exist.</summary>
    NotExists,
}

/// <summary>
/// A condition of a write. The leader checks it against the newest version, atomically with the commit.
/// </summary>
/// <param name="Kind">The kind of condition.</param>
/// <param name="Version">For <see cref="ConditionKind.VersionEquals"/>.</param>
[GenerateSerializer, Immutable, Alias("graindb.write-condition")]
public readonly record struct WriteCondition([property: Id(0)] ConditionKind Kind, [property: Id(1)] Timestamp Version)
{
    /// <summary>No condition.</summary>
    public static readonly WriteCondition None;
}

/// <summary>One write of one key.</summary>
/// <param name="Key">
/// 1 to <see cref="KeyLimits.MaxKeyBytes"/> bytes: the user's key at <see cref="IKeyValueStore"/>, the routing key at a
/// range.
/// </param>
/// <param name="Kind">Put or delete.</param>
/// <param name="Value">The value of a put; empty for a delete.</param>
/// <param name="ContentType">
/// Media type of the value, at most <see cref="KeyLimits.MaxContentTypeBytes"/> ASCII bytes; empty for none.
/// </param>
/// <param name="Condition">What must hold for the current version.</param>
/// <param name="TimeToLive">
/// How long after its commit timestamp the version expires; null for never. An expired version reads as absent.
/// </param>
[GenerateSerializer, Immutable, Alias("graindb.key-write")]
public sealed record KeyWrite(
    [property: Id(0)] ReadOnlyMemory<byte> Key,
    [property: Id(1)] WriteKind Kind,
    [property: Id(2)] ReadOnlyMemory<byte> Value,
    [property: Id(3)] string ContentType,
    [property: Id(4)] WriteCondition Condition,
    [property: Id(5)] TimeSpan? TimeToLive
)
{
    /// <summary>
    /// When the version expires, whatever its commit timestamp is; zero where <see cref="TimeToLive"/> decides. A
    /// partial change, like an increment, keeps the expiry of the version before it this way. <see cref="TimeToLive"/>
    /// then has about the same value.
    /// </summary>
    [Id(6)]
    public Timestamp ExpiresAt { get; init; }

    /// <summary>
    /// The id of the API key that writes, which is stored with the version; zero for none. The HTTP API sets it. Other
    /// callers leave it zero.
    /// </summary>
    [Id(7)]
    public ulong Writer { get; init; }

    /// <summary>
    /// Whether a put expires exactly when the value that it replaces does. If the key does not exist,
    /// <see cref="TimeToLive"/> decides.
    /// </summary>
    [Id(8)]
    public bool KeepsExpiry { get; init; }

    /// <summary>
    /// The digest of the lease of a put, which is stored with the version; null for none. The store of leases sets it.
    /// Other callers leave it null: it does not make the key belong to the lease.
    /// </summary>
    [Id(9)]
    public string? LeaseDigest { get; init; }

    /// <summary>The unique rules that a put obeys, as its writer says; null for none. They are not stored.</summary>
    [Id(10)]
    public string[]? UniqueRules { get; init; }

    /// <summary>The same put with <see cref="UniqueRules"/>. Most puts have none, and need no copy.</summary>
    internal KeyWrite Obeying(string[]? rules) => rules is null ? this : this with { UniqueRules = rules };

    /// <summary>The same write with a fixed expiry, which does not depend on the commit timestamp.</summary>
    /// <param name="expiresAt">When it expires; zero for never.</param>
    /// <param name="now">A moment before the commit.</param>
    public KeyWrite Expiring(Timestamp expiresAt, Timestamp now) =>
        this with
        {
            KeepsExpiry = false,
            ExpiresAt = expiresAt,
            TimeToLive = expiresAt.IsZero
                ? null
                : TimeSpan.FromMilliseconds(Math.Max(1, expiresAt.Milliseconds - now.Milliseconds)),
        };
}
