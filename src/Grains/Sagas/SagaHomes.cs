using GrainDb.Engine.Catalog;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Sagas;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ring;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Where sagas are. The id decides the keyspace for good: each further linked region has its own, and all other sagas
/// are in <c>system.sagas</c>. The grain lives in the present home of that keyspace, which a failover changes. Two
/// activations in two regions do no harm, because only one can append a row.
/// </summary>
internal sealed class SagaHomes(NodeOptions node, CatalogCache catalog, LiveNodes live, HealthMonitor health)
    : IGrainHomes
{
    public GrainType Type { get; } = GrainType.Create(GrainTypes.Saga);

    /// <inheritdoc cref="ISagaStore.OwnRegion"/>
    public string? OwnRegion =>
        live.HasRemoteNodes && !node.IsWitness && KeyspaceIn(node.Region) != SystemKeyspaces.Sagas ? node.Region : null;

    /// <summary>All keyspaces with logs of sagas. A new one comes last, so cursors of lists stay valid.</summary>
    public IReadOnlyList<KeyspaceMap> Keyspaces =>
        catalog.Current is { } snapshot
            ?
            [
                .. snapshot
                    .KeyspaceRows.Select(row => row.Keyspace)
                    .Where(keyspace => SystemKeyspaces.HasSagas(keyspace.Name))
                    .OrderBy(keyspace => (keyspace.Name != SystemKeyspaces.Sagas, keyspace.CreatedAt))
                    .ThenBy(keyspace => keyspace.Name, StringComparer.Ordinal)
                    .Select(keyspace => snapshot.FindActive(keyspace.Name))
                    .OfType<KeyspaceMap>(),
            ]
            : [];

    /// <summary>The keyspaces that the reachable further regions need for their sagas.</summary>
    public IEnumerable<KeyspaceDescriptor> Needed(CatalogSnapshot snapshot) =>
        snapshot
            .Regions.Where(region => NeedsOwn(snapshot, region) && !live.UnreachableRegions.Contains(region))
            .SelectMany(SystemKeyspaces.OfRegion);

    /// <summary>The keyspace of a saga's log. It may not exist yet.</summary>
    public string KeyspaceOf(string id) => KeyspaceIn(SagaId.RegionOf(id));

    /// <summary>The keyspace of the sagas whose ids name a region, or none.</summary>
    public string KeyspaceIn(string? region) =>
        region is not null
        && catalog.Current is { } snapshot
        && SystemKeyspaces.SagasOf(region) is var own
        && (snapshot.FindKeyspace(own) is not null || NeedsOwn(snapshot, region))
            ? own
            : SystemKeyspaces.Sagas;

    /// <summary>Returns why no saga can be at home in a region; null if one can, or no region is named.</summary>
    public Failure? CheckRegion(string? region) =>
        (region, catalog.Current) switch
        {
            (null, _) => null,
            (_, { } snapshot) => snapshot.Regions.ElementAtOrDefault(0) == region
            || KeyspaceIn(region) != SystemKeyspaces.Sagas
                ? null
                : Failure.NotApplied(
                    ErrorCode.RegionNotFound,
                    $"there is no region '{region}' that runs sagas; GET /v1/regions lists the regions"
                ),
            _ => Failure.NotApplied(
                ErrorCode.Unavailable,
                "sagas can name a region once this node has read the catalog"
            ),
        };

    /// <summary>When a saga's log was last failed over by force; zero if never.</summary>
    public Timestamp FailedOverAt(string id) =>
        catalog.Current?.FindActive(KeyspaceOf(id))?.Keyspace.FailedOverAt ?? Timestamp.Zero;

    /// <summary>Whether a keyspace is at home in another Orleans cluster.</summary>
    public bool IsRemote(KeyspaceMap map) => live.IsRemote(map.Ranges[0].Replicas[0].Node);

    public string? NodeFor(GrainId grain)
    {
        if (!live.HasRemoteNodes || catalog.Current is not { } snapshot)
            return null;
        var id = grain.Key.ToString();
        if (snapshot.FindActive(KeyspaceOf(id))?.Find(SagaKeys.Log(id)) is not { } range)
            // The grain waits there for its keyspace.
            return SagaId.RegionOf(id) is { } named ? live.EntranceTo(named, grain, health.View) : null;
        if (health.View.FindCutOff(range.Replicas) is { } cutOff)
            throw PlacementUnavailableException.OfRegion(cutOff);

        // A range that survives its home is led by the next voters in its order.
        var region = range
            .Nodes.Select(snapshot.RegionOf)
            .Prepend(snapshot.RuleOf(range)?.Home)
            .OfType<string>()
            .FirstOrDefault(each => !live.UnreachableRegions.Contains(each));
        return region is null ? null : live.EntranceTo(region, grain, health.View);
    }

    /// <summary>
    /// Regions that share one Orleans cluster cannot go on alone, so they need no keyspaces of their own.
    /// </summary>
    private bool NeedsOwn(CatalogSnapshot snapshot, string region) =>
        live.HasRemoteNodes
        && snapshot.Regions.ElementAtOrDefault(0) != region
        && snapshot.Members.Any(member =>
            member is { IsWitness: false, State: NodeState.Active } && member.Region == region
        );
}
