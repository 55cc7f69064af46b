using GrainDb.Engine.Catalog;
using GrainDb.Engine.Planning;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Topology;

/// <summary>
/// Begins the moves of ranges that are not in the regions which their rules name. They follow from the rows alone, so
/// any node can go on after a crash. Other operations go on beside them. A range with a new prefix inside waits until
/// its leader has split it.
/// </summary>
internal sealed class RuleMoves(MetaCache meta, LiveNodes live, RangeSizes sizes, TimeProvider time)
{
    /// <summary>The last view in which there was nothing to do.</summary>
    private volatile MetaSnapshot? _settled;

    /// <summary>Makes one attempt to write what is due.</summary>
    public async Task GoOnAsync(CancellationToken cancellationToken)
    {
        var snapshot = meta.Current!;
        if (ReferenceEquals(snapshot, _settled))
            return;
        var changed = SystemRegions
            .FindChanges(snapshot, RegionRings.Of(snapshot), live.HasRemoteNodes)
            .Select(keyspace => MetaChange.Put(keyspace, KeyspaceState.Active))
            .ToList();
        if (changed.Count > 0 && !await meta.TryChangeAsync(snapshot, snapshot.Catalog, changed, cancellationToken))
            return;
        if (PlacementPlanner.PlanRules(meta.Current!, _ => default).Count == 0)
        {
            // The links may come up after the view.
            _settled = changed.Count == 0 && (live.HasRemoteNodes || snapshot.Rings.Count < 2) ? snapshot : null;
            return;
        }

        var sizeOf = await sizes.AskAsync(cancellationToken);
        snapshot = await meta.RefreshAsync(cancellationToken);
        await meta.TryChangeAsync(
            snapshot,
            snapshot.Catalog,
            Begin(snapshot, sizeOf, time.GetUtcNow()),
            cancellationToken
        );
    }

    /// <summary>
    /// The rows of the moves. Each belongs to the newest operation that covers its keyspace, or to a new one. Pure.
    /// </summary>
    public static List<MetaChange> Begin(MetaSnapshot snapshot, Func<RangeId, RangeSize> sizeOf, DateTimeOffset now)
    {
        var fresh = new OperationRow(Guid.NewGuid().ToString("N"), OperationKind.Regions, Node: null, now);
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
