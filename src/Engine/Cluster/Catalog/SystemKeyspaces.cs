using System.Security.Cryptography;
using System.Text;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Catalog;

/// <summary>Keyspaces that every database has.</summary>
internal static class SystemKeyspaces
{
    /// <summary>The catalog's keyspace: keyspaces, descriptors and topology.</summary>
    public const string Meta = "system.meta";

    /// <summary>The keyspace that clients find at first start.</summary>
    public const string Default = "default";

    /// <summary>The eventual keyspace that clients find at first start.</summary>
    public const string Cache = "cache";

    /// <summary>Logs of sagas, their index, their definitions.</summary>
    public const string Sagas = "system.sagas";

    /// <summary>What the inventory service keeps: stock, prices, effect records.</summary>
    public const string Inventory = "system.inventory";

    /// <summary>What the payment service keeps: accounts, charges, effect records.</summary>
    public const string Payments = "system.payments";

    /// <summary>What the shipping service keeps: shipments, effect records.</summary>
    public const string Shipments = "system.shipments";

    /// <summary>Effect records of steps whose services are not built in.</summary>
    public const string Calls = "system.calls";

    /// <summary>The audit log. A database has it only from the first entry on.</summary>
    public const string Audit = "system.audit";

    public static KeyspaceDescriptor AuditKeyspace { get; } =
        new()
        {
            Name = Audit,
            Partitioning = KeyspacePartitioning.Range,
            Partitions = 1,
        };

    /// <summary>Writes that forced failovers lost. A database has it only from the first of them on.</summary>
    public const string Lost = "system.lost";

    public static KeyspaceDescriptor LostKeyspace { get; } =
        new()
        {
            Name = Lost,
            Partitioning = KeyspacePartitioning.Range,
            Partitions = 1,
            Retention = KeyspaceLimits.MinRetention,
        };

    /// <summary>Leases and the lists of their keys. A database has it only from the first grant on.</summary>
    public const string Leases = "system.leases";

    /// <summary>Whether a keyspace has leases.</summary>
    public static bool HasLeases(string name) =>
        name == Leases || name.StartsWith(Leases + ".", StringComparison.Ordinal);

    /// <summary>The keyspace of the leases whose ids have a prefix, such as a region, or none.</summary>
    public static string LeasesOf(string? prefix) => prefix is null ? Leases : InRegion(Leases, prefix);

    /// <summary>One range, so that the rows of a lease change together, and a repeated grant finds its key.</summary>
    public static KeyspaceDescriptor LeasesKeyspace(string? region) =>
        new()
        {
            Name = LeasesOf(region),
            Partitioning = KeyspacePartitioning.Range,
            Partitions = 1,
            Retention = KeyspaceLimits.MinRetention,
            Regions = region is null ? null : new() { Home = region },
        };

    public static KeyspaceDescriptor MetaKeyspace { get; } = new() { Name = Meta };

    public static KeyspaceDescriptor DefaultKeyspace { get; } = new() { Name = Default };

    public static KeyspaceDescriptor CacheKeyspace { get; } =
        new()
        {
            Name = Cache,
            Family = KeyspaceFamily.Eventual,
            Partitioning = KeyspacePartitioning.Hash,
            Partitions = KeyspaceLimits.DefaultEventualPartitions,
        };

    /// <summary>
    /// Rows never change, and nobody reads old places in the index. Keys begin with a hash (<see cref="SagaKeys"/>):
    /// everything of one saga lies in one range.
    /// </summary>
    public static KeyspaceDescriptor SagasKeyspace { get; } =
        new()
        {
            Name = Sagas,
            Partitioning = KeyspacePartitioning.Range,
            Partitions = SagaKeys.SplitKeys.Count + 1,
            SplitKeys = SagaKeys.SplitKeys,
            Retention = KeyspaceLimits.MinRetention,
        };

    /// <summary>
    /// Those that come after the default one, by whose absence a fresh database is known. A database of an earlier
    /// version gets what it lacks.
    /// </summary>
    public static IReadOnlyList<KeyspaceDescriptor> Later { get; } =
    [SagasKeyspace, OfService(Inventory), OfService(Payments), OfService(Shipments), OfService(Calls)];

    /// <summary>
    /// Whether this is a keyspace of the system that backups save. The others describe the cluster, and a restore
    /// leaves them as they are.
    /// </summary>
    public static bool IsBackedUp(string name) =>
        name is Inventory or Payments or Shipments or Calls
        || HasSagas(name)
        || HasLeases(name)
        || name.StartsWith(Calls + ".", StringComparison.Ordinal);

    /// <summary>Whether a keyspace has logs of sagas.</summary>
    public static bool HasSagas(string name) => name == Sagas || name.StartsWith(Sagas + ".", StringComparison.Ordinal);

    /// <summary>The keyspace with the logs of a further region's sagas.</summary>
    public static string SagasOf(string region) => InRegion(Sagas, region);

    /// <summary>Region names allow more than keyspace names, so some get a hash.</summary>
    private static string InRegion(string keyspace, string region) =>
        region.Length <= 32 && !region.Any(char.IsAsciiLetterUpper)
            ? $"{keyspace}.{region}"
            : $"{keyspace}.{string.Concat(region.Take(24).Select(char.ToLowerInvariant))}."
                + $"{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(region)).AsSpan(0, 8))}";

    /// <summary>The keyspace with the effect records of HTTP and C# steps for the sagas in a keyspace.</summary>
    public static string CallsBeside(string sagas) => Calls + sagas[Sagas.Length..];

    /// <summary>
    /// The keyspaces that a further region needs for its sagas. The logs come last, so no saga starts before its calls
    /// can be recorded.
    /// </summary>
    public static IEnumerable<KeyspaceDescriptor> OfRegion(string region)
    {
        var (name, regions) = (SagasOf(region), new KeyspaceRegions { Home = region });
        return
        [
            OfService(CallsBeside(name)) with
            {
                Regions = regions,
            },
            new()
            {
                Name = name,
                Partitioning = KeyspacePartitioning.Range,
                Partitions = 1,
                Retention = KeyspaceLimits.MinRetention,
                Regions = regions,
            },
        ];
    }

    /// <summary>
    /// One range each: then every call of a service is a transaction in one range, in one round of replication, and
    /// calls that meet at a hot row do not conflict.
    /// </summary>
    private static KeyspaceDescriptor OfService(string name) =>
        new()
        {
            Name = name,
            Partitioning = KeyspacePartitioning.Hash,
            Partitions = 1,
        };
}
