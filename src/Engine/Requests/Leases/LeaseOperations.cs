using System.Text;
using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Leases;

/// <summary>
/// The life of a lease: alive → ended → removed. Any node may take any step, also again and beside another node. It
/// keeps no state. Ids must be valid.
/// </summary>
internal sealed class LeaseOperations(ILeaseRanges ranges)
{
    private const int DeletesAtOnce = 100;

    /// <summary>Stores a new lease. A repeated request gets the id of the first one.</summary>
    public async Task<LeaseResult> GrantAsync(
        string keyspace,
        string id,
        IdempotencyStamp? idempotency,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var lease = LeaseRows.Of(keyspace, id);
        var result = await ranges.WriteAsync(
            keyspace,
            [LeaseRows.Put(lease.Alive), LeaseRows.Put(lease.Head)],
            idempotency is null ? null : idempotency with { Answer = Encoding.ASCII.GetBytes(id) },
            budget,
            cancellationToken
        );
        return result.Failure is { } failure ? LeaseResult.Failed(failure)
            : result.IsRepeated
                ? Alive(Encoding.ASCII.GetString(result.Answer.Span), result.Version) with
                {
                    IsRepeated = true,
                }
            : Alive(id, result.Version);
    }

    /// <summary>Renews a lease with one conditional write.</summary>
    public async Task<LeaseResult> RenewAsync(
        string keyspace,
        string id,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var renewal = LeaseRows.Put(LeaseRows.Of(keyspace, id).Alive, LeaseRows.IfExists);
        var result = await ranges.WriteAsync(keyspace, [renewal], idempotency: null, budget, cancellationToken);
        return result.Failure is { } failure
            ? LeaseResult.Failed(LeaseReads.OfLease(failure))
            : Alive(id, result.Version);
    }

    /// <summary>
    /// Renews the lease of a lock, and reads meanwhile whether its key still has a version. The renewal does not
    /// depend on that read.
    /// </summary>
    public async Task<LeaseResult> RenewLockAsync(
        string keyspace,
        string id,
        LeasedKey key,
        Timestamp version,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var renewing = RenewAsync(keyspace, id, budget, cancellationToken);
        var read = await ranges.ReadAsync(key.Keyspace, key.Key, budget, cancellationToken);
        return await renewing with
        {
            IsHeld =
                read.Failure is null ? read.Found && read.Version == version
                : LeaseReads.IsKeyspaceGone(read.Failure) ? false
                : null,
        };
    }

    /// <summary>Reads a lease with the keys that still belong to it, by keyspace and key.</summary>
    public async Task<LeaseResult> FindAsync(
        string keyspace,
        string id,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var lease = LeaseRows.Of(keyspace, id);
        var list = await ranges.ListKeysAsync(lease, keysOnly: false, budget, cancellationToken);
        if (list.Failure is not null || list.Head.IsZero)
            return LeaseResult.Failed(LeaseReads.OfLease(list.Failure ?? LeaseReads.Ended));
        var (left, failure) = await ranges.FindLeftAsync(list.Rows, budget, cancellationToken);
        if (failure is not null)
            return LeaseResult.Failed(failure);

        // Last, so that no answer shows a lease alive whose end has already deleted keys.
        var alive = await ranges.ReadAsync(keyspace, lease.Alive, budget, cancellationToken);
        if (!alive.Found)
            return LeaseResult.Failed(LeaseReads.OfLease(alive.Failure ?? LeaseReads.Ended));
        var keys = list
            .Rows.Except(left)
            .Select(LeaseRows.KeyOf)
            .OrderBy(key => key.Keyspace, StringComparer.Ordinal)
            .ThenBy(key => key.Key, KeyComparer.Instance);
        return Alive(id, alive.Version) with { Keys = [.. keys] };
    }

    /// <summary>Ends a lease if it is alive, and deletes its keys.</summary>
    /// <returns>Null when its keys are gone.</returns>
    public Task<Failure?> EndAsync(
        string keyspace,
        string id,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) => EndAsync(LeaseRows.Of(keyspace, id), budget, cancellationToken);

    internal async Task<Failure?> EndAsync(LeaseRows lease, TimeBudget budget, CancellationToken cancellationToken)
    {
        var ended = await MarkEndedAsync(lease, LeaseRows.IfExists, budget, cancellationToken);
        if (ended.Failure is { Code: not ErrorCode.VersionMismatch } failure)
            return failure.Code == ErrorCode.KeyspaceNotFound ? null : failure;
        return await RemoveAsync(lease, budget, cancellationToken) is { } unfinished
            ? Failure.Unknown(
                ErrorCode.OutcomeUnknown,
                $"the lease has ended, but some keys may be left, which the database deletes later: {unfinished.Detail}"
            )
            : null;
    }

    /// <summary>
    /// The step that ends a lease. It waits for every undecided put with the lease, because these lock the head. So the
    /// list of keys is final afterwards.
    /// </summary>
    internal ValueTask<WriteResult> MarkEndedAsync(
        LeaseRows lease,
        WriteCondition condition,
        TimeBudget budget,
        CancellationToken cancellationToken
    ) =>
        ranges.WriteAsync(
            lease.Keyspace,
            [LeaseRows.Delete(lease.Alive, condition), LeaseRows.Delete(lease.Head), LeaseRows.Put(lease.Ended)],
            idempotency: null,
            budget,
            cancellationToken
        );

    /// <summary>Deletes the keys of an ended lease, and last its rows, so that a crash leaves the work to do.</summary>
    internal async Task<Failure?> RemoveAsync(LeaseRows lease, TimeBudget budget, CancellationToken cancellationToken)
    {
        var list = await ranges.ListKeysAsync(lease, keysOnly: false, budget, cancellationToken);
        if (list.Failure is not null)
            return list.Failure;

        // A range that is unavailable takes all the time, and must not keep the keys of the others.
        var failures = await Task.WhenAll(
            list.Rows.GroupBy(RangeOf).Select(rows => DeleteKeysAsync(rows, budget, cancellationToken))
        );
        if (Array.Find(failures, each => each is not null) is { } failure && !LeaseFaults.RemoveRowsEarly)
            return failure;
        KeyWrite[] rest = [LeaseRows.Delete(lease.Ended), .. list.Rows.Select(row => LeaseRows.Delete(row.Key))];
        return (await ranges.WriteAsync(lease.Keyspace, rest, idempotency: null, budget, cancellationToken)).Failure;
    }

    private RangeId? RangeOf(ScanItem row)
    {
        var (keyspace, key) = LeaseRows.KeyOf(row);
        return ranges.RangeOf(keyspace, key);
    }

    /// <summary>Deletes keys of one range, until one fails.</summary>
    private async Task<Failure?> DeleteKeysAsync(
        IEnumerable<ScanItem> rows,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        foreach (var chunk in rows.Chunk(DeletesAtOnce))
        {
            var failures = await Task.WhenAll(chunk.Select(row => DeleteKeyAsync(row, budget, cancellationToken)));
            if (Array.Find(failures, each => each is not null) is { } failure)
                return failure;
        }

        return null;
    }

    /// <summary>Deletes a key only if it has the version of its row. Otherwise it has left the lease.</summary>
    private async Task<Failure?> DeleteKeyAsync(ScanItem row, TimeBudget budget, CancellationToken cancellationToken)
    {
        var (keyspace, key) = LeaseRows.KeyOf(row);
        var delete = LeaseRows.Delete(
            key,
            LeaseFaults.DeleteWithoutVersion ? WriteCondition.None : LeaseRows.IfVersion(LeaseRows.VersionOfKey(row))
        );
        var result = await ranges.WriteAsync(keyspace, [delete], idempotency: null, budget, cancellationToken);
        return result.Failure is { Code: not ErrorCode.VersionMismatch } failure && !LeaseReads.IsKeyspaceGone(failure)
            ? failure
            : null;
    }

    private static LeaseResult Alive(string id, Timestamp renewedAt) =>
        new()
        {
            Id = id,
            TimeToLive = LeaseId.TimeToLiveOf(id),
            RenewedAt = renewedAt,
        };
}
