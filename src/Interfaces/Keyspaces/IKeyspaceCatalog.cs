using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Keyspaces;

/// <summary>The result of a change of a keyspace.</summary>
/// <param name="Keyspace">The keyspace after the change; after a removal, as it was before.</param>
/// <param name="Created">Whether this request created it; false when it existed.</param>
/// <param name="IsRepeated">Whether the same request took effect earlier, and this is its result.</param>
public sealed record KeyspaceChange(KeyspaceDescriptor Keyspace, bool Created, bool IsRepeated)
{
    /// <summary>The id of the operation that carries out a change of regions; null for any other change.</summary>
    public string? Operation { get; init; }

    /// <summary>
    /// Of a removal: whether the keyspace is only hidden so far. It keeps its disk space and its name until the next
    /// scheduled backup has saved it.
    /// </summary>
    public bool AwaitsBackup { get; init; }
}

/// <summary>The members of a keyspace's regions, or of a rule, that a request can leave out.</summary>
public enum RegionMember
{
    /// <summary>The rules for prefixes.</summary>
    Rules,

    /// <summary>The regions with a reader.</summary>
    Readers,

    /// <summary>What the keys outlive.</summary>
    Survive,
}

/// <summary>A change of a keyspace. Everything else is fixed at its creation.</summary>
/// <param name="Retention">How long old versions stay readable; null to keep it as it is.</param>
/// <param name="DefaultIsolation">
/// Isolation of transactions that name none; null to keep it as it is. Each node applies it once it has learned of it.
/// </param>
public sealed record KeyspacePatch(TimeSpan? Retention, IsolationLevel? DefaultIsolation = null)
{
    /// <summary>
    /// How many replicas each range gets; null: as many as now. Replicas are added or removed in the background.
    /// </summary>
    public int? ReplicationFactor { get; init; }

    /// <summary>
    /// The new regions, which replace all rules; null to keep them. Ranges are split and moved in the background.
    /// </summary>
    public KeyspaceRegions? Regions { get; init; }

    /// <summary>
    /// What the request has left out of <see cref="Regions"/>: each with the prefix of its rule, or an empty one.
    /// </summary>
    public IReadOnlyList<(string Prefix, RegionMember Member)> OmittedRegions { get; init; } = [];

    /// <summary>
    /// The new split keys, ascending, which replace all earlier ones; null to keep them. Where a key is no bound of
    /// ranges yet, its range is split in the background.
    /// </summary>
    public IReadOnlyList<byte[]>? SplitKeys { get; init; }

    /// <summary>Which backups save its keys from now on; null to keep that as it is.</summary>
    public KeyspaceBackups? Backups { get; init; }
}

/// <summary>
/// The keyspaces of the cluster. The catalog stores them. Failures are <see cref="Errors.GrainDbException"/>.
/// </summary>
public interface IKeyspaceCatalog
{
    /// <summary>All keyspaces by name.</summary>
    Task<IReadOnlyList<KeyspaceDescriptor>> ListAsync(CancellationToken cancellationToken);

    /// <summary>One keyspace, or null.</summary>
    Task<KeyspaceDescriptor?> GetAsync(string name, CancellationToken cancellationToken);

    /// <summary>
    /// Creates the keyspace with its ranges in one atomic write. Succeeds also when it exists with the same
    /// configuration. With another one it fails with <see cref="Errors.ErrorCode.KeyspaceExists"/>, out of bounds with
    /// <see cref="Errors.ErrorCode.InvalidRequest"/>.
    /// </summary>
    /// <param name="keyspace">The configuration.</param>
    /// <param name="idempotency">
    /// Lets a repeated request take effect once; null for none. The catalog fills in its answer.
    /// </param>
    /// <param name="cancellationToken">The caller gave up: it may still be created.</param>
    Task<KeyspaceChange> CreateAsync(
        KeyspaceDescriptor keyspace,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    );

    /// <summary>Whether a creation would only repeat the configuration of a keyspace that exists.</summary>
    bool Repeats(KeyspaceDescriptor requested, KeyspaceDescriptor existing);

    /// <summary>Changes retention, default isolation, replication factor, regions, split keys or backups.</summary>
    /// <param name="name">The keyspace.</param>
    /// <param name="patch">The change.</param>
    /// <param name="idempotency">
    /// Lets a repeated request take effect once; null for none. The catalog fills in its answer.
    /// </param>
    /// <param name="cancellationToken">The caller gave up: it may still be changed.</param>
    Task<KeyspaceChange> UpdateAsync(
        string name,
        KeyspacePatch patch,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    );

    /// <summary>Removes the keyspace. Its ranges and their files follow in the background.</summary>
    /// <param name="name">The keyspace.</param>
    /// <param name="idempotency">
    /// Lets a repeated request take effect once; null for none. The catalog fills in its answer.
    /// </param>
    /// <param name="cancellationToken">The caller gave up: it may still be removed.</param>
    Task<KeyspaceChange> DeleteAsync(string name, IdempotencyStamp? idempotency, CancellationToken cancellationToken);

    /// <summary>
    /// Removes the keyspace without the last backup that a schedule would take of it. This also ends the wait of a
    /// keyspace that was removed before.
    /// </summary>
    /// <inheritdoc cref="DeleteAsync"/>
    Task<KeyspaceChange> DeleteWithoutBackupAsync(
        string name,
        IdempotencyStamp? idempotency,
        CancellationToken cancellationToken
    );
}

/// <summary>Bounds of keyspaces.</summary>
public static class KeyspaceLimits
{
    /// <summary>Longest name.</summary>
    public const int MaxNameLength = 64;

    /// <summary>Most ranges at creation.</summary>
    public const int MaxPartitions = 4096;

    /// <summary>Partitions of an eventual keyspace whose creation names no number.</summary>
    public const int DefaultEventualPartitions = 32;

    /// <summary>Most replicas of a range.</summary>
    public const int MaxReplicationFactor = 7;

    /// <summary>Most rules by prefix of a keyspace.</summary>
    public const int MaxRules = 64;

    /// <summary>Longest prefix of a rule, as UTF-8.</summary>
    public const int MaxPrefixBytes = 64;

    /// <summary>Most keyspaces of a cluster.</summary>
    public const int MaxKeyspaces = 10_000;

    /// <summary>Shortest retention: the longest permitted transaction.</summary>
    public static readonly TimeSpan MinRetention = TimeSpan.FromSeconds(60);

    /// <summary>Longest retention.</summary>
    public static readonly TimeSpan MaxRetention = TimeSpan.FromDays(365);
}
