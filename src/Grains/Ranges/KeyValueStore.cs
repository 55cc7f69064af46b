using System.Buffers.Binary;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Time;
using GrainDb.Grains.Hosting;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Replicas;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Grains.Ranges;

/// <summary>
/// The data operations as this node offers them: keyspace and key give the range, the range gives its leader. A leader on this
/// node is asked directly first; everything else, and every second attempt, goes through <see cref="RangeCalls"/>.
/// </summary>
internal sealed class KeyValueStore(
    NodeOptions node, MetaCache meta, LocalRanges local, RangeCalls calls, ReadRouting routing, HybridLogicalClock clock, TimeProvider time) : IKeyValueStore
{
    /// <summary>Before a request with an idempotency key is sent again.</summary>
    private static readonly TimeSpan RepeatPause = TimeSpan.FromMilliseconds(100);

    public ValueTask<WriteResult> WriteAsync(string keyspace, KeyWrite write, WriteOptions options, TimeSpan timeout, CancellationToken cancellationToken) => options.Idempotency is null
        ? AttemptAsync(keyspace, write, options, timeout, cancellationToken)
        : WriteUntilKnownAsync(keyspace, write, options, timeout, cancellationToken);

    /// <summary>
    /// A range knows a request by its idempotency key, so one whose answer was lost, with its leader perhaps, is sent again: where it took effect, the first
    /// answer comes back. A refusal of the repetition says nothing of the first attempt, which may still be on its way.
    /// </summary>
    private async ValueTask<WriteResult> WriteUntilKnownAsync(string keyspace, KeyWrite write, WriteOptions options, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var budget = new TimeBudget(time, timeout);
        var first = await AttemptAsync(keyspace, write, options, timeout, cancellationToken);
        if (first.Failure is not { Outcome: Outcome.Unknown })
            return first;
        while (await budget.TryPauseAsync(RepeatPause, cancellationToken) && !budget.IsOver)
        {
            var again = await AttemptAsync(keyspace, write, options, budget.Left, cancellationToken);
            if (again.Failure is null or { Outcome: Outcome.Applied })
                return again;
            if (again.Failure is { Outcome: Outcome.NotApplied, Retryable: false })
                break;
        }

        return first;
    }

    private async ValueTask<WriteResult> AttemptAsync(string keyspace, KeyWrite write, WriteOptions options, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (KeyLimits.Check(write.Key) is { } invalid)
            return WriteResult.Failed(invalid);
        var budget = new TimeBudget(time, timeout);
        if (TryRoute(keyspace, write.Key, out var range, out var routingKey, out var leader) && !IsSystem(keyspace))
        {
            var request = RequestOf(range, routingKey);
            WriteResult result;
            try
            {
                result = await WithinAsync(leader.WriteAsync(request), timeout, cancellationToken);
            }
            catch (TimeoutException)
            {
                return WriteResult.Failed(Failure.Unknown(ErrorCode.OutcomeUnknown, "not durable in time; the write may still happen"));
            }

            if (result.Failure is not { Retryable: true, Code: not ErrorCode.Overloaded })
                return result;
        }

        return Seen(await calls.RunAsync(
            snapshot => Route(snapshot, keyspace, write.Key, out var found, out var key) is { } failure
                ? new(WriteResult.Failed(failure))
                : IsSystem(keyspace)
                    ? new(WriteResult.Failed(Failure.NotApplied(ErrorCode.Forbidden, $"keyspace {keyspace} is read-only to clients")))
                    : calls.Leader(found!.Id).WriteAsync(RequestOf(found, key)),
            isWrite: true,
            waitsForLeader: true,
            budget.Left,
            cancellationToken));

        RangeWrite RequestOf(RangeDescriptor range, ReadOnlyMemory<byte> key) => new([write with { Key = key }], range.Generation)
        {
            Level = options.Level,
            Patience = options.Level == WriteLevel.All ? budget.LeftForCallee : TimeSpan.Zero,
            Idempotency = options.Idempotency,
        };
    }

    public async ValueTask<ReadResult> ReadAsync(
        string keyspace,
        ReadOnlyMemory<byte> key,
        Timestamp asOf,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellationToken)
    {
        if (KeyLimits.Check(key) is { } invalid)
            return ReadResult.Failed(invalid);
        consistency = ReadRouting.For(asOf, consistency);

        // A leader that can answer at once is the freshest and nearest replica of all, whatever is asked for.
        if (TryRoute(keyspace, key, out var range, out var routingKey, out var leader) && leader.TryRead(RequestOf(range, routingKey)) is { } atOnce)
            return atOnce;

        // What waits or goes elsewhere does not do so in a thread that serves sockets, where the API leaves reads of a key.
        if (!Thread.CurrentThread.IsThreadPoolThread)
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        return await calls.RunAsync(
            snapshot => Route(snapshot, keyspace, key, out var found, out var routed) is { } failure
                ? new(ReadResult.Failed(failure))
                : routing.ReadAsync(found!, RequestOf(found!, routed)),
            isWrite: false,
            waitsForLeader: !consistency.LocalOnly,
            timeout,
            cancellationToken);

        RangeRead RequestOf(RangeDescriptor range, ReadOnlyMemory<byte> key) => new(key, asOf, range.Generation) { Consistency = consistency };
    }

    public ValueTask<HistoryResult> HistoryAsync(string keyspace, ReadOnlyMemory<byte> key, TimeSpan timeout, CancellationToken cancellationToken) =>
        HistoryAsync(keyspace, key, HistoryQuery.First, timeout, cancellationToken);

    public ValueTask<HistoryResult> HistoryAsync(string keyspace, ReadOnlyMemory<byte> key, HistoryQuery query, TimeSpan timeout, CancellationToken cancellationToken)
    {
        return KeyLimits.Check(key) is { } invalid
            ? new(HistoryResult.Failed(invalid))
            : calls.RunAsync(ReadAsync, isWrite: false, waitsForLeader: true, timeout, cancellationToken);

        async ValueTask<HistoryResult> ReadAsync(MetaSnapshot snapshot)
        {
            if (Route(snapshot, keyspace, key, out var range, out var routingKey) is { } failure)
                return HistoryResult.Failed(failure);
            if (snapshot.FindActive(keyspace) is { Keyspace: var found } && IsOfEarlierKeyspace(found, query.Before))
                return HistoryResult.Failed(EarlierKeyspace(found));
            var result = await calls.Leader(range!.Id).HistoryAsync(new RangeHistory(routingKey, range.Generation) { Before = query.Before, Limit = query.Limit });
            return KnowsPages(result) ? result
                : result.Versions.Count < KeyLimits.MaxHistoryVersions ? query.CutFrom(result)
                : HistoryResult.Failed(OnlyTheNewest);
        }

        bool KnowsPages(HistoryResult result) => result.Versions.Count <= query.Limit && (query.Before.IsZero || result.Versions.All(version => version.Version < query.Before));
    }

    public ValueTask<ScanResult> ScanAsync(string keyspace, ScanQuery query, ReadConsistency consistency, TimeSpan timeout, CancellationToken cancellationToken)
    {
        // What the session has seen may come from a node whose clock is ahead: a scan that names its own present must lie above it.
        clock.TryReceive(consistency.Seen);
        return calls.RunAsync(
            snapshot => snapshot.FindActive(keyspace) is not { } map ? new(ScanResult.Failed(NoKeyspace(keyspace)))
                : FamilyFailure(map) is { } failure ? new(ScanResult.Failed(failure))
                : !query.AsOf.IsZero && query.AsOf <= map.Keyspace.RestoredTo ? ScanRestoredAsync(map, query, consistency)
                : query.ResumeKey is not null && IsOfEarlierKeyspace(map.Keyspace, query.AsOf) ? new(ScanResult.Failed(EarlierKeyspace(map.Keyspace)))
                : new ScanPlan(map, query, consistency, clock, node.Name).RunAsync(routing),
            isWrite: false,
            waitsForLeader: !consistency.LocalOnly,
            timeout,
            cancellationToken);
    }

    /// <summary>
    /// Scans restored history. An earlier keyspace of this name may have served the same timestamp, so these resume keys end with the timestamp of this one's creation.
    /// </summary>
    private async ValueTask<ScanResult> ScanRestoredAsync(KeyspaceMap map, ScanQuery query, ReadConsistency consistency)
    {
        var mark = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(mark, map.Keyspace.CreatedAt.Value);
        if (query.ResumeKey is { } resume && !resume.AsSpan().EndsWith(mark))
            return ScanResult.Failed(EarlierKeyspace(map.Keyspace));
        var page = await new ScanPlan(map, query with { ResumeKey = query.ResumeKey?[..^mark.Length] }, consistency, clock, node.Name).RunAsync(routing);
        return page.ResumeKey is { } next ? page with { ResumeKey = [.. next, .. mark] } : page;
    }

    private bool TryRoute(string keyspace, ReadOnlyMemory<byte> key, out RangeDescriptor range, out ReadOnlyMemory<byte> routingKey, out RangeLeader leader)
    {
        if (meta.Current is { } snapshot && Route(snapshot, keyspace, key, out var found, out routingKey) is null && local.Find(found!.Id) is { } here)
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

    private static Failure? Route(MetaSnapshot snapshot, string keyspace, ReadOnlyMemory<byte> key, out RangeDescriptor? range, out ReadOnlyMemory<byte> routingKey)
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

    private static Failure? FamilyFailure(KeyspaceMap map) => map.Keyspace.Family == KeyspaceFamily.Strong
        ? null
        : Failure.NotApplied(ErrorCode.UnsupportedForFamily, $"keyspace '{map.Keyspace.Name}' is eventual: it offers single keys, and no scans, history, snapshots, transactions or change feeds");

    /// <summary>Whether a page ended in a keyspace that was deleted since, and whose name this one has now. Pages of restored history continue.</summary>
    private static bool IsOfEarlierKeyspace(KeyspaceDescriptor keyspace, Timestamp page) => page > keyspace.RestoredTo && page < keyspace.CreatedAt;

    private static Failure EarlierKeyspace(KeyspaceDescriptor keyspace) =>
        Failure.NotApplied(ErrorCode.SnapshotTooOld, $"keyspace '{keyspace.Name}' was deleted and created again: what the cursor continues is gone") with { GcThreshold = keyspace.CreatedAt };

    /// <summary>Leaders of earlier versions answer with all versions that they may, whatever page is asked for.</summary>
    private static Failure OnlyTheNewest =>
        Failure.NotApplied(ErrorCode.Unavailable, $"the leader is of an earlier version, which gives the newest {KeyLimits.MaxHistoryVersions} versions only; upgrade its node");

    private static Failure NoKeyspace(string keyspace) =>
        Failure.NotApplied(ErrorCode.KeyspaceNotFound, $"there is no keyspace '{keyspace}'");

    /// <summary>
    /// A commit on another node lifts this node's clock, so that a scan that begins here afterwards begins above it. A commit
    /// from a clock too far ahead is not followed; <c>ClockWatch</c> handles wrong clocks.
    /// </summary>
    private WriteResult Seen(WriteResult result)
    {
        clock.TryReceive(result.Version);
        return result;
    }

    private static bool IsSystem(string keyspace) => keyspace.StartsWith("system.", StringComparison.Ordinal);

    private ValueTask<T> WithinAsync<T>(ValueTask<T> running, TimeSpan timeout, CancellationToken cancellationToken) =>
        running.IsCompleted ? running : new(running.AsTask().WaitAsync(timeout, time, cancellationToken));
}
