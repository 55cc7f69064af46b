using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Engine.Jobs.Moves;
using GrainDb.Engine.Maintenance;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Ring;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Grains.Clocks;
using GrainDb.Grains.Node;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Ring;

namespace GrainDb.Grains.Nodes;

/// <summary>
/// Shows the ring, the nodes and the ranges: rows of the catalog joined with the reports of live nodes.
/// </summary>
internal sealed partial class ClusterView(
    NodeOptions node,
    MetaRequests meta,
    DatabaseMembership membership,
    NodeStorage storage,
    VolumeWatch volume,
    MemoryGuard memory,
    ClockWatch clocks,
    HybridLogicalClock clock,
    LiveNodes live,
    HealthMonitor health,
    RangeSizes sizes,
    CopyRoom room,
    MajorityCheck majorities,
    Elections elections,
    IGrainFactory grains,
    ILocalSiloDetails silo,
    TimeProvider time
) : IClusterView
{
    /// <summary>A node that does not report within this time is shown as unreachable.</summary>
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Before a range that had no leader is asked again.</summary>
    private static readonly TimeSpan ElectionRound = TimeSpan.FromMilliseconds(100);

    public async Task<RingView> GetRingAsync(CancellationToken cancellationToken) =>
        RingPlanner.View(
            await meta.RefreshUnlessCutOffAsync(cancellationToken),
            await sizes.AskAsync(cancellationToken)
        );

    public async Task<KeyLocationView> LocateAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        int replicas,
        CancellationToken cancellationToken
    )
    {
        var snapshot = await meta.RefreshUnlessCutOffAsync(cancellationToken);
        if (snapshot.FindActive(keyspace) is not { } map)
            throw Failed(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{keyspace}'");
        var routingKey = map.RoutingKeyOf(key);
        var range = map.Find(routingKey.Span);

        // In hash keyspaces every key has its own position on the ring. Otherwise a key has the position of its range.
        var place = map.Keyspace.Partitioning == KeyspacePartitioning.Hash ? routingKey.ToArray() : range.RingKey;
        var token = RingRange.TokenOf(keyspace, map.Keyspace.Partitioning, place);
        var walk = snapshot
            .Rings.GetValueOrDefault(snapshot.RegionOf(range.Replicas[0].Node) ?? node.Region)
            ?.GetNodes(token, replicas)
            ?? [];
        var family = map.Keyspace.Family;
        var leader =
            family == KeyspaceFamily.Strong
                ? RangeStatusBuilder
                    .Build(range, family, await CollectReportsAsync(range.Nodes, cancellationToken))
                    .Leader
                : null;
        return new KeyLocationView(keyspace, token.ToString("x16"), range.Id.Value, [.. range.Nodes], walk, leader);
    }

    public async Task<RingDistributionView> GetDistributionAsync(
        int keys,
        int replicas,
        CancellationToken cancellationToken
    )
    {
        var snapshot = await meta.RefreshAsync(cancellationToken);
        var ring = snapshot.Rings.GetValueOrDefault(node.Region)
            ?? throw Failed(ErrorCode.Unavailable, $"region {node.Region} has no active nodes");
        return ring.Distribution(
            Enumerable.Range(0, keys).Select(index => HashRing.Token($"sample/{index}")),
            replicas
        );
    }

    public async Task<RingPlanView> PlanAsync(RingPlanRequest request, CancellationToken cancellationToken)
    {
        var sizeOf = await sizes.AskAsync(cancellationToken);
        var made = await meta.UpdateAsync(Decide, cancellationToken);
        return made with
        {
            ForecastSeconds = sizes.ForecastSeconds(made.Moves.Select(move => move.To is null ? 0 : move.Bytes)),
        };

        MetaUpdate<RingPlanView> Decide(CatalogSnapshot snapshot)
        {
            var (plan, placement) = RingPlanner.Plan(snapshot, request, sizeOf);
            var row = new PlanRow(plan.Id, time.GetUtcNow(), request, placement.Fingerprint());
            return new(plan, RingPlans.Keep(snapshot, row));
        }
    }

    public async Task<IReadOnlyList<NodeView>> GetNodesAsync(CancellationToken cancellationToken)
    {
        var snapshot = await meta.RefreshAsync(cancellationToken);
        var reports = await CollectReportsAsync(snapshot.Members.Select(row => row.Name), cancellationToken);
        return
        [
            .. snapshot
                .Members.OrderBy(row => row.Name, StringComparer.Ordinal)
                .Select(row =>
                {
                    var address = live.Find(row.Name);
                    return new NodeView(
                        row.Name,
                        row.Region,
                        row.Weight,
                        row.State,
                        address is not null,
                        row.Incarnation.ToString(),
                        row.Http,
                        address?.ToParsableString(),
                        snapshot.Ranges.Count(range => (range.On(row.Name) ?? range.ReaderOn(row.Name)) is not null),
                        reports[row.Name]?.Replicas.Count(replica => replica.Role == ReplicaRole.Leader) ?? 0
                    )
                    {
                        Version = reports[row.Name]?.Version,
                        MemoryFull = reports[row.Name]?.MemoryFull,
                        Load = reports[row.Name]?.Load,
                        Storage = reports[row.Name]?.Storage,
                        Settings = row.Settings,
                    };
                }),
        ];
    }

    public async Task<IReadOnlyList<RangeStatus>> GetRangesAsync(
        string? keyspace,
        bool unhealthyOnly,
        CancellationToken cancellationToken
    )
    {
        var snapshot = await meta.RefreshUnlessCutOffAsync(cancellationToken);
        if (keyspace is not null && snapshot.FindActive(keyspace) is null)
            throw Failed(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{keyspace}'");
        var ranges = snapshot
            .Ranges.Where(range => keyspace is null || range.Keyspace == keyspace)
            .OrderBy(range => range.Id.Value)
            .ToList();
        var statuses = await BuildStatusesAsync(snapshot, ranges, cancellationToken);
        return [.. unhealthyOnly ? statuses.Where(RangeStatusBuilder.IsUnhealthy) : statuses];
    }

    public async Task<RangeStatus> GetRangeAsync(RangeId range, CancellationToken cancellationToken)
    {
        var snapshot = await meta.RefreshUnlessCutOffAsync(cancellationToken);
        var descriptor = snapshot.FindRange(range)
            ?? throw Failed(ErrorCode.RangeNotFound, $"there is no range {range}");
        return (await BuildStatusesAsync(snapshot, [descriptor], cancellationToken)).Single();
    }

    private async Task<IEnumerable<RangeStatus>> BuildStatusesAsync(
        CatalogSnapshot snapshot,
        List<RangeDescriptor> ranges,
        CancellationToken cancellationToken
    )
    {
        var asking = room.FindRefusedAsync(cancellationToken);
        var reports = await CollectReportsAsync(
            ranges.SelectMany(range => range.AllReplicas, (_, replica) => replica.Node).Distinct(),
            cancellationToken
        );
        var refused = await asking;
        return RangeStatusBuilder
            .BuildAll(snapshot, ranges, reports)
            .Select(status => status with { WaitingFor = refused[status.Descriptor.Id].FirstOrDefault() });
    }

    public async Task TransferLeaderAsync(RangeId range, string target, CancellationToken cancellationToken)
    {
        await meta.UpdateAsync(Prefer, cancellationToken);
        await grains
            .GetGrain<IKeyRangeGrain>(range.Value)
            .TransferLeaderAsync(target)
            .WaitAsync(cancellationToken)
            .OrThrowAsync(Unanswered);

        IEnumerable<MetaChange> Prefer(CatalogSnapshot snapshot)
        {
            var descriptor = snapshot.FindRange(range)
                ?? throw Failed(ErrorCode.RangeNotFound, $"there is no range {range}");
            if (FamilyOf(snapshot, descriptor) == KeyspaceFamily.Eventual)
                throw Failed(
                    ErrorCode.UnsupportedForFamily,
                    $"range {range} belongs to an eventual keyspace, which has no leaders"
                );
            if (descriptor.On(target) is not { } wanted)
                throw Failed(
                    ErrorCode.InvalidRequest,
                    $"node '{target}' has no replica of range {range}; "
                        + $"choose one of {string.Join(", ", descriptor.Nodes)}"
                );
            if (
                snapshot.FindKeyspace(descriptor.Keyspace)?.Keyspace.Regions is not null
                && snapshot.RuleOf(descriptor) is { } rule
                && snapshot.RegionOf(target) != rule.Home
            )
                throw Failed(
                    ErrorCode.InvalidRequest,
                    $"range {range} is at home in region {rule.Home}, and node '{target}' is not there; "
                        + "change the home instead"
                );
            if (live.Find(target) is null)
                throw Failed(ErrorCode.Unavailable, $"node {target} is down");

            // The first replica is the preferred leader, also after restarts. Routes stay valid, so the generation does
            // not change. The ranges of system keyspaces are in no group of leaders, and so need no mark.
            var pin = snapshot.FindKeyspace(descriptor.Keyspace) is { Keyspace.IsSystem: false } ? target : null;
            if (descriptor.Replicas[0] == wanted && descriptor.PinnedOn == pin)
                return [];
            var preferred = descriptor with
            {
                Replicas = [wanted, .. descriptor.Replicas.Where(replica => replica != wanted)],
                PinnedOn = pin,
            };
            return [MetaChange.Put(MetaRows.RangeKey(range), preferred)];
        }
    }

    public async Task<RangeDescriptor> SplitAsync(
        RangeId range,
        ReadOnlyMemory<byte>? key,
        CancellationToken cancellationToken
    )
    {
        while (true)
        {
            var snapshot = await meta.RefreshAsync(cancellationToken);
            var descriptor = snapshot.FindRange(range)
                ?? throw Failed(ErrorCode.RangeNotFound, $"there is no range {range}");
            if (FamilyOf(snapshot, descriptor) == KeyspaceFamily.Eventual)
                throw Failed(
                    ErrorCode.UnsupportedForFamily,
                    $"range {range} belongs to an eventual keyspace, whose partitions stay as they are"
                );
            var routingKey = key is { } at
                ? snapshot.FindKeyspace(descriptor.Keyspace)!.RoutingKeyOf(at).ToArray()
                : null;
            await majorities.RequireAsync(
                view => view.FindRange(range) is { } found ? [found] : [],
                $"range {range} is not split",
                cancellationToken
            );
            if ((await GetRangeAsync(range, cancellationToken)).Leader is { } leader)
            {
                try
                {
                    return await grains
                        .GetGrain<IRangeLeaderGrain>(new ReplicaKey(range, leader).ToString())
                        .SplitAsync(routingKey)
                        .WaitAsync(cancellationToken)
                        .OrThrowAsync(Unanswered);
                }
                catch (GrainDbException exception)
                    when (exception.Failure is { Code: ErrorCode.RangeMoved, Outcome: Outcome.NotApplied }
                        || NotLed.IsAnswer(exception.Failure, range, leader)
                    )
                {
                    // It has just handed the range over.
                }
            }

            elections.Demand(range, ElectionReason.Split);
            await Task.Delay(ElectionRound, time, cancellationToken);
        }
    }

    public async Task CheckpointAsync(RangeId range, CancellationToken cancellationToken)
    {
        var snapshot = await meta.RefreshAsync(cancellationToken);
        var descriptor = snapshot.FindRange(range)
            ?? throw Failed(ErrorCode.RangeNotFound, $"there is no range {range}");
        if (FamilyOf(snapshot, descriptor) == KeyspaceFamily.Eventual)
        {
            var there = descriptor
                .Nodes.Where(name => live.Find(name) is not null)
                .Select(name => grains.GetGrain<IEventualReplicaGrain>(new ReplicaKey(range, name).ToString()));
            await Task.WhenAll(there.Select(replica => replica.CheckpointAsync()).ToList())
                .WaitAsync(cancellationToken)
                .OrThrowAsync(Unanswered);
            return;
        }

        await CommandAsync(range, grain => grain.CheckpointAsync(), cancellationToken);
    }

    public async Task<ReplicaCheck> CheckReplicasAsync(RangeId from, CancellationToken cancellationToken)
    {
        // Each opening reads a log and a checkpoint, and competes with requests for the disk.
        const int rangesAtOnce = 16;
        var snapshot = await meta.RefreshAsync(cancellationToken);
        var left = snapshot
            .Ranges.Where(range => range.Id.Value >= from.Value)
            .Where(range => range.Id == RangeId.Meta || snapshot.FindActive(range.Keyspace) is not null)
            .OrderBy(range => range.Id.Value)
            .ToList();
        var problems = await Task.WhenAll(
            left.Take(rangesAtOnce)
                .SelectMany(range => range.AllReplicas, (range, replica) => (replica.Node, range.Id))
                .GroupBy(replica => replica.Node, replica => replica.Id, StringComparer.Ordinal)
                .Select(ranges => CheckOnAsync(ranges.Key, [.. ranges]))
        );
        return new(
            Math.Min(left.Count, rangesAtOnce),
            [.. problems.SelectMany(ofNode => ofNode).OrderBy(problem => problem.Range)],
            left.ElementAtOrDefault(rangesAtOnce)?.Id.Value
        );

        async Task<ReplicaProblem[]> CheckOnAsync(string name, RangeId[] ranges)
        {
            if (live.Find(name) is null)
                return Unchecked("the node is down");
            try
            {
                return await health
                    .UnlessSilentAsync(name, grains.GetGrain<INodeGrain>(name).CheckReplicasAsync(ranges))
                    .WaitAsync(cancellationToken);
            }
            catch (Exception) when (!cancellationToken.IsCancellationRequested)
            {
                return Unchecked("the node does not respond");
            }

            ReplicaProblem[] Unchecked(string why) =>
                Array.ConvertAll(ranges, range => new ReplicaProblem(range.Value, name, IsDamaged: false, why));
        }
    }

    public async Task AllowWritesAsync(CancellationToken cancellationToken)
    {
        while (await meta.RefreshAsync(cancellationToken) is { Catalog: { AwaitedNodes: not null } row } snapshot)
            await meta.TryChangeAsync(snapshot, row with { AwaitedNodes = null }, [], cancellationToken);
    }

    public async Task<IReadOnlyList<RangeId>> CollectGarbageAsync(CancellationToken cancellationToken)
    {
        // A leader counts the retention back from its own clock, which may be behind this one.
        var asked = clock.Now().Add(-clock.MaxOffset);
        var snapshot = await meta.RefreshAsync(cancellationToken);
        var ranges = await GetRangesAsync(null, unhealthyOnly: false, cancellationToken);
        HashSet<RangeId> pending = [];
        Failure? first = null;
        foreach (var range in ranges)
        {
            var id = range.Descriptor.Id;
            if (
                snapshot.FindKeyspace(range.Descriptor.Keyspace)?.Keyspace
                is not { Family: KeyspaceFamily.Strong } keyspace
            )
                continue;
            try
            {
                if (range.Leader is null || await CollectAsync(id, cancellationToken) < asked.Add(-keyspace.Retention))
                    pending.Add(id);
            }
            catch (GrainDbException exception) when (!cancellationToken.IsCancellationRequested)
            {
                // The next range may free the room that this one lacks. One that was deleted meanwhile has no garbage.
                if (first is null && !await IsDeletedAsync(id, cancellationToken))
                    first = exception.Failure;
            }
        }

        if (first is not null)
            throw new GrainDbException(first);

        // A range that was split off meanwhile may have taken its old versions along before they were collected.
        var after = await meta.RefreshAsync(cancellationToken);
        pending.UnionWith(
            after
                .Ranges.Concat(after.Splits.Select(split => split.New))
                .Where(range => after.FindKeyspace(range.Keyspace)?.Keyspace.Family == KeyspaceFamily.Strong)
                .Select(range => range.Id)
                .Except(snapshot.Ranges.Select(range => range.Id))
        );
        return [.. pending.OrderBy(id => id.Value)];
    }

    /// <returns>The threshold up to which the range has removed its old versions.</returns>
    private async Task<Timestamp> CollectAsync(RangeId range, CancellationToken cancellationToken)
    {
        var threshold = Timestamp.Zero;
        await CommandAsync(range, async grain => threshold = await grain.CollectGarbageAsync(), cancellationToken);
        return threshold;
    }

    /// <summary>Also true while its keyspace is being deleted. False if the catalog cannot be read.</summary>
    private async Task<bool> IsDeletedAsync(RangeId range, CancellationToken cancellationToken)
    {
        try
        {
            var snapshot = await meta.RefreshAsync(cancellationToken);
            return snapshot.FindRange(range) is not { } row
                || snapshot.FindKeyspace(row.Keyspace) is { State: KeyspaceState.Deleting or KeyspaceState.Closed };
        }
        catch (GrainDbException)
        {
            return false;
        }
    }

    private Task CommandAsync(RangeId range, Func<IKeyRangeGrain, Task> command, CancellationToken cancellationToken) =>
        command(grains.GetGrain<IKeyRangeGrain>(range.Value)).WaitAsync(cancellationToken).OrThrowAsync(Unanswered);

    public Task<string?> GetReadinessAsync(bool readsSuffice, CancellationToken cancellationToken) =>
        Task.FromResult(
            !live.IsActive(silo.SiloAddress)
                ? "the silo is not an active member of the cluster"
                : volume.Problem
                    ?? clocks.NotReadyReason
                    ?? membership.NotReady
                    ?? (readsSuffice ? null : storage.Room.FullReason ?? memory.FullReason)
        );

    /// <summary>
    /// Also waits for the clock: the node draws no timestamps before its first comparison, and serves no requests while
    /// its clock is off.
    /// </summary>
    public Task WaitUntilReadyAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(membership.FirstReady, clocks.FirstRight).WaitAsync(cancellationToken);

    private async Task<NodeReports> CollectReportsAsync(IEnumerable<string> nodes, CancellationToken cancellationToken)
    {
        var pending = nodes.ToDictionary(name => name, name => ReportAsync(name, cancellationToken));
        await Task.WhenAll(pending.Values);
        return new(pending.ToDictionary(pair => pair.Key, pair => pair.Value.Result));
    }

    /// <summary>Returns null if the node does not answer in time. Silence does not mean that it is healthy.</summary>
    private async Task<NodeReport?> ReportAsync(string name, CancellationToken cancellationToken)
    {
        if (live.Find(name) is null)
            return null;
        try
        {
            return await health
                .UnlessSilentAsync(name, grains.GetGrain<INodeGrain>(name).ReportAsync())
                .WaitAsync(ReportTimeout, time, cancellationToken);
        }
        catch (Exception) when (!cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }

    private static Failure Unanswered => Failure.Unknown(ErrorCode.OutcomeUnknown, "the range did not respond in time");

    private static KeyspaceFamily FamilyOf(CatalogSnapshot snapshot, RangeDescriptor range) =>
        snapshot.FindKeyspace(range.Keyspace)?.Keyspace.Family ?? KeyspaceFamily.Strong;

    private static GrainDbException Failed(ErrorCode code, string detail) => new(Failure.NotApplied(code, detail));
}
