using System.Text.Json.Serialization;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Interfaces.Keyspaces;

/// <summary>The consistency family of a keyspace. It never changes.</summary>
public enum KeyspaceFamily : byte
{
    /// <summary>
    /// Each range has a replicated log. Reads and writes are linearizable, and there are transactions.
    /// </summary>
    Strong,

    /// <summary>Any replica accepts writes. Version vectors detect conflicts.</summary>
    Eventual,
}

/// <summary>How keys become routing keys.</summary>
public enum KeyspacePartitioning : byte
{
    /// <summary>By the key's bytes. Scans return keys in order.</summary>
    Range,

    /// <summary>By 8 bytes (big-endian) of the key's XxHash3, then the key. This spreads the load evenly.</summary>
    Hash,
}

/// <summary>Which backups save the keys of a keyspace. All of them save its configuration.</summary>
public enum KeyspaceBackups : byte
{
    /// <summary>Every backup.</summary>
    Always,

    /// <summary>
    /// Only full backups. For an eventual keyspace, which an incremental backup saves in full after any change.
    /// </summary>
    Full,

    /// <summary>None, so a restore creates the keyspace empty.</summary>
    Never,
}

/// <summary>A named set of keys with one configuration.</summary>
[GenerateSerializer, Immutable, Alias("graindb.keyspace")]
public sealed record KeyspaceDescriptor
{
    /// <summary>Lets the catalog choose: 3 replicas, or one on each node of a smaller cluster.</summary>
    public const int DefaultReplicationFactor = 0;

    /// <summary>
    /// Name: 1 to 64 of <c>a-z 0-9 - _ .</c>, beginning with a letter. Names with <c>system.</c> are reserved.
    /// </summary>
    [Id(0)]
    public required string Name { get; init; }

    /// <summary>The consistency family.</summary>
    [Id(1)]
    public KeyspaceFamily Family { get; init; }

    /// <summary>How keys become routing keys.</summary>
    [Id(2)]
    public KeyspacePartitioning Partitioning { get; init; }

    /// <summary>Number of ranges that its configuration asks for. Splits and rules by prefix add more.</summary>
    [Id(3)]
    public int Partitions { get; init; } = 1;

    /// <summary>
    /// Replicas of each range. In a request, <see cref="DefaultReplicationFactor"/> lets the catalog choose.
    /// </summary>
    [Id(4)]
    public int ReplicationFactor { get; init; } = DefaultReplicationFactor;

    /// <summary>How long old versions stay readable.</summary>
    [Id(5)]
    public TimeSpan Retention { get; init; } = TimeSpan.FromHours(1);

    /// <summary>User keys at which a range-partitioned keyspace is split and stays split, ascending.</summary>
    [Id(6)]
    public IReadOnlyList<byte[]> SplitKeys { get; init; } = [];

    /// <summary>Grows with every change.</summary>
    [Id(7)]
    public long Generation { get; init; } = 1;

    /// <summary>How an eventual keyspace resolves concurrent writes. Has no meaning in a strong one.</summary>
    [Id(8)]
    public ConflictPolicy Conflict { get; init; }

    /// <summary>Whether hints on other nodes count toward the level of a write of an eventual keyspace.</summary>
    [Id(9)]
    public bool Sloppy { get; init; }

    /// <summary>
    /// Isolation of transactions in one request that name none. One over several keyspaces takes the strictest of
    /// their defaults. Nodes of 0.7.0 also apply it to interactive transactions.
    /// </summary>
    [Id(10)]
    public IsolationLevel DefaultIsolation { get; init; }

    /// <summary>
    /// When its creation began. All its commits lie above this, so a cursor from below belongs to an earlier keyspace
    /// of the same name. Zero if a node of an earlier version created or changed it.
    /// </summary>
    [Id(11)]
    public Timestamp CreatedAt { get; init; }

    /// <summary>
    /// Whether nobody asked for a number of replicas: it then grows to 3 as soon as there are three nodes. False in
    /// databases of earlier versions, which do not tell a default of 1 from a wish for 1.
    /// </summary>
    [Id(12)]
    public bool HasDefaultReplicationFactor { get; init; }

    /// <summary>
    /// The moment of a backup to which it was restored; zero if it was created empty. Its restored versions lie below
    /// <see cref="CreatedAt"/>.
    /// </summary>
    [Id(13)]
    public Timestamp RestoredTo { get; init; }

    /// <summary>Where its data is kept; null if it stays in the region in which it was created.</summary>
    [Id(14)]
    public KeyspaceRegions? Regions { get; init; }

    /// <summary>When a forced failover last gave ranges of it successors; zero if none did.</summary>
    [Id(15)]
    public Timestamp FailedOverAt { get; init; }

    /// <summary>Its indexes; null for none. A request to create a keyspace ignores them.</summary>
    [Id(16), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<IndexDefinition>? Indexes { get; init; }

    /// <summary>
    /// The last version of the catalog in which its ranges could have no leaders yet. Zero if a node before 0.5.0
    /// created or changed it, and in the answer to its creation.
    /// </summary>
    [Id(17), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public Timestamp LedAfter { get; init; }

    /// <summary>
    /// A digest of the split keys of its creation, so that the same request to create it still succeeds. Null until
    /// <see cref="SplitKeys"/> are changed. A request to create a keyspace ignores it.
    /// </summary>
    [Id(18), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? FirstSplitKeysDigest { get; init; }

    /// <summary>
    /// Which backups save its keys. Null means every backup. A request with null also fits an existing keyspace that
    /// has another value.
    /// </summary>
    [Id(19), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public KeyspaceBackups? Backups { get; init; }

    /// <summary>Its unique rules, by name; null for none. A request to create a keyspace ignores them.</summary>
    [Id(20), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<UniqueRegistration>? UniqueRules { get; init; }

    /// <summary>Whether clients may not write it.</summary>
    public bool IsSystem => Name.StartsWith("system.", StringComparison.Ordinal);
}
