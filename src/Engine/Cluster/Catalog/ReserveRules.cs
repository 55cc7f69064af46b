using GrainDb.Engine.Backups;
using GrainDb.Interfaces.Backups;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Catalog;

/// <summary>
/// Which writes of the catalog may use the reserve of a full disk: those that give space back, and those that finish a
/// step without a way back. All others are refused there, so that the reserve lasts. Pure.
/// </summary>
internal static class ReserveRules
{
    /// <param name="based">The view on which the write is conditional.</param>
    /// <param name="catalog">The catalog's own row after the write.</param>
    /// <param name="changes">The other rows.</param>
    public static bool MayUseReserve(CatalogSnapshot based, CatalogRow catalog, IEnumerable<MetaChange> changes) =>
        catalog.NextRangeId == based.Catalog.NextRangeId // new ranges need room, whatever else the write does
        && changes.Any(change => FreesOrFinishes(based, change));

    private static bool FreesOrFinishes(CatalogSnapshot based, MetaChange change) =>
        change.Key[..(change.Key.IndexOf('/', StringComparison.Ordinal) + 1)] switch
        {
            MetaRows.KeyspacePrefix => change.Row is null || Shrinks(based, MetaRows.Decode<KeyspaceRow>(change.Row)),

            // The range was sealed, or its keyspace is deleted.
            MetaRows.RangePrefix => change.Row is null,

            // A split that has begun must end: it holds up garbage collection, merges, and after its record all
            // requests. Its first row takes a new range id, so it does not come here.
            MetaRows.SplitPrefix => true,

            // A damaged run gives no space back until its keys are given up.
            MetaRows.GiveUpPrefix => true,

            // A deleted keyspace keeps its files until the next scheduled backup has saved it. That begins only when
            // any other job has ended.
            MetaRows.BackupJobPrefix => change.Row is not null
                && based.AwaitingBackup.Any()
                && MetaRows.Decode<BackupJobRow>(change.Row).Job is var job
                && (BackupSchedule.IsScheduled(job) || job.State != BackupJobState.Running),

            // Pruning waits for this row, and the backups may lie on the disk that is full.
            "" => change.Key == MetaRows.BackupInventoryKey,
            _ => false,
        };

    private static bool Shrinks(CatalogSnapshot based, KeyspaceRow row) =>
        row.State is KeyspaceState.Deleting or KeyspaceState.Closed
        || (based.FindKeyspace(row.Keyspace.Name)?.Keyspace is { } before && OnlyShrinks(before, row.Keyspace));

    /// <summary>Another change in the same request, such as new split keys, must not come along.</summary>
    private static bool OnlyShrinks(KeyspaceDescriptor before, KeyspaceDescriptor after)
    {
        var rest = after with
        {
            Retention = before.Retention,
            Indexes = before.Indexes,
            Generation = before.Generation,
        };
        return (after.Retention < before.Retention || (after.Indexes?.Count ?? 0) < before.Indexes?.Count)
            && MetaRows
                .Encode(new KeyspaceRow(rest, default))
                .SequenceEqual(MetaRows.Encode(new KeyspaceRow(before, default)));
    }
}
