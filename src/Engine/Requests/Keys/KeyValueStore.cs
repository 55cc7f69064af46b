using System.Buffers.Binary;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Queries;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Keys;

/// <summary>
/// Reads and writes of strong keys, as this node offers them. Keyspace and key give the range, and
/// <see cref="RangeRouter"/> takes the request to its leader.
/// </summary>
internal sealed class KeyValueStore(
    CatalogCache catalog,
    MetaRequests requests,
    INodes nodes,
    ILeaderHost host,
    RangeRouter router,
    ReadRouting routing,
    FailoverFence failovers,
    RefusalRanges refusals,
    CoordinatorContext context,
    TimeProvider time
) : IKeyValueStore
{
    public ValueTask<WriteResult> WriteAsync(
        string keyspace,
        KeyWrite write,
        WriteOptions options,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        options.Idempotency is { } stamp
            ? WriteStampedAsync(keyspace, write, options, stamp, new(time, timeout), cancellationToken)
            : RunWriteAsync(keyspace, write, options, timeout, cancellationToken);

    private ValueTask<WriteResult> WriteStampedAsync(
        string keyspace,
        KeyWrite write,
        WriteOptions options,
        IdempotencyStamp stamp,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) =>
        new FinalRefusal(refusals, stamp, [(keyspace, write.Key)], budget).WriteAsync(
            () => RunWriteAsync(keyspace, write, options, budget.Left, cancellationToken),
            cancellationToken
        );

    private async ValueTask<WriteResult> RunWriteAsync(
        string keyspace,
        KeyWrite write,
        WriteOptions options,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var fence = new WriteFence(catalog);
        if ((KeyLimits.Check(write.Key) ?? fence.Refusal) is { } refused)
            return WriteResult.Failed(refused);
        var budget = new TimeBudget(time, timeout);
        var view = catalog.Current;
        var first = view is null ? default : KeyRoute.Find(view, keyspace, write.Key);

        // Another node may just have added the readers.
        if (
            options.Level == WriteLevel.Regions
            && first.Range is { } known
            && CheckRegions(view!, known, options.Regions) is not null
        )
            await requests.TryRefreshAsync(budget.Left / 2, cancellationToken);

        // The only replica has no successor that could be asked, so its range need not remember an id. If it
        // refuses, the range may be getting more replicas, and the write takes the id after all.
        var id = catalog.NewWriteId();
        var isOnlyHere =
            options.Level != WriteLevel.Regions
            && first.Range is { Replicas.Length: 1 } only
            && host.FindLeader(only.Id) is not null;
        var createdAt = first.Keyspace?.CreatedAt;
        var result = await router.WriteAsync(
            new WriteAttempts(isOnlyHere ? WriteId.None : id, HasKey: options.Idempotency is not null),
            AttemptAsync,
            budget,
            cancellationToken,
            snapshot => [KeyRoute.Find(snapshot, keyspace, write.Key).Range],
            spareId: isOnlyHere ? id : WriteId.None
        );

        // A scan that begins here afterwards must begin above this commit. One from a clock that is too far ahead is
        // not followed: ClockWatch handles wrong clocks.
        context.Clock.TryReceive(result.Version);
        if (options.Level != WriteLevel.Quorum && result.Failure is null)
            result = WriteLevels.Require(options, result, catalog.Current!.RegionOf);
        return fence.Confirm(result);

        ValueTask<WriteResult> AttemptAsync(CatalogSnapshot snapshot, WriteAttempts sent)
        {
            var route = snapshot == view ? first : KeyRoute.Find(snapshot, keyspace, write.Key);
            if ((route.Failure ?? CheckWrite(snapshot, route.Range!, options)) is { } failure)
                return new(WriteResult.Failed(failure));

            // A later keyspace of the same name does not know the earlier attempts.
            if (sent.Unanswered is null)
                createdAt = route.Keyspace!.CreatedAt;
            else if (createdAt != route.Keyspace!.CreatedAt)
                return new(WriteResult.Failed(KeyRoute.NoKeyspace(keyspace)));
            return router
                .Leader(route.Range!.Id)
                .WriteAsync(RequestOf(write, options, route.Range, route.RoutingKey, sent, budget));
        }
    }

    private static Failure? CheckWrite(CatalogSnapshot snapshot, RangeDescriptor range, WriteOptions options) =>
        range.Keyspace.StartsWith("system.", StringComparison.Ordinal)
            ? Failure.NotApplied(ErrorCode.Forbidden, $"keyspace {range.Keyspace} is read-only to clients")
        : options.Level == WriteLevel.Regions ? CheckRegions(snapshot, range, options.Regions)
        : null;

    /// <summary>Refuses a number of regions that the range's rule can never give.</summary>
    private static Failure? CheckRegions(CatalogSnapshot snapshot, RangeDescriptor range, int wanted)
    {
        var rule = snapshot.RuleOf(range);
        var voting = rule is { Survive: Survival.Region } ? range.Nodes.Select(snapshot.RegionOf) : [];
        var most = rule is null ? 1 : voting.Append(rule.Home).Union(rule.Readers, StringComparer.Ordinal).Count();
        return wanted >= 1 && wanted <= most
            ? null
            : Failure.NotApplied(
                ErrorCode.InvalidRequest,
                $"regions={wanted}: keyspace '{range.Keyspace}' keeps this key in {most} region(s); "
                    + $"ask for 1 to {most}, or add readers"
            );
    }

    private RangeWrite RequestOf(
        KeyWrite write,
        WriteOptions options,
        RangeDescriptor range,
        ReadOnlyMemory<byte> routingKey,
        WriteAttempts attempts,
        TimeBudget budget
    ) =>
        new([write with { Key = routingKey }], range.Generation)
        {
            Level = options is { Level: WriteLevel.Regions, Regions: 1 } ? WriteLevel.Quorum : options.Level,
            Regions = options.Regions,
            Patience = options.Level == WriteLevel.Quorum ? TimeSpan.Zero : budget.LeftForCallee,
            Idempotency = catalog.GuardRepetition(options.Idempotency, range.Keyspace),
            NotAfter = options.NotAfter,
            Id = attempts.Id,
            IsRepetition = attempts.IsRepetition,
        };

    public ReadResult? TryRead(string keyspace, ReadOnlyMemory<byte> key) =>
        KeyLimits.Check(key) is null ? TryRead(keyspace, key, Timestamp.Zero, ReadConsistency.Linearizable) : null;

    public ValueTask<ReadResult> ReadAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        Timestamp asOf,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (KeyLimits.Check(key) is { } invalid)
            return new(ReadResult.Failed(invalid));
        consistency = ReadRouting.For(asOf, consistency);
        return TryRead(keyspace, key, asOf, consistency) is { } atOnce
            ? new(atOnce)
            : RouteReadAsync(keyspace, key, asOf, consistency, timeout, cancellationToken);
    }

    private static RangeRead RequestOf(KeyRoute route, Timestamp asOf, ReadConsistency consistency) =>
        new(route.RoutingKey, asOf, route.Range!.Generation) { Consistency = consistency };

    /// <summary>
    /// A leader that can answer at once is the freshest and nearest replica of all, whatever is asked for.
    /// </summary>
    private ReadResult? TryRead(string keyspace, ReadOnlyMemory<byte> key, Timestamp asOf, ReadConsistency consistency)
    {
        var timing = router.Profiler.Begin(RangeRole.Leader, nameof(IKeyRange.ReadAsync));
        if (
            catalog.Current is not { } view
            || KeyRoute.Find(view, keyspace, key) is not { Range: { } range } route
            || host.FindLeader(range.Id)?.TryRead(RequestOf(route, asOf, consistency)) is not { } result
        )
            return null;
        timing.End();
        return result;
    }

    private async ValueTask<ReadResult> RouteReadAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        Timestamp asOf,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        // The API leaves reads of a key in the thread that serves their socket.
        await nodes.LeaveSocketThreadAsync();
        return await router.RunAsync(
            KindOf(consistency),
            snapshot =>
            {
                var route = KeyRoute.Find(snapshot, keyspace, key);
                return route.Failure is { } failure
                    ? new(ReadResult.Failed(failure))
                    : routing.ReadAsync(route.Range!, RequestOf(route, asOf, consistency));
            },
            timeout,
            cancellationToken,
            snapshot => [KeyRoute.Find(snapshot, keyspace, key).Range]
        );
    }

    public ValueTask<HistoryResult> HistoryAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        HistoryQuery query,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        return KeyLimits.Check(key) is { } invalid
            ? new(HistoryResult.Failed(invalid))
            : router.RunAsync(RequestKind.Read, ReadAsync, timeout, cancellationToken, snapshot =>
                [KeyRoute.Find(snapshot, keyspace, key).Range]
            );

        async ValueTask<HistoryResult> ReadAsync(CatalogSnapshot snapshot)
        {
            var route = KeyRoute.Find(snapshot, keyspace, key);
            if (route.Failure is { } failure)
                return HistoryResult.Failed(failure);
            if (IsOfEarlierKeyspace(route.Keyspace!, query.Before))
                return HistoryResult.Failed(EarlierKeyspace(route.Keyspace!));
            return await router
                .Leader(route.Range!.Id)
                .HistoryAsync(
                    new RangeHistory(route.RoutingKey, route.Range.Generation)
                    {
                        Before = query.Before,
                        Limit = query.Limit,
                    }
                );
        }
    }

    public ValueTask<ScanResult> ScanAsync(
        string keyspace,
        ScanQuery query,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => ScanAsync(keyspace, query, values: null, consistency, timeout, cancellationToken);

    /// <summary>
    /// The page also ends after half of the time. <see cref="ScanPlan.IsBrief"/> tells where a brief one ends.
    /// </summary>
    public ValueTask<ScanResult> ScanAsync(
        string keyspace,
        ScanQuery query,
        ValueFilter? values,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellationToken,
        bool isBrief = false
    )
    {
        var pageTime = new TimeBudget(time, timeout / 2);

        // What the session has seen may come from a node whose clock is ahead: a scan that names its own present must
        // lie above it.
        context.Clock.TryReceive(consistency.Seen);
        return router.RunAsync(
            KindOf(consistency),
            snapshot =>
            {
                if (snapshot.FindActive(keyspace) is not { } map)
                    return new(ScanResult.Failed(KeyRoute.NoKeyspace(keyspace)));
                if ((KeyRoute.CheckFamily(map) ?? failovers.CheckSnapshot(snapshot, map, query.AsOf)) is { } failure)
                    return new(ScanResult.Failed(failure));
                if (!query.AsOf.IsZero && query.AsOf <= map.Keyspace.RestoredTo)
                    return ScanRestoredAsync(map, query, page => ReadAsync(map, page));
                if (query.ResumeKey is not null && IsOfEarlierKeyspace(map.Keyspace, query.AsOf))
                    return new(ScanResult.Failed(EarlierKeyspace(map.Keyspace)));
                return ReadAsync(map, query);
            },
            timeout,
            cancellationToken,
            snapshot => snapshot.FindActive(keyspace)?.Ranges ?? []
        );

        ValueTask<ScanResult> ReadAsync(KeyspaceMap map, ScanQuery page) =>
            new ScanPlan(map, page, consistency, context, routing)
            {
                Values = values,
                PageTime = pageTime,
                IsBrief = isBrief,
            }.RunAsync(cancellationToken);
    }

    /// <summary>
    /// Scans restored history. An earlier keyspace of this name may have served the same timestamp, so these resume
    /// keys end with the timestamp of this one's creation.
    /// </summary>
    private static async ValueTask<ScanResult> ScanRestoredAsync(
        KeyspaceMap map,
        ScanQuery query,
        Func<ScanQuery, ValueTask<ScanResult>> read
    )
    {
        var mark = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(mark, map.Keyspace.CreatedAt.Value);
        if (query.ResumeKey is { } resume && !resume.AsSpan().EndsWith(mark))
            return ScanResult.Failed(EarlierKeyspace(map.Keyspace));
        var page = await read(query with { ResumeKey = query.ResumeKey?[..^mark.Length] });
        return page.ResumeKey is { } next ? page with { ResumeKey = [.. next, .. mark] } : page;
    }

    private static RequestKind KindOf(ReadConsistency consistency) =>
        consistency.LocalOnly ? RequestKind.ReplicaRead : RequestKind.Read;

    /// <summary>
    /// Whether a page ended in a keyspace that was deleted since, and whose name this one has now. Pages of restored
    /// history continue.
    /// </summary>
    private static bool IsOfEarlierKeyspace(KeyspaceDescriptor keyspace, Timestamp page) =>
        page > keyspace.RestoredTo && page < keyspace.CreatedAt;

    private static Failure EarlierKeyspace(KeyspaceDescriptor keyspace) =>
        Failure.NotApplied(
            ErrorCode.SnapshotTooOld,
            $"keyspace '{keyspace.Name}' was deleted and created again: what the cursor continues is gone"
        ) with
        {
            GcThreshold = keyspace.CreatedAt,
        };
}
