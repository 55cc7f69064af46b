using GrainDb.Engine.Catalog;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Planning;

/// <summary>What a change makes of a keyspace, for its plan and for the change itself. Pure.</summary>
internal static class KeyspacePatches
{
    /// <summary>Returns the keyspace after the change, with its next generation.</summary>
    /// <exception cref="GrainDbException">There is no such keyspace, or it cannot be changed so.</exception>
    public static KeyspaceDescriptor Apply(CatalogSnapshot snapshot, string name, KeyspacePatch patch)
    {
        var map = snapshot.FindActive(name)
            ?? throw Failed(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{name}'");
        var existing = map.Keyspace;
        if (
            existing.IsSystem
            && (
                name == SystemKeyspaces.Meta
                || SystemNames.HasEntries(name)
                || patch
                    is not {
                        Regions: not null,
                        Retention: null,
                        DefaultIsolation: null,
                        ReplicationFactor: null,
                        SplitKeys: null,
                        Backups: null
                    }
            )
        )
            throw Failed(ErrorCode.Forbidden, $"keyspace '{name}' belongs to the system");
        var changed = existing with
        {
            Backups = patch.Backups ?? existing.Backups,
            Retention = patch.Retention ?? existing.Retention,
            DefaultIsolation = patch.DefaultIsolation ?? existing.DefaultIsolation,
            ReplicationFactor = patch.ReplicationFactor ?? existing.ReplicationFactor,
            HasDefaultReplicationFactor = patch.ReplicationFactor is null && existing.HasDefaultReplicationFactor,
            Regions = patch.Regions is { } regions ? regions with { IsPinned = existing.IsSystem } : existing.Regions,
            Generation = existing.Generation + 1,
        };
        if (patch.SplitKeys is { } splitKeys)
            changed = WithSplitKeys(changed, splitKeys);
        if ((existing.IsSystem ? RegionRules.Check(changed) : KeyspaceRules.Check(changed)) is { } invalid)
            throw new GrainDbException(invalid);
        IndexRows.RequireOneRule(changed);
        OmittedRegions.RequireNoneDropped(existing, patch);
        if (changed.Regions is not null && (patch.Regions is not null || patch.ReplicationFactor is not null))
            changed = Fit(snapshot, changed);
        else if (
            patch.ReplicationFactor is { } factor
            && RegionRules.RegionOf(snapshot, map) is { } region
            && snapshot.Rings.GetValueOrDefault(region)?.Nodes.Count is var nodes
            && factor > nodes
        )
            throw Failed(
                ErrorCode.InvalidRequest,
                $"replicationFactor {factor}: region {region} has {nodes} active nodes, "
                    + "and each replica needs one of its own"
            );
        return changed.Family == KeyspaceFamily.Eventual && changed.ReplicationFactor < existing.ReplicationFactor
            ? throw Failed(
                ErrorCode.InvalidRequest,
                $"replicationFactor {changed.ReplicationFactor}: "
                    + $"an eventual keyspace cannot have fewer replicas than now, {existing.ReplicationFactor}"
            )
            : changed;
    }

    /// <summary>
    /// Checks the new regions of a keyspace against the database. A strong keyspace that asked for no replication
    /// factor gets the default of these regions.
    /// </summary>
    /// <exception cref="GrainDbException">The regions cannot hold the keyspace.</exception>
    public static KeyspaceDescriptor Fit(CatalogSnapshot snapshot, KeyspaceDescriptor keyspace)
    {
        var isFree =
            keyspace.Family == KeyspaceFamily.Strong && (keyspace.HasDefaultReplicationFactor || keyspace.IsSystem);
        if (
            RegionRules.CheckIn(
                snapshot,
                isFree ? keyspace with { ReplicationFactor = KeyspaceDescriptor.DefaultReplicationFactor } : keyspace
            ) is
            { } unfit
        )
            throw new GrainDbException(unfit);
        return isFree
            ? keyspace with
            {
                ReplicationFactor = RegionRules.DefaultFactor(RegionRings.Of(snapshot), keyspace.Regions!),
            }
            : keyspace;
    }

    private static KeyspaceDescriptor WithSplitKeys(KeyspaceDescriptor keyspace, IReadOnlyList<byte[]> splitKeys)
    {
        if (keyspace.Family == KeyspaceFamily.Eventual)
            throw Failed(
                ErrorCode.UnsupportedForFamily,
                $"splitKeys: keyspace '{keyspace.Name}' is eventual, so its partitions are fixed"
            );
        if (keyspace.Partitioning == KeyspacePartitioning.Hash)
            throw Failed(
                ErrorCode.InvalidRequest,
                $"splitKeys: only with partitioning 'range', and keyspace '{keyspace.Name}' has 'hash'"
            );
        if (splitKeys.Count >= KeyspaceLimits.MaxPartitions)
            throw Failed(
                ErrorCode.InvalidRequest,
                $"splitKeys has {splitKeys.Count} keys; the limit is {KeyspaceLimits.MaxPartitions - 1}"
            );

        return keyspace with
        {
            SplitKeys = splitKeys,
            Partitions = splitKeys.Count + 1,
            FirstSplitKeysDigest = keyspace.FirstSplitKeysDigest ?? KeyspaceRules.DigestOf(keyspace.SplitKeys),
        };
    }

    private static GrainDbException Failed(ErrorCode code, string detail) => new(Failure.NotApplied(code, detail));
}
