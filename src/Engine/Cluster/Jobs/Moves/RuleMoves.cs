using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Planning;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Jobs.Moves;

/// <summary>
/// Begins the moves of ranges that are not in the regions which their rules name. They follow from the rows alone, so
/// any node can go on after a crash. Other operations go on beside them. A range with a new prefix inside waits until
/// its leader has split it.
/// </summary>
internal sealed class RuleMoves(ICatalog catalog, INodes nodes, RangeSizes sizes, TimeProvider time)
{
    /// <summary>The last view in which there was nothing to do.</summary>
    private volatile CatalogSnapshot? _settled;

    public bool IsDue(CatalogSnapshot snapshot) => !ReferenceEquals(snapshot, _settled);

    /// <summary>Makes one attempt to write what is due.</summary>
    public async Task GoOnAsync(CancellationToken cancellationToken)
    {
        var snapshot = catalog.Current!;
        if (!IsDue(snapshot))
            return;
        var changed = SystemRegions
            .FindChanges(snapshot, RegionRings.Of(snapshot), nodes.HasLinkedRegions)
            .Select(keyspace => MetaChange.Put(keyspace, KeyspaceState.Active))
            .ToList();
        if (changed.Count > 0 && !await catalog.TryWriteAsync(snapshot, changed, cancellationToken))
            return;
        if (PlacementPlanner.PlanRules(catalog.Current!, _ => default).Count == 0)
        {
            // The links may come up after the view.
            _settled = changed.Count == 0 && (nodes.HasLinkedRegions || snapshot.Rings.Count < 2) ? snapshot : null;
            return;
        }

        var sizeOf = await sizes.AskAsync(cancellationToken);
        snapshot = await catalog.RefreshAsync(cancellationToken);
        await catalog.TryWriteAsync(
            snapshot,
            Begin(snapshot, sizeOf, time.GetUtcNow(), nodes.NewId()),
            cancellationToken
        );
    }

    /// <summary>
    /// The rows of the moves. Each belongs to the newest operation that covers its keyspace, or to a new one. Pure.
    /// </summary>
    public static List<MetaChange> Begin(
        CatalogSnapshot snapshot,
        Func<RangeId, RangeSize> sizeOf,
        DateTimeOffset now,
        Guid id
    )
    {
        var fresh = new OperationRow(id.ToString("N"), OperationKind.Regions, Node: null, now);
        var owned = PlacementPlanner
            .PlanRules(snapshot, sizeOf)
            .Take(OperationRows.MaxRanges)
            .Select(planned =>
                (
                    Planned: planned,
                    Owner: snapshot
                        .Operations.Where(operation => operation.Covers(planned.Range.Keyspace))
                        .MaxBy(operation => operation.StartedAt)
                        ?? fresh
                )
            )
            .ToList();
        var changes = owned.SelectMany(pair => OperationRows.RowsOf(snapshot, pair.Planned, pair.Owner.Id)).ToList();
        if (owned.Exists(pair => pair.Planned.Moves && pair.Owner == fresh))
            changes.AddRange(
                OperationRow.ForgetOld(snapshot).Append(MetaChange.Put(MetaRows.OperationKey(fresh.Id), fresh))
            );
        return changes;
    }
}
