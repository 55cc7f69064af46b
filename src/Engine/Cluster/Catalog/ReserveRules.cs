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
        based.AllNodesKnow(NodeRow.FormatOf060)
        && catalog.NextRangeId == based.Catalog.NextRangeId // new ranges need room, whatever else the write does
        && changes.Any(change => FreesOrFinishes(based, change));

    private static bool FreesOrFinishes(CatalogSnapshot based, MetaChange change) =>
        change.Key[..(change.Key.IndexOf('/', StringComparison.Ordinal) + 1)] switch
        {
            MetaRows.KeyspacePrefix => change.Row is null || Shrinks(based, MetaRows.Decode<KeyspaceRow>(change.Row)),

            // The range was sealed, or its keyspace is deleted.
            MetaRows.RangePrefix => change.Row is null,

            // Neither part serves between the split's record and its rows, and the old one collects no garbage until
            // the split's row is gone.
            MetaRows.SplitPrefix => change.Row is null || MetaRows.Decode<SplitRow>(change.Row).IsDivided,

            // A deleted keyspace keeps its files until the next scheduled backup has saved it.
            MetaRows.BackupJobPrefix => based.AwaitingBackup.Any(),
            _ => false,
        };

    private static bool Shrinks(CatalogSnapshot based, KeyspaceRow row) =>
        row.State is KeyspaceState.Deleting or KeyspaceState.Closed
        || (
            based.FindKeyspace(row.Keyspace.Name)?.Keyspace is { } before
            && (row.Keyspace.Retention < before.Retention || (row.Keyspace.Indexes?.Count ?? 0) < before.Indexes?.Count)
        );
}
