using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// Keyspaces whose keys may have lost their leases. The write of the catalog that takes acknowledged writes back also
/// adds this row, so no crash can leave one without the other.
/// </summary>
/// <param name="Id">The id of the restore, failover or recovery, or a new one.</param>
/// <param name="Keyspaces">Those that are still to be swept. The row goes with the last one.</param>
/// <param name="HasOldLeaders">Whether replaced leaders may go on for a moment, and lose further writes.</param>
internal sealed record SweepRow(string Id, string[] Keyspaces, bool HasOldLeaders)
{
    /// <summary>The row for a restore; none if no restored version names a lease.</summary>
    public static IEnumerable<MetaChange> AfterRestore(string job, IEnumerable<string> withLeasedKeys) =>
        Begin(new(job, [.. withLeasedKeys], HasOldLeaders: false));

    /// <summary>
    /// The row for a forced failover or a recovery of ranges. A keyspace of keys may get back a key that its lease has
    /// deleted. A keyspace of leases may lose the rows of keys in any keyspace.
    /// </summary>
    public static IEnumerable<MetaChange> AfterSuccession(CatalogSnapshot snapshot, string operation, string[] replaced)
    {
        var hadLeases = snapshot.KeyspaceRows.Any(row => SystemKeyspaces.HasLeases(row.Keyspace.Name));
        var hasLostLeases = Array.Exists(replaced, SystemKeyspaces.HasLeases);
        var keyspaces = OfLeasedKeys(snapshot)
            .Where(keyspace => hadLeases || !keyspace.RestoredTo.IsZero)
            .Select(keyspace => keyspace.Name)
            .Where(name => hasLostLeases || replaced.Contains(name, StringComparer.Ordinal));
        return Begin(new(operation, [.. keyspaces], HasOldLeaders: true));
    }

    /// <summary>
    /// The row for a recovered catalog, which may lack a keyspace of leases, or for damaged rows of leases that are
    /// given up.
    /// </summary>
    public static IEnumerable<MetaChange> ForAllKeyspaces(CatalogSnapshot snapshot, string id) =>
        Begin(new(id, [.. OfLeasedKeys(snapshot).Select(keyspace => keyspace.Name)], HasOldLeaders: false));

    /// <summary>The change that takes swept keyspaces out of the row.</summary>
    public MetaChange Without(IEnumerable<string> swept) =>
        Keyspaces.Except(swept, StringComparer.Ordinal).ToArray() is [_, ..] rest
            ? MetaChange.Put(MetaRows.SweepKey(Id), this with { Keyspaces = rest })
            : MetaChange.Delete(MetaRows.SweepKey(Id));

    private static IEnumerable<MetaChange> Begin(SweepRow row) =>
        row.Keyspaces.Length == 0 ? [] : [MetaChange.Put(MetaRows.SweepKey(row.Id), row)];

    /// <summary>The keyspaces in which a version can name a lease.</summary>
    private static IEnumerable<KeyspaceDescriptor> OfLeasedKeys(CatalogSnapshot snapshot) =>
        snapshot
            .KeyspaceRows.Where(row => row.State == KeyspaceState.Active)
            .Select(row => row.Keyspace)
            .Where(keyspace => keyspace is { Family: KeyspaceFamily.Strong, IsSystem: false });
}
