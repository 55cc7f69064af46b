using GrainDb.Engine.Keys;
using GrainDb.Engine.Memory;
using GrainDb.Engine.Planning;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Leases;

/// <summary>Leases as this node offers them: checks a request, and gives it to the engine.</summary>
internal sealed class LeaseStore(
    ILeaseRanges ranges,
    RefusalRanges refusals,
    LeaseHomes homes,
    MemoryGuard memory,
    CoordinatorContext clients,
    int maxKeys,
    TimeProvider time
) : ILeaseStore
{
    private readonly LeaseOperations _operations = new(ranges);
    private readonly LeasedWrites _writes = new(ranges, LeaseHomes.KeyspaceOf, maxKeys, time);

    public Task<LeaseResult> GrantAsync(
        TimeSpan timeToLive,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => GrantInAsync(homes.Own, timeToLive, idempotency, new(time, timeout), cancellationToken);

    public async Task<LeaseResult> GrantForAsync(
        LeasedKey key,
        TimeSpan timeToLive,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var budget = new TimeBudget(time, timeout);
        if (homes.Of(key) is not { } home)
        {
            // The read refreshes this node's catalog, and tells what is wrong with the keyspace.
            var read = await ranges.ReadAsync(key.Keyspace, key.Key, budget, cancellationToken);
            if (read.Failure is { Code: ErrorCode.UnsupportedForFamily } eventual)
                return LeaseResult.Failed(
                    eventual with
                    {
                        Detail = "only keys of strong keyspaces can belong to a lease",
                    }
                );
            if (homes.Of(key) is not { } found)
                return LeaseResult.Failed(
                    read.Failure
                        ?? Failure.NotApplied(ErrorCode.Unavailable, $"keyspace '{key.Keyspace}' has just changed")
                );
            home = found;
        }

        return await GrantInAsync(home, timeToLive, idempotency, budget, cancellationToken);
    }

    public async Task<LeaseResult> RenewLockAsync(
        string id,
        LeasedKey key,
        Timestamp version,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        LeaseId.Check(id) is { } refusal
            ? LeaseResult.Failed(refusal)
            : await _operations.RenewLockAsync(
                LeaseHomes.KeyspaceOf(id),
                id,
                key,
                version,
                new(time, timeout),
                cancellationToken
            );

    public async Task<LeaseResult> RenewAsync(string id, TimeSpan timeout, CancellationToken cancellationToken) =>
        LeaseId.Check(id) is { } refusal
            ? LeaseResult.Failed(refusal)
            : await _operations.RenewAsync(LeaseHomes.KeyspaceOf(id), id, new(time, timeout), cancellationToken);

    public async Task<LeaseResult> FindAsync(string id, TimeSpan timeout, CancellationToken cancellationToken) =>
        LeaseId.Check(id) is { } refusal
            ? LeaseResult.Failed(refusal)
            : await _operations.FindAsync(LeaseHomes.KeyspaceOf(id), id, new(time, timeout), cancellationToken);

    public async Task<Failure?> EndAsync(string id, TimeSpan timeout, CancellationToken cancellationToken) =>
        LeaseId.Check(id)
        ?? await _operations.EndAsync(LeaseHomes.KeyspaceOf(id), id, new(time, timeout), cancellationToken);

    public async Task<WriteResult> PutAsync(
        string id,
        string keyspace,
        KeyWrite put,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var write = new TransactWrite(keyspace, put with { Condition = default }, Increment: null) { Lease = id };
        var request = new TransactRequest { Writes = [write] };
        if ((LeaseId.Check(id) ?? Check(request)) is { } refusal)
            return WriteResult.Failed(refusal);
        var budget = new TimeBudget(time, timeout);
        return await (
            idempotency is null
                ? RunAsync()
                : new FinalRefusal(refusals, idempotency, _writes.KeysOf(request), budget).WriteAsync(
                    RunAsync,
                    cancellationToken
                )
        );

        ValueTask<WriteResult> RunAsync() =>
            new(_writes.PutAsync(id, keyspace, put, idempotency, budget, cancellationToken));
    }

    public async Task<TransactResult> TransactAsync(
        TransactRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (Check(request) is { } refusal)
            return TransactResult.Failed(refusal);
        var budget = new TimeBudget(time, timeout);
        return await (
            request.Idempotency is { } stamp
                ? new FinalRefusal(refusals, stamp, _writes.KeysOf(request), budget).TransactAsync(
                    RunAsync,
                    cancellationToken
                )
                : RunAsync()
        );

        ValueTask<TransactResult> RunAsync() => new(_writes.TransactAsync(request, budget, cancellationToken));
    }

    /// <remarks>The ranges of leases refuse nothing for lack of memory, so that live leases can be renewed.</remarks>
    private async Task<LeaseResult> GrantInAsync(
        LeaseHome home,
        TimeSpan timeToLive,
        IdempotencyStamp? idempotency,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var refusal = LeaseLimits.Check(timeToLive)
            ?? memory.RefusalFrom(MemoryLevel.Full)
            ?? await homes.EnsureAsync(home, budget, cancellationToken);
        if (refusal is not null)
            return LeaseResult.Failed(refusal);
        var id = LeaseId.New(home.Prefix, timeToLive, new UInt128(clients.Random(), clients.Random()));
        return await _operations.GrantAsync(home.Keyspace.Name, id, idempotency, budget, cancellationToken);
    }

    /// <summary>The transaction runs with the rights of the database, so this checks those of a client.</summary>
    private Failure? Check(TransactRequest request) =>
        request.Writes.Select(LeasedWrites.Check).FirstOrDefault(failure => failure is not null)
        ?? OneRequestTransaction.Validate(request, clients);
}
