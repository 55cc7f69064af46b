using GrainDb.Engine.Records;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Leases;

/// <summary>
/// Puts with a lease. Such a put reads the lease's list of keys. Then one transaction checks that the list's head is
/// unchanged, and writes the key with its row. So no key joins a lease that has ended, and none beyond the limit.
/// </summary>
/// <param name="ranges">The database.</param>
/// <param name="keyspaceOf">Returns the keyspace of leases for a valid id.</param>
/// <param name="maxKeys">Most keys of a lease.</param>
/// <param name="time">Measures waits.</param>
internal sealed class LeasedWrites(ILeaseRanges ranges, Func<string, string> keyspaceOf, int maxKeys, TimeProvider time)
{
    private readonly LeasePutQueue _puts = new(time);

    /// <summary>Returns why a write cannot have the lease that it names; null if it can, or names none.</summary>
    public static Failure? Check(TransactWrite write) =>
        write switch
        {
            { Lease: null } => null,
            { IsPlain: false } or { Write.Kind: not WriteKind.Put } => Failure.NotApplied(
                ErrorCode.InvalidRequest,
                "only a put can have a lease"
            ),
            { Write.TimeToLive: not null } or { Write.ExpiresAt.IsZero: false } or { Write.KeepsExpiry: true } =>
                Failure.NotApplied(
                    ErrorCode.InvalidRequest,
                    "a put cannot have both a lease and a ttl: the key lives as long as its lease"
                ),
            _ => LeaseId.Check(write.Lease),
        };

    /// <summary>Runs a valid transaction in which at least one put names a lease.</summary>
    public async Task<TransactResult> TransactAsync(
        TransactRequest request,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var leases = request
            .Writes.Where(write => write.Lease is not null)
            .GroupBy(write => write.Lease!, StringComparer.Ordinal)
            .Select(puts => new Joining(LeaseRows.Of(keyspaceOf(puts.Key), puts.Key), [.. puts]))
            .ToList();
        return await AttemptAsync(request, leases, budget, cancellationToken)
            ?? await _puts.RunAsync(leases[0].Lease, RepeatAsync, budget, cancellationToken);

        // No pause is needed: an attempt is lost only because the list has changed, so somebody has made progress.
        async Task<TransactResult> RepeatAsync()
        {
            while (!budget.IsOver)
            {
                if (await AttemptAsync(request, leases, budget, cancellationToken) is { } result)
                    return result;
            }

            return TransactResult.Failed(Busy("other puts kept adding keys to the lease"));
        }
    }

    /// <summary>Stores one key as a valid plain put would, with its condition.</summary>
    public async Task<WriteResult> PutAsync(
        string id,
        string keyspace,
        KeyWrite put,
        IdempotencyStamp? idempotency,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var write = new TransactWrite(keyspace, put with { Condition = default }, Increment: null) { Lease = id };
        var digest = DigestOf(id);

        // The answer tells whether the key existed. So a put without a condition tries both, until one holds.
        var kind = put.Condition.Kind switch
        {
            ConditionKind.VersionEquals => CheckKind.VersionEquals,
            ConditionKind.Exists => CheckKind.Exists,
            _ => CheckKind.NotExists,
        };
        do
        {
            // Only a put that creates the key reads it. So a stored answer tells that too, and never has a value.
            var request = new TransactRequest
            {
                Checks = [new(keyspace, put.Key, kind, put.Condition.Version, default)],
                Reads = kind == CheckKind.NotExists ? [new(keyspace, put.Key, IsScan: false, End: null, Limit: 1)] : [],
                Writes = [write],
                Idempotency = idempotency,
            };
            var result = await TransactAsync(request, budget, cancellationToken);
            if (result.Failure is { } failure)
                return WriteResult.Failed(failure);
            if (result.Committed)
            {
                return new()
                {
                    Version = result.CommitTimestamp,
                    Existed = result.Reads.Count == 0,
                    IsRepeated = result.Repeated is not null,
                    LeaseDigest = digest,
                };
            }

            switch (put.Condition.Kind)
            {
                case ConditionKind.NotExists:
                    return Mismatch(result.Reads[0].Item!.Value.Version);
                case ConditionKind.Exists:
                    return Mismatch(Timestamp.Zero);
                case ConditionKind.VersionEquals:
                    var now = await ranges.ReadAsync(keyspace, put.Key, budget, cancellationToken);
                    return now.Failure is { } unread ? WriteResult.Failed(unread) : Mismatch(now.Version);
                default:
                    kind = kind == CheckKind.Exists ? CheckKind.NotExists : CheckKind.Exists;
                    break;
            }
        } while (!budget.IsOver);

        return WriteResult.Failed(Busy("others kept creating and deleting the key"));
    }

    /// <summary>Returns the keys that a valid transaction writes, with the head of each lease for its rows.</summary>
    internal IEnumerable<(string Keyspace, ReadOnlyMemory<byte> Key)> KeysOf(TransactRequest request)
    {
        foreach (var write in request.Writes)
        {
            yield return (write.Keyspace, write.Write.Key);
            if (write.Lease is { } id && LeaseRows.Of(keyspaceOf(id), id) is var lease)
                yield return (lease.Keyspace, lease.Head);
        }
    }

    /// <returns>Null if a list of keys has changed meanwhile. Nothing was written then.</returns>
    private async Task<TransactResult?> AttemptAsync(
        TransactRequest request,
        List<Joining> leases,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        List<TransactCheck> checks = [.. request.Checks];
        List<TransactWrite> writes = [.. request.Writes.Select(ForRange)];
        Failure? refusal = null;
        foreach (var (lease, puts) in leases)
        {
            var rows = Array.ConvertAll(puts, put => lease.RowOf(put.Keyspace, put.Write.Key));
            var list = await ranges.ListKeysAsync(lease, keysOnly: true, budget, cancellationToken);
            if (list.Failure is not null)
                return TransactResult.Failed(LeaseReads.OfLease(list.Failure));
            var keys = list
                .Rows.Select(row => row.Key)
                .Union(rows.Select(row => row.Key), KeyComparer.Instance)
                .Count();
            Failure? refused = null;
            if (list.Head.IsZero)
                refused = LeaseReads.Ended;
            else if (
                keys > maxKeys
                && (refused = await MakeRoomAsync(lease, list, keys, budget, cancellationToken)) is null
            )
                return null;
            refusal ??= refused;

            // No version is zero. So a refused request writes nothing, and only finds out whether it is a repetition.
            var head = refused is null ? list.Head : Timestamp.Zero;
            if (refused is not null || !LeaseFaults.PutUnchecked)
                checks.Add(new(lease.Keyspace, lease.Head, CheckKind.VersionEquals, head, default));
            writes.AddRange(rows.Select(row => new TransactWrite(lease.Keyspace, row, Increment: null)));
            if (keys > list.Rows.Count)
                writes.Add(new(lease.Keyspace, LeaseRows.Put(lease.Head), Increment: null));
        }

        if (refusal is not null && request.Idempotency is null)
            return TransactResult.Failed(refusal);
        var result = await ranges.TransactAsync(
            request with
            {
                Checks = checks,
                Writes = writes,
            },
            budget,
            cancellationToken
        );
        return result switch
        {
            { Failure: { } failure } => TransactResult.Failed(WithoutRows(failure, leases)),
            { Committed: true } => result with
            {
                Increments = [.. result.Increments.Take(request.Writes.Count)],
                Existed = [.. result.Existed.Take(request.Writes.Count)],
            },
            _ when refusal is not null => TransactResult.Failed(refusal),
            _ => result.FailedChecks.Any(index => index >= request.Checks.Count) ? null : result,
        };
    }

    /// <summary>A range never gets the id of a lease, because all readers see what it stores.</summary>
    private TransactWrite ForRange(TransactWrite write) =>
        write.Lease is { } id
            ? write with
            {
                Lease = null,
                Write = write.Write with { LeaseDigest = DigestOf(id) },
            }
            : write;

    private string DigestOf(string id) => LeaseRows.Of(keyspaceOf(id), id).Digest;

    /// <summary>Removes the rows of keys that have left a full lease.</summary>
    /// <returns>Null if the list has changed, so that another attempt is worthwhile; else the refusal.</returns>
    private async Task<Failure?> MakeRoomAsync(
        LeaseRows lease,
        KeyList counted,
        int wanted,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var list = await ranges.ListKeysAsync(lease, keysOnly: false, budget, cancellationToken);
        if (list.Failure is not null || list.Head != counted.Head)
            return list.Failure;
        var (left, failure) = await ranges.FindLeftAsync(list.Rows, budget, cancellationToken);
        if (left.Count == 0)
        {
            return failure
                ?? Failure.NotApplied(
                    ErrorCode.InvalidRequest,
                    $"the lease would have {wanted} keys; the limit is {maxKeys}. Delete some, or use another lease"
                );
        }

        // The put has no effect yet, whatever becomes of this write.
        var writes = lease.Removal(list.Head, left);
        var result = await ranges.WriteAsync(lease.Keyspace, writes, idempotency: null, budget, cancellationToken);
        return result.Failure is { Code: not ErrorCode.VersionMismatch } unwritten
            ? Failure.NotApplied(ErrorCode.Unavailable, $"no space could be freed in the lease: {unwritten.Detail}")
            : null;
    }

    private static Failure WithoutRows(Failure failure, List<Joining> leases) =>
        failure with
        {
            Keys = [.. failure.Keys.Where(key => leases.TrueForAll(each => each.Lease.Keyspace != key.Keyspace))],
        };

    private static Failure Busy(string why) =>
        Failure.NotApplied(ErrorCode.Overloaded, $"{why} until the time was up; try again");

    private static WriteResult Mismatch(Timestamp current) =>
        WriteResult.Failed(
            Failure.NotApplied(
                ErrorCode.VersionMismatch,
                current.IsZero ? "the key does not exist" : $"the key has version {current}"
            ) with
            {
                CurrentVersion = current,
            }
        );

    /// <summary>The puts of a request that name one lease.</summary>
    private sealed record Joining(LeaseRows Lease, TransactWrite[] Puts);
}
