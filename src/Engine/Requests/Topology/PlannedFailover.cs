using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs.Moves;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Records;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;

namespace GrainDb.Engine.Topology;

/// <summary>
/// Gives what is at home in one region another home, while both answer. One write changes all rules. The ranges then
/// move as after any change of rules, so no write is lost.
/// </summary>
internal sealed class PlannedFailover(
    MetaRequests meta,
    INodes cluster,
    RuleMoves moves,
    IClusterTopology topology,
    TimeProvider time
)
{
    /// <summary>
    /// Begins it. The same request again changes nothing, and its operation ends when the ranges have arrived.
    /// </summary>
    /// <param name="region">The old home.</param>
    /// <param name="to">The new home.</param>
    /// <param name="keyspace">Only this keyspace; null for all, those of the system included.</param>
    /// <param name="cancellationToken">The caller gave up: it may still begin.</param>
    /// <exception cref="GrainDbException">It was refused, or the catalog did not answer.</exception>
    public async Task<OperationView> BeginAsync(
        string region,
        string to,
        string? keyspace,
        CancellationToken cancellationToken
    )
    {
        var operation = new OperationRow(
            cluster.NewId().ToString("N"),
            OperationKind.Failover,
            Node: null,
            time.GetUtcNow()
        )
        {
            Keyspace = keyspace,
        };
        var based = await meta.UpdateAsync(Decide, cancellationToken);
        try
        {
            await moves.GoOnAsync(cancellationToken);
            return await topology.GetOperationAsync(operation.Id, cancellationToken)
                ?? OperationRows.View(based, operation, waitingFor: null);
        }
        catch (GrainDbException)
        {
            // It has begun, and the balancer writes its moves.
            return OperationRows.View(based, operation, waitingFor: null);
        }

        MetaUpdate<CatalogSnapshot> Decide(CatalogSnapshot snapshot)
        {
            if (snapshot.Operations.Any(begun => begun.Id == operation.Id))
                return new(snapshot);
            var changed = Rewrite(snapshot, region, to, keyspace);
            string[] needed = changed.Exists(row => HasAllVotersIn(snapshot, row.Name, region)) ? [region, to] : [to];
            if (
                Array.Find(needed, name =>
                    !snapshot.Members.Any(node => node.Region == name && cluster.IsUp(node.Name))
                ) is
                { } silent
            )
                throw Failed(
                    ErrorCode.RegionUnreachable,
                    $"no node of region {silent} responds, and a planned failover needs both regions"
                );
            var rows = changed
                .Select(row => MetaChange.Put(row, KeyspaceState.Active))
                .Concat(OperationRow.ForgetOld(snapshot))
                .Append(MetaChange.Put(MetaRows.OperationKey(operation.Id), operation));
            return new(snapshot, rows);
        }
    }

    /// <summary>The keyspaces that have a rule with the old home, as they should be. Pure.</summary>
    /// <exception cref="GrainDbException">
    /// A region or the keyspace is unknown, or the new home cannot hold a keyspace.
    /// </exception>
    public static List<KeyspaceDescriptor> Rewrite(CatalogSnapshot snapshot, string region, string to, string? keyspace)
    {
        var rings = RegionRings.Of(snapshot);
        Check(snapshot, rings, region, to, keyspace);
        var changed = new List<KeyspaceDescriptor>();
        foreach (
            var row in snapshot.KeyspaceRows.Where(row =>
                row is { State: KeyspaceState.Active, Keyspace.Family: KeyspaceFamily.Strong }
                && (keyspace ?? row.Keyspace.Name) == row.Keyspace.Name
                && !SystemNames.HasEntries(row.Keyspace.Name) // they are built anew at the new home
            )
        )
        {
            if (
                SystemRegions.RegionsOf(snapshot, snapshot.FindKeyspace(row.Keyspace.Name)!) is not { } regions
                || RegionRules.AllRules(regions).All(rule => rule.Home != region)
            )
                continue;
            var isMeta = row.Keyspace.Name == SystemKeyspaces.Meta;
            var mayRead = !isMeta && rings.DataRegions.Contains(region, StringComparer.Ordinal);
            var rules = RegionRules
                .AllRules(regions)
                .Select(rule => rule.Home == region ? Rehome(rule, to, mayRead) : rule)
                .ToList();
            var moved = row.Keyspace with
            {
                Regions = regions with { Home = rules[0].Home, Readers = rules[0].Readers, Rules = rules[1..] },
                Generation = row.Keyspace.Generation + 1,
            };
            changed.Add(isMeta ? moved : Fit(snapshot, moved));
        }

        return changed;
    }

    /// <summary>Ranges that survive a region can leave it although it is silent.</summary>
    private static bool HasAllVotersIn(CatalogSnapshot snapshot, string keyspace, string region) =>
        RegionRules
            .AllRules(SystemRegions.RegionsOf(snapshot, snapshot.FindKeyspace(keyspace)!)!)
            .Any(rule => rule.Home == region && rule.Survive == Survival.Node);

    private static HomeRule Rehome(HomeRule rule, string to, bool oldHomeReads) =>
        rule with
        {
            Home = to,
            Readers = [.. rule.Readers.Where(reader => reader != to).Concat(oldHomeReads ? [rule.Home] : [])],
        };

    private static void Check(CatalogSnapshot snapshot, RegionRings rings, string region, string to, string? keyspace)
    {
        if (!snapshot.Regions.Contains(region, StringComparer.Ordinal))
            throw Failed(
                ErrorCode.RegionNotFound,
                $"there is no such region; the regions are {string.Join(", ", snapshot.Regions)}"
            );
        if (region == to)
            throw Failed(ErrorCode.InvalidRequest, $"to is '{to}', the region that is to be left; name another one");
        if (RegionRules.RegionProblem(rings, to, "to") is { } problem)
            throw Failed(ErrorCode.InvalidRequest, problem);
        if (keyspace is null)
            return;
        var map = snapshot.FindActive(keyspace)
            ?? throw Failed(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{keyspace}'");
        if (map.Keyspace.Family == KeyspaceFamily.Eventual)
            throw Failed(
                ErrorCode.UnsupportedForFamily,
                $"keyspace '{keyspace}' is eventual and has no home; change its regions instead"
            );
        if (
            SystemRegions.RegionsOf(snapshot, map) is { } regions
            && !RegionRules.AllRules(regions).Any(rule => rule.Home == region || rule.Home == to)
        )
            throw Failed(ErrorCode.InvalidRequest, $"no key of keyspace '{keyspace}' is at home in region {region}");
    }

    private static KeyspaceDescriptor Fit(CatalogSnapshot snapshot, KeyspaceDescriptor keyspace)
    {
        try
        {
            return KeyspacePatches.Fit(snapshot, keyspace);
        }
        catch (GrainDbException exception)
        {
            throw Failed(exception.Failure.Code, $"keyspace '{keyspace.Name}': {exception.Failure.Detail}");
        }
    }

    private static GrainDbException Failed(ErrorCode code, string detail) => new(Failure.NotApplied(code, detail));
}
