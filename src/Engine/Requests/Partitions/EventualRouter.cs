using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Eventual;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Partitions;

/// <summary>
/// The data operations of eventual keyspaces. Keyspace and key give the partition; one of its replicas coordinates,
/// this node's own if there is one. A write goes to a second replica only if the first certainly did nothing
/// (<see cref="WriteForwarding"/>), a read to any that answers. Replicas of this region come first
/// (<see cref="RegionRouting"/>).
/// </summary>
/// <remarks>
/// It does not use the retry loop of strong ranges. That loop waits for one leader, which recognizes a retry by its id.
/// Here any replica will do, and none knows what the others have been asked.
/// </remarks>
internal sealed class EventualRouter(
    INodes nodes,
    EventualPartitions partitions,
    EventualTransport transport,
    ConflictSearch conflicts,
    ICatalog catalog,
    MetaRequests requests,
    RequestProfiler profiler,
    HybridLogicalClock clock,
    TimeProvider time
) : IEventualStore
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RepairPause = TimeSpan.FromMilliseconds(200);

    /// <summary>How long a read waits for a repair. That of a whole disk can take minutes.</summary>
    private static readonly TimeSpan RepairWait = TimeSpan.FromSeconds(3);

    /// <summary>
    /// A refused request is repeated while it has more time left than this, or more than a quarter of its time. An
    /// attempt that the deadline cuts off has an unknown outcome.
    /// </summary>
    private static readonly TimeSpan LeastTimeToRepeat = TimeSpan.FromSeconds(1);

    public ValueTask<EventualWriteResult> WriteAsync(
        string keyspace,
        EventualWrite write,
        EventualLevel level,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => WriteAsync(new(keyspace, write.Key, level, write, idempotency), timeout, cancellationToken);

    /// <summary>
    /// Has one replica coordinate puts of different keys, which are valid and lie in one partition. The result is that
    /// of the last put, or the failure of any.
    /// </summary>
    public ValueTask<EventualWriteResult> WriteManyAsync(
        string keyspace,
        EventualWrite[] puts,
        EventualLevel level,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => WriteAsync(new(keyspace, puts[0].Key, level, puts[0]) { Further = puts[1..] }, timeout, cancellationToken);

    public ValueTask<EventualReadResult> ReadAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        EventualLevel level,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        KeyLimits.Check(key) is { } invalid
            ? new(EventualReadResult.Failed(invalid))
            : RunAsync<EventualReadResult>(new(keyspace, key, level), timeout, cancellationToken);

    public async Task<ConflictPage> ListConflictsAsync(
        string keyspace,
        ConflictPosition? after,
        int limit,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        return await CheckKeyspaceAsync(keyspace, timeout, cancellationToken) is { } failure
                ? ConflictPage.Failed(failure)
            : catalog.Current!.FindActive(keyspace) is { } map
                ? await conflicts.RunAsync(map, after, limit, budget.Left, cancellationToken)
            : ConflictPage.Failed(Missing(keyspace));
    }

    public async Task<ConflictDismissal> DismissConflictAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        Dot winner,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        if ((KeyLimits.Check(key) ?? await CheckKeyspaceAsync(keyspace, timeout, cancellationToken)) is { } invalid)
            return ConflictDismissal.Failed(invalid);
        return partitions.Find(keyspace, key) is { } partition
            ? await conflicts.DismissAsync(partition, key, winner, budget.Left, cancellationToken)
            : ConflictDismissal.Failed(Missing(keyspace));
    }

    public async Task<Failure?> RepairAsync(RangeId partition, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (partitions.Find(partition) is null)
            await catalog.TryRefreshAsync(
                new TimeBudget(time, timeout).AtMost(RefreshTimeout),
                time,
                cancellationToken
            );
        if (partitions.Find(partition) is not { } found)
        {
            return catalog.Current?.FindRange(partition) is null
                ? Failure.NotApplied(ErrorCode.RangeNotFound, $"there is no range {partition}")
                : Failure.NotApplied(
                    ErrorCode.UnsupportedForFamily,
                    $"range {partition} belongs to a strong keyspace: its replicas follow one log"
                );
        }

        var asked = await Task.WhenAll(
            found
                .Configuration.All.Where(replica => nodes.IsUp(replica.Node))
                .Select(replica => transport.CallAsync<bool>(replica.Node, partition, new CompareRequest()))
                .Select(call => call.OrDefaultAsync(timeout, time, cancellationToken))
                .ToList()
        );
        return asked.Contains(true)
            ? null
            : Failure.NotApplied(ErrorCode.Unavailable, $"no replica of range {partition} responded");
    }

    /// <exception cref="GrainDbException">The keyspace does not exist, or is strong.</exception>
    public async Task<KeyspaceMap> RequireKeyspaceAsync(
        string keyspace,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        await CheckKeyspaceAsync(keyspace, timeout, cancellationToken) is { } failure
            ? throw new GrainDbException(failure)
            : catalog.Current!.FindActive(keyspace) ?? throw new GrainDbException(Missing(keyspace));

    /// <summary>Returns the replicas that count for a level: at level local those of the serving region.</summary>
    /// <exception cref="GrainDbException">The level cannot be met.</exception>
    public PartitionConfiguration RequireCounted(EventualPartition partition, EventualLevel level)
    {
        var configuration = partition.Configuration;
        var region = ServingRegion(partition);
        if ((LevelFailure(level, configuration) ?? RegionFailure(configuration, region, level)) is { } refusal)
            throw new GrainDbException(refusal);
        return level.Kind == EventualLevelKind.Local ? configuration.Within(region) : configuration;
    }

    private async ValueTask<EventualWriteResult> WriteAsync(
        Request request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var fence = new WriteFence(catalog);
        if ((KeyLimits.Check(request.Key) ?? fence.Refusal) is { } refused)
            return EventualWriteResult.Failed(refused);
        var result = await RunAsync<EventualWriteResult>(request, timeout, cancellationToken);
        clock.TryReceive(result.Version); // refused when the other clock is too far ahead
        return fence.Confirm(result);
    }

    /// <summary>
    /// The loop of attempts. Each asks one replica, and another follows only if certainly nothing happened. When all
    /// candidates have refused, and time may mend one of the refusals, a newer view gives the next candidates.
    /// </summary>
    private async ValueTask<T> RunAsync<T>(Request request, TimeSpan timeout, CancellationToken cancellationToken)
        where T : class, IFailable<T>
    {
        var budget = new TimeBudget(time, timeout);
        var route = await FindRouteAsync(request, budget, cancellationToken);
        T? refused = null;
        while (route.Refusal is null)
        {
            var result = await AttemptAsync<T>(request, route, budget, cancellationToken);
            if (route.Doubt is { } doubt && result.Failure is { Code: ErrorCode.UntimelyAttempt })
                return T.Failed(doubt);
            if (!WriteForwarding.AllowsAnother(result.Failure))
                return result;
            refused = refused is { Failure.Code: ErrorCode.RangeMoved } ? refused : result;
            if (route.Candidates.Count > 0 && !budget.IsOver)
                continue;
            var moved = refused.Failure is { Code: ErrorCode.RangeMoved } why ? why : null;
            var mayMend = moved is not null || (budget.Elapsed < RepairWait && LacksOnlyRepair(refused));
            if (
                !mayMend || !await TryWaitAsync(moved is null ? RepairPause : Pause, budget, timeout, cancellationToken)
            )
                return moved is null
                    ? refused
                    : T.Failed(moved with { Code = ErrorCode.Unavailable, RetryAfter = TimeSpan.FromSeconds(1) });
            (route, refused) = (await FindRouteAsync(request, budget, cancellationToken), null);
        }

        return T.Failed(route.Refusal);
    }

    /// <summary>A repair begins by itself, and can end while all replicas answer.</summary>
    private static bool LacksOnlyRepair(object refused) =>
        refused is EventualReadResult { Replicas: var votes }
        && votes.Any(vote => vote.Reply == EventualReply.NeedsRepair)
        && votes.All(vote => vote.Reply is EventualReply.Ok or EventualReply.NeedsRepair);

    /// <summary>Pauses, and asks for a newer view. Returns whether enough time is left to go on.</summary>
    private async Task<bool> TryWaitAsync(
        TimeSpan pause,
        TimeBudget budget,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (!await budget.TryPauseAsync(pause, cancellationToken))
            return false;
        await catalog.TryRefreshAsync(budget.AtMost(RefreshTimeout), time, cancellationToken);
        return budget.Left > LeastTimeToRepeat || budget.Left > timeout / 4;
    }

    /// <summary>Takes the next candidate off the route, and asks it.</summary>
    private async ValueTask<T> AttemptAsync<T>(
        Request request,
        Route route,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
        where T : IFailable<T>
    {
        var node = route.Candidates.Dequeue().Node;
        if (budget.IsOver)
            return T.Failed(Failure.NotApplied(ErrorCode.Unavailable, "no time is left"));
        if (request.Write is null && route.Candidates.Count > 0)
            budget = new(time, budget.Left / 2); // a silent replica must leave time for another
        var stamp = route.Doubt is null ? request.Idempotency : NotAfter.OnlyLookUp(request.Idempotency!);
        object message = request.Write is { } write
            ? new CoordinateWrite(route.Version, write, request.Level, stamp, budget.LeftForCallee)
            {
                Further = request.Further,
            }
            : new CoordinateRead(route.Version, request.Key, request.Level, budget.LeftForCallee);
        try
        {
            var timing = node == nodes.Self ? profiler.Begin(RangeRole.EventualReplica, "CoordinateAsync") : default;
            var running = timing.EndAfterAsync(transport.CallAsync<T>(node, route.Partition, message));
            return await running.WaitAsync(budget.Left, time, cancellationToken);
        }
        catch (Exception exception) when (nodes.IsCallFailure(exception))
        {
            return T.Failed(
                request.Write is null || EventualFaults.MintTwice
                    ? Failure.NotApplied(ErrorCode.Unavailable, $"node {node} did not respond to the read in time")
                    : nodes.ToFailure(exception, WriteForwarding.Unanswered(node))!
            );
        }
    }

    private async ValueTask<Route> FindRouteAsync(
        Request request,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var missing = await CheckKeyspaceAsync(request.Keyspace, budget.Left, cancellationToken);
        if (missing is not null || partitions.Find(request.Keyspace, request.Key) is not { } partition)
            return new() { Refusal = FindLostKeys(request) ?? missing ?? Missing(request.Keyspace) };
        var (configuration, region, level) = (partition.Configuration, ServingRegion(partition), request.Level);
        if ((LevelFailure(level, configuration) ?? RegionFailure(configuration, region, level)) is { } refusal)
            return new() { Refusal = refusal };
        var replicas = request.Idempotency is null
            ? RegionRouting.Candidates(configuration, region, level).All
            : [IdempotencyCoordinator.Of(configuration.Within(region), request.Key.Span)];
        var candidates = new Queue<ReplicaDescriptor>(WriteForwarding.Candidates(replicas, nodes.Self, nodes.IsUp));
        return candidates.Count > 0
            ? new(partition.Range.Id, configuration.Version, candidates)
            {
                Doubt = FindLostKeys(request) ?? FindOtherRegion(request, configuration, region),
            }
            : new() { Refusal = request.Write is null ? NoneAlive : WriteForwarding.NoReplica };
    }

    private Failure? FindLostKeys(Request request) =>
        request.IsRepetition ? catalog.FindLostKeys(request.Keyspace) : null;

    /// <summary>
    /// A node whose region has no replicas chooses among the other regions by their distance and health. So an earlier
    /// attempt of an increment may have gone to another region than this one does, and would count as well.
    /// </summary>
    private Failure? FindOtherRegion(Request request, PartitionConfiguration configuration, string serving) =>
        request is { IsRepetition: true, Write.Operation.Action: CrdtAction.Increment }
        && serving != nodes.Region
        && configuration.All.Any(replica => configuration.RegionOf(replica.Node) != serving)
        && !AttemptFaults.RepeatInAnyRegion
            ? Failure.Undecidable(
                $"region {serving} does not know this increment, but an earlier attempt may have reached another "
                    + $"region, because region {nodes.Region} has no replicas of '{request.Keyspace}'. "
                    + "This attempt did nothing"
            )
            : null;

    /// <summary>Looks the keyspace up if the view lacks it. Returns why it cannot be used, or null.</summary>
    private async ValueTask<Failure?> CheckKeyspaceAsync(
        string keyspace,
        TimeSpan left,
        CancellationToken cancellationToken
    )
    {
        if (left <= TimeSpan.Zero)
            return Failure.NotApplied(ErrorCode.Unavailable, "no time is left");
        try
        {
            return await requests.FindKeyspaceAsync(keyspace, left, cancellationToken) is not { } map
                    ? Missing(keyspace)
                : map.Keyspace.Family == KeyspaceFamily.Eventual ? null
                : Failure.NotApplied(ErrorCode.UnsupportedForFamily, $"keyspace '{keyspace}' is strong");
        }
        catch (GrainDbException exception)
        {
            return exception.Failure;
        }
    }

    private static Failure NoneAlive =>
        Failure.NotApplied(ErrorCode.Unavailable, "no replica of the partition is alive");

    private static Failure Missing(string keyspace) =>
        Failure.NotApplied(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{keyspace}'");

    private string? CutOffRegionOf(string node) => nodes.Health[node].CutOffRegion;

    private string ServingRegion(EventualPartition partition) =>
        partition.Configuration.Regions is null
            ? nodes.Region
            : RegionRouting.Choose(
                partition.Configuration,
                nodes.Region,
                RegionRouting.ByDistance(partition.Keyspace.Regions?.Copies ?? [], RoundTripTo),
                CutOffRegionOf
            );

    private TimeSpan? RoundTripTo(string region) =>
        catalog
            .Current!.Members.Where(member => member.Region == region)
            .Min(member => nodes.LeastRoundTripTo(member.Name) is { Ticks: > 0 } known ? known : (TimeSpan?)null);

    private Failure? RegionFailure(PartitionConfiguration configuration, string region, EventualLevel level) =>
        !nodes.Health.IsAnyCutOff ? null : RegionRouting.Refusal(configuration, region, level, CutOffRegionOf);

    private static Failure? LevelFailure(EventualLevel level, PartitionConfiguration configuration) =>
        level.Kind == EventualLevelKind.Count && (level.Count < 1 || level.Count > configuration.Members.Length)
            ? Failure.NotApplied(
                ErrorCode.InvalidRequest,
                $"{level.Count} replicas: the keyspace has {configuration.Members.Length} of each key"
            )
            : null;

    /// <summary>A read has no write.</summary>
    private readonly record struct Request(
        string Keyspace,
        ReadOnlyMemory<byte> Key,
        EventualLevel Level,
        EventualWrite? Write = null,
        IdempotencyStamp? Idempotency = null
    )
    {
        /// <inheritdoc cref="CoordinateWrite.Further"/>
        public EventualWrite[]? Further { get; init; }

        public bool IsRepetition => Idempotency is { FollowsUnanswered: true };
    }

    /// <summary>The replicas of one configuration that are still to be asked, or only why none can be.</summary>
    private readonly record struct Route(
        RangeId Partition,
        long Version,
        Queue<ReplicaDescriptor> Candidates,
        Failure? Refusal = null
    )
    {
        /// <summary>
        /// Set if these replicas may not know of an earlier attempt that took effect. They then only look the
        /// idempotency key up, and this is the answer if they do not have it.
        /// </summary>
        public Failure? Doubt { get; init; }
    }
}
