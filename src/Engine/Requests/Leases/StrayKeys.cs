using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Leases;

/// <summary>
/// Makes sure that keys which were put with a lease go with it, also if the lease's rows lack them. It deletes the keys
/// of a lease that is not alive. A living lease gets the missing rows, because its holder may count on the keys and
/// their versions.
/// </summary>
/// <remarks>
/// Each write requires the version that was seen. So it may run at any time, twice, and beside the lease's end.
/// </remarks>
/// <param name="ranges">The database.</param>
/// <param name="maxKeys">Most keys of a lease. Keys that find no room in it are deleted.</param>
internal sealed class StrayKeys(ILeaseRanges ranges, int maxKeys)
{
    private const int KeysAtOnce = 100;

    private long _deleted;
    private long _rejoined;

    /// <summary>How many keys it has deleted.</summary>
    public long Deleted => Interlocked.Read(ref _deleted);

    /// <summary>How many keys it has given back to their leases.</summary>
    public long Rejoined => Interlocked.Read(ref _rejoined);

    /// <summary>Decides about keys of one keyspace whose versions name one lease.</summary>
    /// <returns>Null if none of these versions can outlive the lease.</returns>
    public async Task<Failure?> SettleAsync(
        LeaseRows lease,
        string keyspace,
        IEnumerable<ScanItem> keys,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        List<ScanItem> open = [.. keys];
        while (open.Count > 0)
        {
            if (budget.IsOver)
                return Failure.NotApplied(ErrorCode.Unavailable, $"the time was up before {lease.Digest} had its keys");
            var list = await ranges.ListKeysAsync(lease, keysOnly: false, budget, cancellationToken);
            if (list.Failure is { Code: not ErrorCode.KeyspaceNotFound } unread)
                return unread;

            // This row decides whether the lease lives. Damage can take it without the head, or the head without it.
            var alive = await ranges.ReadAsync(lease.Keyspace, lease.Alive, budget, cancellationToken);
            if (alive.Failure is { Code: not ErrorCode.KeyspaceNotFound } unknown)
                return unknown;
            if (!alive.Found)
                return (list.Head.IsZero ? null : await EndAsync(lease, budget, cancellationToken))
                    ?? await DeleteAsync(keyspace, open, budget, cancellationToken);
            if (list.Head.IsZero)
            {
                KeyWrite[] head = [LeaseRows.Put(lease.Alive, LeaseRows.IfExists), LeaseRows.Put(lease.Head)];
                if (await TryWriteAsync(lease, head, budget, cancellationToken) is { } headless)
                    return headless;
                continue;
            }

            var rows = list.Rows.ToDictionary(row => row.Key, LeaseRows.VersionOfKey, KeyComparer.Instance);
            Timestamp ListedVersion(ScanItem key) => rows.GetValueOrDefault(lease.RowOf(keyspace, key.Key).Key);
            open.RemoveAll(key => ListedVersion(key) == key.Version);
            if (open.Count == 0)
                return null;
            var joining = open.Where(key => !ListedVersion(key).IsZero)
                .Concat(open.Where(key => ListedVersion(key).IsZero).Take(maxKeys - rows.Count))
                .Take(KeysAtOnce)
                .ToList();
            if (joining.Count == 0)
            {
                // A row stays when its key leaves. So a lease with few keys can have no room.
                var (left, unasked) = await ranges.FindLeftAsync(list.Rows, budget, cancellationToken);
                if (left.Count == 0)
                    return unasked ?? await DeleteAsync(keyspace, open, budget, cancellationToken);
                if (await TryWriteAsync(lease, lease.Removal(list.Head, left), budget, cancellationToken) is { } full)
                    return full;
                continue;
            }

            var request = Rejoin(lease, list.Head, keyspace, joining);
            var result = await ranges.TransactAsync(request, budget, cancellationToken);
            if (result.Failure is { } failure)
                return failure;
            if (result.Committed)
                Interlocked.Add(ref _rejoined, joining.Count);

            // A key with another version was written meanwhile, and that write has decided about it.
            var decided = joining.Where((_, index) => result.Committed || result.FailedChecks.Contains(index));
            open = [.. open.Except(decided)];
        }

        return null;
    }

    /// <summary>Otherwise puts could still join the lease, and no reaper would delete their keys.</summary>
    private async Task<Failure?> EndAsync(LeaseRows lease, TimeBudget budget, CancellationToken cancellationToken) =>
        (
            await new LeaseOperations(ranges).MarkEndedAsync(lease, WriteCondition.None, budget, cancellationToken)
        ).Failure;

    /// <returns>Null also if a condition has failed, because the caller reads the rows again.</returns>
    private async Task<Failure?> TryWriteAsync(
        LeaseRows lease,
        KeyWrite[] rows,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var result = await ranges.WriteAsync(lease.Keyspace, rows, idempotency: null, budget, cancellationToken);
        return result.Failure is { Code: not ErrorCode.VersionMismatch } unwritten ? unwritten : null;
    }

    /// <summary>Like a put, it checks and writes the head. So the lease cannot end without seeing the rows.</summary>
    private static TransactRequest Rejoin(LeaseRows lease, Timestamp head, string keyspace, List<ScanItem> keys) =>
        new()
        {
            Checks =
            [
                .. keys.Select(key => HasVersion(keyspace, key.Key, key.Version)),
                HasVersion(lease.Keyspace, lease.Head, head),
            ],
            Writes =
            [
                .. keys.Select(key => lease.LateRowOf(keyspace, key.Key, key.Version))
                    .Append(LeaseRows.Put(lease.Head))
                    .Select(row => new TransactWrite(lease.Keyspace, row, Increment: null)),
            ],
        };

    private static TransactCheck HasVersion(string keyspace, ReadOnlyMemory<byte> key, Timestamp version) =>
        new(keyspace, key, CheckKind.VersionEquals, version, default);

    private async Task<Failure?> DeleteAsync(
        string keyspace,
        List<ScanItem> keys,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        foreach (var chunk in keys.Chunk(KeysAtOnce))
        {
            if (Array.Find(await Task.WhenAll(chunk.Select(DeleteOneAsync)), each => each is not null) is { } failure)
                return failure;
        }

        return null;

        async Task<Failure?> DeleteOneAsync(ScanItem key)
        {
            var delete = LeaseRows.Delete(key.Key, LeaseRows.IfVersion(key.Version));
            var result = await ranges.WriteAsync(keyspace, [delete], idempotency: null, budget, cancellationToken);
            if (result.Failure is null)
                Interlocked.Increment(ref _deleted);
            return result.Failure is { Code: not ErrorCode.VersionMismatch } unwritten ? unwritten : null;
        }
    }
}
