using System.Buffers.Binary;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Ranges;

/// <summary>
/// The data operations as this node offers them: keyspace and key give the range, the range gives its leader. A leader
/// on this node is asked directly first; everything else, and every second attempt, goes through
/// <see cref="RangeCalls"/>.
/// </summary>
internal sealed class KeyValueStore(
    CatalogCache meta,
    MetaRequests requests,
    LocalRanges local,
    RangeCalls calls,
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
        var fence = new WriteFence(meta);
        if ((KeyLimits.Check(write.Key) ?? fence.Refusal) is { } refused)
            return WriteResult.Failed(refused);
        var budget = new TimeBudget(time, timeout);
        var view = meta.Current;
        if (
            TryRoute(keyspace, write.Key, out var range, out var routingKey, out var leader)
            && !IsSystem(keyspace)
            && options.Level != WriteLevel.Regions
        )
        {
            // The only replica has no successor that could be asked.
            var attempts = new WriteAttempts(
                range.Replicas.Length > 1 ? meta.NewWriteId() : WriteId.None,
                HasKey: options.Idempotency is not null
            );
            WriteResult result;
            try
            {
                result = await WithinAsync(
                    leader.WriteAsync(RequestOf(write, options, range, routingKey, attempts, budget)),
                    timeout,
                    cancellationToken
                );
            }
            catch (TimeoutException)
            {
                return WriteResult.Failed(
                    Failure.Unknown(ErrorCode.OutcomeUnknown, "not durable in time; the write may still happen")
                );
            }

            if (result.Failure is not { Retryable: true, Code: not (ErrorCode.Overloaded or ErrorCode.MemoryFull) })
                return fence.Confirm(
                    attempts.Settle(result, out attempts)
                        ?? await SendAsync(keyspace, write, options, attempts, view, budget, cancellationToken)
                );
        }

        // Another node may just have added the readers.
        if (
            options.Level == WriteLevel.Regions
            && view is not null
            && Route(view, keyspace, write.Key, out var known, out _) is null
            && CheckRegions(view, known!, options.Regions) is not null
        )
            await requests.TryRefreshAsync(budget.Left / 2, cancellationToken);
        return fence.Confirm(
            await SendAsync(
                keyspace,
                write,
                options,
                new WriteAttempts(meta.NewWriteId(), HasKey: options.Idempotency is not null),
                view,
                budget,
                cancellationToken
            )
        );
    }

    /// <summary>
    /// Sends a write to whoever leads. A repetition never goes to a later keyspace of the same name, which does not
    /// know the earlier attempts.
    /// </summary>
    private async ValueTask<WriteResult> SendAsync(
        string keyspace,
        KeyWrite write,
        WriteOptions options,
        WriteAttempts attempts,
        CatalogSnapshot? firstView,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        return Seen(
            await calls.WriteAsync(attempts, AttemptAsync, budget, cancellationToken, snapshot =>
                [RangeOf(snapshot, keyspace, write.Key)]
            )
        );

        ValueTask<WriteResult> AttemptAsync(CatalogSnapshot snapshot, WriteAttempts sent)
        {
            if (Route(snapshot, keyspace, write.Key, out var range, out var routingKey) is { } failure)
                return new(WriteResult.Failed(failure));
            if (IsSystem(keyspace))
                return new(
                    WriteResult.Failed(
                        Failure.NotApplied(ErrorCode.Forbidden, $"keyspace {keyspace} is read-only to clients")
                    )
                );
            if (
                options.Level == WriteLevel.Regions
                && CheckRegions(snapshot, range!, options.Regions) is { } impossible
            )
                return new(WriteResult.Failed(impossible));
            if (sent.Unanswered is null)
                firstView = snapshot;
            else if (
                firstView?.FindActive(keyspace)?.Keyspace.CreatedAt != snapshot.FindActive(keyspace)!.Keyspace.CreatedAt
            )
                return new(WriteResult.Failed(NoKeyspace(keyspace)));
            return calls.Leader(range!.Id).WriteAsync(RequestOf(write, options, range, routingKey, sent, budget));
        }
    }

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

    private static RangeWrite RequestOf(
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
            Idempotency = options.Idempotency,
            Id = attempts.Id,
            IsRepetition = attempts.IsRepetition,
        };

    public async ValueTask<ReadResult> ReadAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        Timestamp asOf,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (KeyLimits.Check(key) is { } invalid)
            return ReadResult.Failed(invalid);
        consistency = ReadRouting.For(asOf, consistency);

        // A leader that can answer at once is the freshest and nearest replica of all, whatever is asked for.
        if (
            TryRoute(keyspace, key, out var range, out var routingKey, out var leader)
            && leader.TryRead(RequestOf(range, routingKey)) is { } atOnce
        )
            return atOnce;

        // What waits or goes elsewhere does not do so in a thread that serves sockets, where the API leaves reads of a
        // key.
        if (!Thread.CurrentThread.IsThreadPoolThread)
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        return await calls.RunAsync(
            snapshot =>
                Route(snapshot, keyspace, key, out var found, out var routed) is { } failure
                    ? new(ReadResult.Failed(failure))
                    : routing.ReadAsync(found!, RequestOf(found!, routed)),
            isWrite: false,
            waitsForLeader: !consistency.LocalOnly,
            timeout,
            cancellationToken,
            snapshot => [RangeOf(snapshot, keyspace, key)]
        );

        RangeRead RequestOf(RangeDescriptor range, ReadOnlyMemory<byte> key) =>
            new(key, asOf, range.Generation) { Consistency = consistency };
    }

    public ValueTask<HistoryResult> HistoryAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => HistoryAsync(keyspace, key, HistoryQuery.First, timeout, cancellationToken);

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
            : calls.RunAsync(ReadAsync, isWrite: false, waitsForLeader: true, timeout, cancellationToken, snapshot =>
                [RangeOf(snapshot, keyspace, key)]
            );

        async ValueTask<HistoryResult> ReadAsync(CatalogSnapshot snapshot)
        {
            if (Route(snapshot, keyspace, key, out var range, out var routingKey) is { } failure)
                return HistoryResult.Failed(failure);
            if (snapshot.FindActive(keyspace) is { Keyspace: var found } && IsOfEarlierKeyspace(found, query.Before))
                return HistoryResult.Failed(EarlierKeyspace(found));
            return await calls
                .Leader(range!.Id)
                .HistoryAsync(
                    new RangeHistory(routingKey, range.Generation) { Before = query.Before, Limit = query.Limit }
                );
        }
    }

    public ValueTask<ScanResult> ScanAsync(
        string keyspace,
        ScanQuery query,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        // What the session has seen may come from a node whose clock is ahead: a scan that names its own present must
        // lie above it.
        context.Clock.TryReceive(consistency.Seen);
        return calls.RunAsync(
            snapshot =>
                snapshot.FindActive(keyspace) is not { } map ? new(ScanResult.Failed(NoKeyspace(keyspace)))
                : (FamilyFailure(map) ?? failovers.CheckSnapshot(snapshot, map, query.AsOf)) is { } failure
                    ? new(ScanResult.Failed(failure))
                : !query.AsOf.IsZero && query.AsOf <= map.Keyspace.RestoredTo
                    ? ScanRestoredAsync(map, query, consistency, cancellationToken)
                : query.ResumeKey is not null && IsOfEarlierKeyspace(map.Keyspace, query.AsOf)
                    ? new(ScanResult.Failed(EarlierKeyspace(map.Keyspace)))
                : new ScanPlan(map, query, consistency, context, routing).RunAsync(cancellationToken),
            isWrite: false,
            waitsForLeader: !consistency.LocalOnly,
            timeout,
            cancellationToken,
            snapshot => snapshot.FindActive(keyspace)?.Ranges ?? []
        );
    }

    /// <summary>
    /// Scans restored history. An earlier keyspace of this name may have served the same timestamp, so these resume
    /// keys end with the timestamp of this one's creation.
    /// </summary>
    private async ValueTask<ScanResult> ScanRestoredAsync(
        KeyspaceMap map,
        ScanQuery query,
        ReadConsistency consistency,
        CancellationToken cancellationToken
    )
    {
        var mark = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(mark, map.Keyspace.CreatedAt.Value);
        if (query.ResumeKey is { } resume && !resume.AsSpan().EndsWith(mark))
            return ScanResult.Failed(EarlierKeyspace(map.Keyspace));
        var page = await new ScanPlan(
            map,
            query with
            {
                ResumeKey = query.ResumeKey?[..^mark.Length],
            },
            consistency,
            context,
            routing
        ).RunAsync(cancellationToken);
        return page.ResumeKey is { } next ? page with { ResumeKey = [.. next, .. mark] } : page;
    }

    private bool TryRoute(
        string keyspace,
        ReadOnlyMemory<byte> key,
        out RangeDescriptor range,
        out ReadOnlyMemory<byte> routingKey,
        out RangeLeader leader
    )
    {
        if (
            meta.Current is { } snapshot
            && Route(snapshot, keyspace, key, out var found, out routingKey) is null
            && local.Find(found!.Id) is { } here
        )
        {
            range = found;
            leader = here;
            return true;
        }

        range = null!;
        leader = null!;
        routingKey = default;
        return false;
    }

    private static Failure? Route(
        CatalogSnapshot snapshot,
        string keyspace,
        ReadOnlyMemory<byte> key,
        out RangeDescriptor? range,
        out ReadOnlyMemory<byte> routingKey
    )
    {
        if (snapshot.FindActive(keyspace) is not { } map)
        {
            range = null;
            routingKey = default;
            return NoKeyspace(keyspace);
        }

        if (FamilyFailure(map) is { } failure)
        {
            range = null;
            routingKey = default;
            return failure;
        }

        routingKey = map.RoutingKeyOf(key);
        range = map.Find(routingKey.Span);
        return null;
    }

    private static RangeDescriptor? RangeOf(CatalogSnapshot snapshot, string keyspace, ReadOnlyMemory<byte> key) =>
        Route(snapshot, keyspace, key, out var range, out _) is null ? range : null;

    private static Failure? FamilyFailure(KeyspaceMap map) =>
        map.Keyspace.Family == KeyspaceFamily.Strong
            ? null
            : Failure.NotApplied(
                ErrorCode.UnsupportedForFamily,
                $"keyspace '{map.Keyspace.Name}' is eventual: it offers single keys, and no scans, "
                    + "history, snapshots, transactions or change feeds"
            );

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

    private static Failure NoKeyspace(string keyspace) =>
        Failure.NotApplied(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{keyspace}'");

    /// <summary>
    /// A commit on another node lifts this node's clock, so that a scan that begins here afterwards begins above it. A
    /// commit from a clock too far ahead is not followed; <c>ClockWatch</c> handles wrong clocks.
    /// </summary>
    private WriteResult Seen(WriteResult result)
    {
        context.Clock.TryReceive(result.Version);
        return result;
    }

    private static bool IsSystem(string keyspace) => keyspace.StartsWith("system.", StringComparison.Ordinal);

    private ValueTask<T> WithinAsync<T>(ValueTask<T> running, TimeSpan timeout, CancellationToken cancellationToken) =>
        running.IsCompleted ? running : new(running.AsTask().WaitAsync(timeout, time, cancellationToken));
}
