using GrainDb.Engine.Catalog;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Leases;
using GrainDb.Engine.Queries;
using GrainDb.Engine.State;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Deletions;

/// <summary>
/// Deletes the keys of an interval in steps, each of which is one transaction (docs/protocols/transactions.md).
/// <para>
/// A step lies in the range in which the rest of the interval begins, whose leader finds the keys itself. Only the
/// first step of an interval over several ranges scans here, so that a small deletion is one request wherever its keys
/// lie. The choice must not depend on the keys, because a repetition finds others, and must reach the range that
/// remembers its idempotency key.
/// </para>
/// </summary>
/// <param name="catalog">The node's view.</param>
/// <param name="keys">Scans for a step that this node coordinates.</param>
/// <param name="transactions">Commits the steps.</param>
/// <param name="bulk">Slows the steps down to what their indexes can follow.</param>
/// <param name="capacity">Has the size of a step.</param>
/// <param name="time">Measures the timeout.</param>
internal sealed class IntervalDeletions(
    ICatalog catalog,
    KeyValueStore keys,
    ClientTransactions transactions,
    BulkWrites bulk,
    RangeCapacity capacity,
    TimeProvider time
)
{
    /// <summary>A step over several ranges leaves an intent on each key, so it takes fewer keys.</summary>
    private const int LeaderKeysPerScannedKey = 10;

    private static readonly byte[] SmallestKey = [0];

    /// <inheritdoc cref="ITransactionStore.DeleteRangeAsync"/>
    public async Task<DeletionStep> StepAsync(
        string keyspace,
        ScanQuery interval,
        IdempotencyStamp? stamp,
        Func<TransactRequest, TransactRequest> sign,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        interval = interval with { AsOf = Timestamp.Zero, Reverse = false, KeysOnly = true };
        var first = FirstKeyOf(interval);
        var samePlace = interval.ResumeKey ?? [];

        // The two ways keep an idempotency key in different ranges, so a node that has just started must not guess.
        if (catalog.Current is null)
            await catalog.TryRefreshAsync(budget.Left, time, cancellationToken);
        var view = catalog.Current
            ?? throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.Unavailable,
                    "this node has just started, and has not read the catalog yet"
                )
            );
        return first is { } key && RunsAtLeader(view, keyspace, interval)
            ? await AskLeaderAsync(key)
            : await ScanAsync();

        async Task<DeletionStep> AskLeaderAsync(ReadOnlyMemory<byte> firstKey)
        {
            var result = await CommitAsync(RequestFor([firstKey]) with { Deletion = interval });

            // Without its number, the answer is that of a transaction, or has only the commit's timestamp.
            var resume = result.Increments is [not null] ? result.ResumeKey : samePlace;
            var deleted = CountDeleted(result) ?? 0;

            // An indexer passes a large step, but must follow the others.
            if (deleted < capacity.LargeDeletion)
                await bulk.WaitAfterDeletionAsync(keyspace, deleted, budget.Left, cancellationToken);
            return new(deleted, resume, result.CommitTimestamp, result.Repeated is not null);
        }

        async Task<DeletionStep> ScanAsync()
        {
            var query = interval with { Limit = Math.Max(1, capacity.DeletionKeys / LeaderKeysPerScannedKey) };
            var page = await keys.ScanAsync(
                keyspace,
                query,
                ReadConsistency.Linearizable,
                budget.Left,
                cancellationToken
            );
            var found = page.OrThrow().Items.Select(row => row.Key).ToList();

            // A repetition finds other keys. So each attempt also deletes the interval's first possible key, whose
            // range remembers the idempotency key.
            if (stamp is not null && first is { } anchor)
                found = [anchor, .. found.Where(each => !each.Span.SequenceEqual(anchor.Span))];
            if (found.Count == 0)
                return new(0, page.ResumeKey, page.ReadTimestamp, IsRepeated: false);
            var result = await CommitAsync(RequestFor(found) with { ReportsExisted = true });

            // The keys that a repetition found are still there. Where an answer lacks the number, the scan's is near.
            var isRepeated = result.Repeated is not null;
            var resume = isRepeated && page.Items.Count > 0 ? samePlace : page.ResumeKey;
            var deleted = CountDeleted(result) ?? (isRepeated ? 0 : page.Items.Count);
            return new(deleted, resume, result.CommitTimestamp, isRepeated);
        }

        TransactRequest RequestFor(List<ReadOnlyMemory<byte>> deleted) =>
            new()
            {
                Writes = deleted.ConvertAll(each => new TransactWrite(keyspace, Deletion(each), Increment: null)),
                Idempotency = stamp,
                StampsFirstWrite = true,
            };

        async Task<TransactResult> CommitAsync(TransactRequest request)
        {
            var left = await bulk.WaitForIndexesAsync(request.Writes, budget.Left, cancellationToken);
            return (await transactions.RunAsync(sign(request), left, cancellationToken)).OrThrow();
        }
    }

    /// <summary>Returns null if the answer does not tell. A stored answer may be that of the other way.</summary>
    private static int? CountDeleted(TransactResult result)
    {
        if (result.Increments is [{ } counted])
            return (int)counted;
        return result.Existed.Count > 0 ? result.Existed.Count(existed => existed) : null;
    }

    /// <summary>Null if the interval can have no key.</summary>
    private static ReadOnlyMemory<byte>? FirstKeyOf(ScanQuery interval)
    {
        var first = interval.Start.IsEmpty ? SmallestKey : interval.Start;
        if (interval.End is { } end && end.Span.SequenceCompareTo(first.Span) <= 0)
            return null;
        return first;
    }

    private static KeyWrite Deletion(ReadOnlyMemory<byte> key) =>
        new(key, WriteKind.Delete, Value: default, ContentType: "", WriteCondition.None, TimeToLive: null);

    private static bool RunsAtLeader(CatalogSnapshot view, string keyspace, ScanQuery interval)
    {
        // A leader of 0.7.0 would delete only the first key. The scan also tells what is wrong with a keyspace.
        if (
            !view.AllNodesKnow(NodeRow.FormatOf080)
            || view.FindActive(keyspace) is not { Keyspace.Family: KeyspaceFamily.Strong } map
        )
            return false;
        var (start, end) = ScanBounds.Of(interval, map.Keyspace.Partitioning);
        return interval.ResumeKey is [_, ..] || map.IndexOf(start) == map.LastIndexBelow(end);
    }
}
