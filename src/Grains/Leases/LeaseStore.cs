using GrainDb.Engine.Catalog;
using GrainDb.Engine.Leases;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Meta;
using GrainDb.Grains.Node;
using GrainDb.Grains.Transactions;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Leases;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Leases;

/// <summary>Leases as this node offers them: checks a request, and gives it to the engine.</summary>
internal sealed class LeaseStore(
    ILeaseRanges ranges,
    LeaseHomes homes,
    MetaCache meta,
    NodeStorage storage,
    CoordinatorContext clients,
    TimeProvider time
) : ILeaseStore, ILeasedTransactions
{
    private readonly LeaseOperations _operations = new(ranges);
    private readonly LeasedWrites _writes = new(
        ranges,
        LeaseHomes.KeyspaceOf,
        LeaseLimits.MaxKeys,
        () => meta.Current?.AllNodesKnow(NodeRow.FormatOf040) ?? false,
        time
    );

    /// <remarks>The ranges of leases refuse nothing for lack of memory, so that live leases can be renewed.</remarks>
    public async Task<LeaseResult> GrantAsync(
        TimeSpan timeToLive,
        IdempotencyStamp? idempotency,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var (budget, region) = (new TimeBudget(time, timeout), homes.OwnRegion);
        var refusal = LeaseLimits.Check(timeToLive)
            ?? storage.Memory.RefusalFrom(MemoryLevel.Full)
            ?? await homes.EnsureAsync(region, budget, cancellationToken);
        if (refusal is not null)
            return LeaseResult.Failed(refusal);
        var id = LeaseId.New(region, timeToLive);
        return await _operations.GrantAsync(LeaseHomes.KeyspaceOf(id), id, idempotency, budget, cancellationToken);
    }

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
        return (LeaseId.Check(id) ?? Check(new TransactRequest { Writes = [write] })) is { } refusal
            ? WriteResult.Failed(refusal)
            : await _writes.PutAsync(id, keyspace, put, idempotency, new(time, timeout), cancellationToken);
    }

    public async Task<TransactResult> TransactAsync(
        TransactRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        Check(request) is { } refusal
            ? TransactResult.Failed(refusal)
            : await _writes.TransactAsync(request, new(time, timeout), cancellationToken);

    /// <summary>The transaction runs with the rights of the database, so this checks those of a client.</summary>
    private Failure? Check(TransactRequest request) =>
        request.Writes.Select(LeasedWrites.Check).FirstOrDefault(failure => failure is not null)
        ?? OneRequestTransaction.WhyNot(request, clients);
}
