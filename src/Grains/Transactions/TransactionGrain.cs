using GrainDb.Engine.Outcomes;
using GrainDb.Engine.Transactions;
using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using Orleans.Concurrency;
using Orleans.Placement;

namespace GrainDb.Grains.Transactions;

/// <summary>
/// The address of a transaction for the nodes of other regions. It passes each call on. It stays activated while this
/// node has the transaction, so that the directory leads here.
/// </summary>
[PreferLocalPlacement]
[GrainType(GrainTypes.Transaction)]
[Reentrant]
[Immovable]
internal sealed class TransactionGrain(Coordinators coordinators, OpenTransactions open, TimeProvider time)
    : Grain,
        ITransactionGrain
{
    private static readonly TimeSpan Round = TimeSpan.FromSeconds(5);

    /// <summary>For the calls that name no time.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private TransactionId _id;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        _ = TransactionId.TryParse(this.GetPrimaryKeyString(), out _id); // a key that is no id leaves none
        this.RegisterGrainTimer(
            static (self, _) => self.LeaveIfUnusedAsync(),
            this,
            new GrainTimerCreationOptions(Round, Round) { Interleave = true }
        );
        return Task.CompletedTask;
    }

    public Task<TransactionView?> FindAsync() => AskAsync<TransactionView?>(new(_id, CoordinatorVerb.Find), Timeout);

    public Task<ReadResult> ReadAsync(string keyspace, ReadOnlyMemory<byte> key, TimeSpan timeout) =>
        AskAsync<ReadResult>(new(_id, CoordinatorVerb.Read) { Keyspace = keyspace, Key = key }, timeout);

    public Task<ScanResult> ScanAsync(string keyspace, ScanQuery query, TimeSpan timeout) =>
        AskAsync<ScanResult>(new(_id, CoordinatorVerb.Scan) { Keyspace = keyspace, Query = query }, timeout);

    public Task<Failure?> WriteAsync(string keyspace, KeyWrite write, TimeSpan timeout) =>
        AskAsync<Failure?>(new(_id, CoordinatorVerb.Write) { Keyspace = keyspace, Write = write }, timeout);

    public Task<WriteResult> DeleteAsync(string keyspace, KeyWrite delete, TimeSpan timeout) =>
        AskAsync<WriteResult>(new(_id, CoordinatorVerb.Delete) { Keyspace = keyspace, Write = delete }, timeout);

    public Task<CommitResult> CommitAsync(IdempotencyStamp? idempotency, TimeSpan timeout) =>
        AskAsync<CommitResult>(new(_id, CoordinatorVerb.Commit) { Idempotency = idempotency }, timeout);

    public Task<Failure?> RollbackAsync(TimeSpan timeout) =>
        AskAsync<Failure?>(new(_id, CoordinatorVerb.Rollback), timeout);

    public Task<TransactionBegun> KeepAliveAsync() =>
        AskAsync<TransactionBegun>(new(_id, CoordinatorVerb.KeepAlive), Timeout);

    /// <remarks>Off this activation's scheduler: the work runs to its end even if the grain is deactivated.</remarks>
    private async Task<T> AskAsync<T>(CoordinatorCall call, TimeSpan timeout)
    {
        try
        {
            return (T)(await Task.Run(() => coordinators.AskByIdAsync(call, new(time, timeout), default)))!;
        }
        catch (CoordinatorSilentException silent)
        {
            throw new TimeoutException(silent.Message, innerException: null); // callers cannot read the engine's type
        }
    }

    private Task LeaveIfUnusedAsync()
    {
        if (!open.Contains(_id))
            DeactivateOnIdle();
        return Task.CompletedTask;
    }
}
