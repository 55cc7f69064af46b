using GrainDb.Engine.Catalog;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Control;

/// <summary>The ranges that need a leader even without requests, and so stay in memory.</summary>
internal static class AlwaysLedRanges
{
    /// <summary>Those with a voter on a node.</summary>
    public static IEnumerable<RangeId> On(CatalogSnapshot snapshot, string node) =>
        snapshot
            .Ranges.Where(range => range.On(node) is not null && snapshot.FindActive(range.Keyspace) is not null)
            .Where(range => HasTimers(range) || SpansRegions(snapshot, range))
            .Select(range => range.Id);

    /// <summary>The leader of such a range wakes overdue sagas, ends overdue leases, or keeps an index.</summary>
    public static bool HasTimers(RangeDescriptor range) =>
        SystemKeyspaces.HasSagas(range.Keyspace)
        || SystemKeyspaces.HasLeases(range.Keyspace)
        || (range.Start is [] && SystemNames.HasEntries(range.Keyspace));

    /// <summary>Only a leader closes timestamps, so without one the replicas in other regions grow stale.</summary>
    public static bool SpansRegions(CatalogSnapshot snapshot, RangeDescriptor range) =>
        snapshot.FindActive(range.Keyspace) is { Keyspace.Family: KeyspaceFamily.Strong }
        && (
            range.Readers is not null
            || range.EarlierCopies is not null
            || snapshot.RuleOf(range) is { Readers.Count: > 0 }
            || range.Nodes.Select(snapshot.RegionOf).Distinct(StringComparer.Ordinal).Count() > 1
        );
}
