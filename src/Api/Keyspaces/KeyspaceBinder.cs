using System.Text.Json;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using GrainDb.Interfaces.Values;

namespace GrainDb.Api.Keyspaces;

/// <summary>Converts a body to a keyspace descriptor. Every error names the member, its value and the bound.</summary>
internal static class KeyspaceBinder
{
    /// <summary>Checks the name of a keyspace that a client wants to create, change or delete.</summary>
    public static void CheckName(string name)
    {
        if (!KeyspaceName.IsValid(name))
            throw BadInput.Request(
                $"The keyspace name '{QueryParameters.Shorten(name)}' is invalid; it must be {KeyspaceName.Rule}."
            );
        if (name.StartsWith(KeyspaceName.SystemPrefix, StringComparison.Ordinal))
            throw BadInput.Of(
                ErrorCode.Forbidden,
                $"The keyspace '{name}' cannot be created, changed or deleted: "
                    + $"names with {KeyspaceName.SystemPrefix} are reserved."
            );
    }

    public static KeyspaceDescriptor Bind(string name, KeyspaceBody body)
    {
        CheckName(name);
        CheckFamily(body);
        if (body.Family == "eventual")
            return BindEventual(name, body);
        if (body.Conflict is not null || body.Sloppy is not null)
            throw BadInput.Unsupported(
                $"{(body.Conflict is not null ? "conflict" : "sloppy")} needs family eventual: "
                    + "writes of a strong keyspace never conflict."
            );
        var partitioning = body.Partitioning switch
        {
            null or "range" => KeyspacePartitioning.Range,
            "hash" => KeyspacePartitioning.Hash,
            var other => throw Wrong("partitioning", other, "range or hash"),
        };
        var splitKeys = BindSplitKeys(body.SplitKeys, partitioning);
        return new KeyspaceDescriptor
        {
            Name = name,
            Family = KeyspaceFamily.Strong,
            Partitioning = partitioning,
            Partitions = BindPartitions(body.Partitions, partitioning, splitKeys),
            ReplicationFactor = BindFactor(body.ReplicationFactor),
            Retention = body.Retention is null
                ? TimeSpan.FromHours(1)
                : DurationText.Read(
                    "retention",
                    body.Retention,
                    KeyspaceLimits.MinRetention,
                    KeyspaceLimits.MaxRetention
                ),
            SplitKeys = splitKeys,
            DefaultIsolation = BindIsolation(body) ?? IsolationLevel.Snapshot,
            Backups = BindBackups(body),
            Regions = RegionsBinder.Bind(body.Regions),
        };
    }

    private static KeyspaceDescriptor BindEventual(string name, KeyspaceBody body)
    {
        if (body.Partitioning is not (null or "hash"))
        {
            throw body.Partitioning == "range"
                ? BadInput.Unsupported(
                    "Family eventual does not support partitioning range, because it has no scans. Use hash."
                )
                : Wrong("partitioning", body.Partitioning, "hash in an eventual keyspace");
        }

        if (body.SplitKeys is { Count: > 0 })
            throw BadInput.Unsupported("Family eventual does not support splitKeys; use partitions.");
        if (body.Retention is not null)
            throw BadInput.Unsupported("Family eventual does not support retention: it keeps no old versions.");
        if (body.DefaultIsolation is not null)
            throw BadInput.Unsupported("Family eventual does not support defaultIsolation: it has no transactions.");
        return new KeyspaceDescriptor
        {
            Name = name,
            Family = KeyspaceFamily.Eventual,
            Partitioning = KeyspacePartitioning.Hash,
            Partitions = Bounded(
                "partitions",
                body.Partitions ?? KeyspaceLimits.DefaultEventualPartitions,
                KeyspaceLimits.MaxPartitions
            ),
            ReplicationFactor = BindFactor(body.ReplicationFactor),
            Conflict = body.Conflict switch
            {
                null or "siblings" => ConflictPolicy.Siblings,
                "lww" => ConflictPolicy.LastWriterWins,
                "crdt:counter" => ConflictPolicy.Counter,
                "crdt:orset" => ConflictPolicy.ObservedRemoveSet,
                "crdt:lwwmap" => ConflictPolicy.LastWriterWinsMap,
                "crdt:register" => ConflictPolicy.Register,
                var other => throw Wrong(
                    "conflict",
                    other,
                    "siblings, lww, crdt:counter, crdt:orset, crdt:lwwmap or crdt:register"
                ),
            },
            Sloppy = body.Sloppy ?? false,
            Backups = BindBackups(body),
            Regions = RegionsBinder.Bind(body.Regions),
        };
    }

    private static int BindFactor(int? factor) =>
        factor is { } wanted
            ? Bounded("replicationFactor", wanted, KeyspaceLimits.MaxReplicationFactor)
            : KeyspaceDescriptor.DefaultReplicationFactor;

    /// <summary>
    /// Converts a body to a change. Only the number of replicas, retention, default isolation, regions, split keys and
    /// backups can change; of a system keyspace only the regions.
    /// </summary>
    public static KeyspacePatch BindPatch(string name, KeyspaceBody body)
    {
        var regions = RegionsBinder.Bind(body.Regions);
        if (regions is null || !KeyspaceName.IsValid(name))
            CheckName(name);
        CheckFamily(body);
        var fixedMember = body switch
        {
            { Family: not null } => "family",
            { Partitioning: not null } => "partitioning",
            { Partitions: not null } => "partitions",
            { Conflict: not null } => "conflict",
            { Sloppy: not null } => "sloppy",
            _ => null,
        };
        if (fixedMember is not null)
            throw BadInput.Request(
                $"{fixedMember} is fixed when the keyspace is created; "
                    + "only replicationFactor, retention, defaultIsolation, regions, splitKeys and backups can change."
            );
        return
            body is { Retention: null, DefaultIsolation: null, ReplicationFactor: null, SplitKeys: null, Backups: null }
            && regions is null
            ? throw BadInput.Request(
                "The body changes nothing; "
                    + "give replicationFactor, retention, defaultIsolation, regions, splitKeys or backups."
            )
            : new KeyspacePatch(
                body.Retention is null
                    ? null
                    : DurationText.Read(
                        "retention",
                        body.Retention,
                        KeyspaceLimits.MinRetention,
                        KeyspaceLimits.MaxRetention
                    ),
                BindIsolation(body)
            )
            {
                ReplicationFactor = body.ReplicationFactor is { } factor
                    ? Bounded("replicationFactor", factor, KeyspaceLimits.MaxReplicationFactor)
                    : null,
                Regions = regions,
                OmittedRegions = [.. RegionsBinder.FindOmitted(body.Regions)],
                Backups = BindBackups(body),
                SplitKeys = body.SplitKeys is null ? null : BindSplitKeys(body.SplitKeys, KeyspacePartitioning.Range),
            };
    }

    private static IsolationLevel? BindIsolation(KeyspaceBody body) =>
        Transactions.Isolation.Parse(body.DefaultIsolation, "defaultIsolation");

    private static KeyspaceBackups? BindBackups(KeyspaceBody body) =>
        body.Backups switch
        {
            null => null,
            "always" => KeyspaceBackups.Always,
            "full" => KeyspaceBackups.Full,
            "never" => KeyspaceBackups.Never,
            var other => throw Wrong("backups", other, "always, full or never"),
        };

    private static void CheckFamily(KeyspaceBody body)
    {
        if (body.Family is not (null or "strong" or "eventual"))
            throw Wrong("family", body.Family, "strong or eventual");
        if (body.Placement.ValueKind != JsonValueKind.Undefined)
            throw BadInput.Request("placement is not supported in this version; leave it out.");
    }

    private static int BindPartitions(int? partitions, KeyspacePartitioning partitioning, byte[][] splitKeys)
    {
        if (partitioning == KeyspacePartitioning.Hash)
            return Bounded("partitions", partitions ?? 1, KeyspaceLimits.MaxPartitions);
        var ranges = splitKeys.Length + 1;
        if (partitions is { } wanted && Bounded("partitions", wanted, KeyspaceLimits.MaxPartitions) != ranges)
            throw BadInput.Request(
                $"partitions is {wanted}, but {splitKeys.Length} splitKeys make {ranges}. "
                    + $"Give {wanted - 1} splitKeys, or use partitioning hash."
            );
        return ranges;
    }

    private static byte[][] BindSplitKeys(IReadOnlyList<SplitKey>? splitKeys, KeyspacePartitioning partitioning)
    {
        if (splitKeys is null || splitKeys.Count == 0)
            return [];
        if (partitioning == KeyspacePartitioning.Hash)
            throw BadInput.Request("Partitioning hash does not support splitKeys; use partitions.");
        if (splitKeys.Count >= KeyspaceLimits.MaxPartitions)
            throw BadInput.Request(
                $"splitKeys has {splitKeys.Count} keys; the limit is {KeyspaceLimits.MaxPartitions - 1}."
            );
        var keys = new byte[splitKeys.Count][];
        for (var i = 0; i < keys.Length; i++)
        {
            keys[i] = splitKeys[i]?.Bytes ?? throw BadInput.Request($"splitKeys[{i}] is null.");
            if (KeyDecoder.CheckLength(keys[i]) is { } failure)
                throw BadInput.Of(failure.Code, $"splitKeys[{i}]: {failure.Detail}");
            if (i > 0 && keys[i - 1].AsSpan().SequenceCompareTo(keys[i]) >= 0)
                throw BadInput.Request(
                    $"splitKeys[{i}] is not above splitKeys[{i - 1}]; sort them by their bytes, without duplicates."
                );
        }

        return keys;
    }

    private static int Bounded(string member, int value, int most) =>
        value >= 1 && value <= most
            ? value
            : throw BadInput.Request($"{member} is {value}; it must be from 1 to {most}.");

    private static GrainDbException Wrong(string member, string value, string rule) =>
        BadInput.Request($"{member} is '{QueryParameters.Shorten(value)}'; it must be {rule}.");
}
