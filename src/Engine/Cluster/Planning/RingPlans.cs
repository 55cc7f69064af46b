using GrainDb.Engine.Catalog;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Engine.Planning;

/// <summary>Plans of the ring that can be carried out later.</summary>
internal static class RingPlans
{
    /// <summary>Newer plans push older ones out.</summary>
    private const int MaxKept = 100;

    /// <summary>Ranges that a refusal names.</summary>
    private const int MaxNamed = 10;

    public static readonly TimeSpan KeptFor = TimeSpan.FromHours(1);

    /// <summary>
    /// The nodes as the request wants them. A node that is removed leaves for good, when it holds nothing any more.
    /// </summary>
    /// <exception cref="GrainDbException">The request names a node that does not exist.</exception>
    public static IReadOnlyList<NodeRow> Apply(CatalogSnapshot snapshot, RingPlanRequest request)
    {
        var unknown = request
            .Remove.Concat(request.Weights.Keys)
            .FirstOrDefault(name => snapshot.FindNode(name) is null or { State: NodeState.Removed });
        if (unknown is not null)
            throw new GrainDbException(Failure.NotApplied(ErrorCode.InvalidRequest, $"there is no node '{unknown}'"));
        return
        [
            .. snapshot.Nodes.Select(row =>
                request.Remove.Contains(row.Name) ? row with { State = NodeState.Draining, IsLeaving = true }
                : request.Weights.TryGetValue(row.Name, out var weight) ? row with { Weight = weight }
                : row
            ),
            .. request.Add.Select(added => new NodeRow(
                added.Name,
                Guid.Empty,
                added.Region,
                added.Weight,
                NodeState.Active,
                Http: null
            )),
        ];
    }

    /// <summary>Why the other nodes cannot take all ranges of these; null if they can.</summary>
    public static string? WhyNotEmptied(
        CatalogSnapshot snapshot,
        IReadOnlyCollection<string> emptied,
        PlacementPlan placement
    )
    {
        if (RuleProgress.FindLastReaders(snapshot, emptied) is var (keyspace, region))
            return $"keyspace '{keyspace}' has readers in region {region}, which would have no active node; "
                + "change its regions first";
        var targets = placement.Ranges.ToDictionary(planned => planned.Range.Id, planned => planned.Target);
        var stuck = snapshot
            .Ranges.Where(range =>
                snapshot.FindActive(range.Keyspace) is not null
                && (targets.GetValueOrDefault(range.Id) ?? [.. range.Nodes]).Any(emptied.Contains)
            )
            .OrderBy(range => range.Id.Value)
            .ToList();
        if (stuck.Count == 0)
            return null;
        var named = string.Join(
            ", ",
            stuck.Take(MaxNamed).Select(range => $"{range.Id} ({range.Keyspace}, {range.Replicas.Length} replicas)")
        );
        return $"{stuck.Count} ranges need a replica on {string.Join(", ", emptied)}, "
            + $"because too few other nodes take ranges: {named}{(stuck.Count > MaxNamed ? ", …" : "")}";
    }

    /// <summary>Keeps a plan, and lets old ones go.</summary>
    public static IEnumerable<MetaChange> Keep(CatalogSnapshot snapshot, PlanRow plan) =>
        snapshot
            .Plans.OrderByDescending(kept => kept.MadeAt)
            .Where((kept, index) => index >= MaxKept - 1 || plan.MadeAt - kept.MadeAt > KeptFor)
            .Select(kept => MetaChange.Delete(MetaRows.PlanKey(kept.Id)))
            .Append(MetaChange.Put(MetaRows.PlanKey(plan.Id), plan));
}
