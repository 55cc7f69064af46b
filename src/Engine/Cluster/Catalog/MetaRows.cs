using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Engine.Backups;
using GrainDb.Interfaces.Access;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// The one row that every change of the catalog replaces by compare-and-set: it orders the changes and makes each of
/// them conditional on everything that was read before it.
/// </summary>
/// <param name="DatabaseId">
/// Drawn when the database is created; a node never joins another one. It signs transaction ids, so no answer shows it.
/// </param>
/// <param name="NextRangeId">Range ids are never reused.</param>
/// <param name="RingVersion">Grows with every change of a node's weight or state.</param>
internal sealed record CatalogRow(Guid DatabaseId, long NextRangeId, long RingVersion)
{
    /// <summary>
    /// Whether the default eventual keyspace was created once: it is not created again when it was deleted. A database
    /// of before has none.
    /// </summary>
    public bool HadCache { get; init; }

    /// <summary>
    /// The regions in the order in which they joined. None is ever taken out, so a place in this list can stand for its
    /// region. Null in a database of before.
    /// </summary>
    public string[]? Regions { get; init; }

    /// <summary>Each recovery of the catalog has skipped <see cref="SkippedIds"/> range ids, from these on.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long[]? SkippedFrom { get; init; }

    /// <summary>
    /// The number of nodes that <c>init</c> has named. Clients cannot write until those have joined, and the ranges
    /// have their copies. Null from then on, and if none was named.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? AwaitedNodes { get; init; }

    public const long SkippedIds = 1_000_000;

    /// <summary>
    /// Whether a lost catalog may have given this id out. Replicas of such a range are never deleted.
    /// </summary>
    public bool HasSkipped(RangeId range) =>
        Array.Exists(SkippedFrom ?? [], first => range.Value >= first && range.Value < first + SkippedIds);

    /// <summary>The id that the first range behind the catalog gets.</summary>
    public const long FirstRangeId = 1;

    /// <summary>No keyspace was ever created: the default one is created now, and never again.</summary>
    public bool IsFresh => NextRangeId == FirstRangeId;
}

/// <summary>
/// Says that the key of <c>graindb init</c> was stored, and outlasts its revocation. It is no member of the
/// <see cref="CatalogRow"/>, which nodes of earlier versions write without the members that they do not know.
/// </summary>
/// <param name="Id">The key's id.</param>
internal sealed record FirstKeyRow(string Id);

/// <summary>The API keys that were revoked last. Other keys can still ask what became of their transactions.</summary>
/// <param name="Ids">Their ids, oldest first.</param>
internal sealed record RevokedKeysRow(string[] Ids)
{
    private const int MaxIds = 256;

    public RevokedKeysRow With(string id) => new([.. Ids.TakeLast(MaxIds - 1), id]);
}

/// <summary>A keyspace.</summary>
/// <param name="Keyspace">Its configuration.</param>
/// <param name="State">Where it is in its life.</param>
internal sealed record KeyspaceRow(KeyspaceDescriptor Keyspace, KeyspaceState State)
{
    /// <summary>
    /// Set while a hidden keyspace waits for the scheduled backup that saves its last changes. Its deletion goes on
    /// when the row is written without this.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public Timestamp DeletedAt { get; init; }
}

/// <summary>
/// Only an active keyspace is visible; the other states are finished by whoever began, or by one of the live nodes.
/// </summary>
internal enum KeyspaceState
{
    Active,

    /// <summary>Its replicas are being made.</summary>
    Creating,

    /// <summary>Hidden; its ranges are being closed.</summary>
    Deleting,

    /// <summary>No transaction elsewhere depends on its ranges any more; its leaders are being ended.</summary>
    Closed,

    /// <summary>Hidden; a restore fills its ranges. It is deleted if the restore fails.</summary>
    Restoring,
}

/// <summary>A node of the topology.</summary>
/// <param name="Name">Stable name.</param>
/// <param name="Incarnation">GUID of its data directory.</param>
/// <param name="Weight">Relative capacity; this row decides, not the node's configuration.</param>
/// <param name="State">Topology state.</param>
/// <param name="Http">HTTP endpoint; null when it serves none.</param>
internal sealed record NodeRow(
    string Name,
    Guid Incarnation,
    string Region,
    double Weight,
    NodeState State,
    string? Http
)
{
    /// <summary>The <see cref="RecordFormat"/> of release 0.4.0.</summary>
    public const int FormatOf040 = 9;

    /// <summary>The <see cref="RecordFormat"/> of release 0.5.0.</summary>
    public const int FormatOf050 = 10;

    /// <summary>The <see cref="RecordFormat"/> of release 0.6.0.</summary>
    public const int FormatOf060 = 11;

    /// <summary>The <see cref="RecordFormat"/> of release 0.7.0.</summary>
    public const int FormatOf070 = 12;

    /// <summary>
    /// The <see cref="RecordFormat"/> of release 0.8.0. <c>docs/formats/range-records.md</c> lists what it added.
    /// </summary>
    public const int FormatOf080 = 13;

    /// <summary>The newest there is.</summary>
    public const int CurrentRecordFormat = FormatOf080;

    /// <summary>
    /// Which additions to the records of ranges, and to the ids of sagas, the node reads: they are written when all
    /// nodes do. Zero in a row that 0.1.0 wrote.
    /// </summary>
    public int RecordFormat { get; init; }

    /// <summary>Whether the node holds nothing but a replica of the catalog.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsWitness { get; init; }

    /// <summary>Whether a node that is draining is removed from the cluster when it holds nothing any more.</summary>
    public bool IsLeaving { get; init; }

    /// <summary>
    /// Whether a node that is draining has nothing left: neither replicas nor hints. Only the node itself can tell.
    /// </summary>
    public bool IsEmpty { get; init; }

    /// <summary>
    /// Its settings that must be the same on every node, by name; null in an old row.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public IReadOnlyDictionary<string, string>? Settings { get; init; }
}

/// <summary>Keys and encoding of the catalog's rows.</summary>
internal static class MetaRows
{
    public const string ContentType = "application/json";

    public const string CatalogKey = "catalog";
    public const string KeyspacePrefix = "keyspace/";
    public const string RangePrefix = "range/";
    public const string NodePrefix = "node/";
    public const string MovePrefix = "move/";
    public const string OperationPrefix = "operation/";
    public const string PlanPrefix = "plan/";
    public const string SplitPrefix = "split/";
    public const string ApiKeyPrefix = "apikey/";
    public const string BackupJobPrefix = "backup/";
    public const string FailoverPrefix = "failover/";
    public const string SuccessionPrefix = "succeeded/";
    public const string SweepPrefix = "sweep/";
    public const string GiveUpPrefix = "giveup/";
    public const string BalancerKey = "balancer";
    public const string ColocationKey = "colocation";
    public const string RestoredFromKey = "restoredfrom";
    public const string BackupInventoryKey = "backupinventory";
    public const string FirstKeyKey = "firstkey";
    public const string RevokedKeysKey = "revokedkeys";
    public const string DeletedCommitsKey = "deletedcommits";
    public const string DeletedKeyspacesKey = "deletedkeyspaces";

    public static string KeyspaceKey(string name) => KeyspacePrefix + name;

    public static string RangeKey(RangeId range) =>
        RangePrefix + range.Value.ToString("D20", CultureInfo.InvariantCulture);

    public static string NodeKey(string name) => NodePrefix + name;

    public static string MoveKey(RangeId range) =>
        MovePrefix + range.Value.ToString("D20", CultureInfo.InvariantCulture);

    public static string SplitKey(RangeId range) =>
        SplitPrefix + range.Value.ToString("D20", CultureInfo.InvariantCulture);

    public static string SuccessionKey(RangeId range) =>
        SuccessionPrefix + range.Value.ToString("D20", CultureInfo.InvariantCulture);

    public static string FailoverKey(string id) => FailoverPrefix + id;

    public static string SweepKey(string id) => SweepPrefix + id;

    public static string GiveUpKey(string keyspace) => GiveUpPrefix + keyspace;

    public static string BackupJobKey(string id) => BackupJobPrefix + id;

    public static string OperationKey(string id) => OperationPrefix + id;

    public static string PlanKey(string id) => PlanPrefix + id;

    public static byte[] Bytes(string key) => Encoding.UTF8.GetBytes(key);

    public static byte[] Encode<T>(T row) => JsonSerializer.SerializeToUtf8Bytes(row, typeof(T), MetaRowsJson.Default);

    public static T Decode<T>(ReadOnlyMemory<byte> row) =>
        (T?)JsonSerializer.Deserialize(row.Span, typeof(T), MetaRowsJson.Default)
        ?? throw new InvalidDataException($"a {typeof(T).Name} of the catalog is null");
}

/// <remarks>Metadata only: the generated fast path writes a null byte array as an empty string.</remarks>
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UseStringEnumConverter = true,
    IgnoreReadOnlyProperties = true,
    RespectRequiredConstructorParameters = true
)]
[JsonSerializable(typeof(CatalogRow))]
[JsonSerializable(typeof(KeyspaceRow))]
[JsonSerializable(typeof(NodeRow))]
[JsonSerializable(typeof(ClusterFormat))]
[JsonSerializable(typeof(ApiKey))]
[JsonSerializable(typeof(FirstKeyRow))]
[JsonSerializable(typeof(RevokedKeysRow))]
[JsonSerializable(typeof(DeletedCommitsRow))]
[JsonSerializable(typeof(RangeDescriptor))]
[JsonSerializable(typeof(MoveRow))]
[JsonSerializable(typeof(SplitRow))]
[JsonSerializable(typeof(BackupJobRow))]
[JsonSerializable(typeof(RestoredFromRow))]
[JsonSerializable(typeof(BackupInventory))]
[JsonSerializable(typeof(OperationRow))]
[JsonSerializable(typeof(BalancerRow))]
[JsonSerializable(typeof(ColocationRow))]
[JsonSerializable(typeof(PlanRow))]
[JsonSerializable(typeof(FailoverRow))]
[JsonSerializable(typeof(SuccessionRow))]
[JsonSerializable(typeof(SweepRow))]
[JsonSerializable(typeof(GiveUpRow))]
internal sealed partial class MetaRowsJson : JsonSerializerContext;
