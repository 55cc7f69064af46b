using GrainDb.Client.Core.Backend;

namespace GrainDb.Client.Core.Transactions;

/// <summary>
/// Keeps a transaction's delegate from writing past its transaction. <c>stock.PutAsync</c> compiles there as
/// <c>txn.PutAsync</c> does, but it would take effect once for each attempt, and also if none commits. So the
/// delegate's own client refuses such a write. Other clients, and the providers of Orleans, are not concerned.
/// </summary>
internal sealed class RunningDelegate(IBackend backend, TransactionCalls calls)
{
    private static readonly AsyncLocal<RunningDelegate?> Flowing = new();

    /// <summary>The delegate that has called or started the present code; null for none.</summary>
    public static RunningDelegate? Current
    {
        get => Flowing.Value;
        set => Flowing.Value = value;
    }

    public IBackend Backend => backend;

    /// <exception cref="InvalidOperationException">The delegate is one of this client, and has not ended.</exception>
    public void RefuseWrite(IBackend writer) =>
        Refuse(
            writer,
            "A transaction's delegate has made a write that is no part of the transaction, and would be repeated with "
                + "each attempt. Write through the delegate's Transaction, as in txn.PutAsync(keyspace, key, value), "
                + "or move the write before or behind TransactAsync."
        );

    /// <summary>The same for a call that no transaction can have.</summary>
    /// <param name="caller">The client that makes it.</param>
    /// <param name="what">Its object, such as "an eventual keyspace".</param>
    public void RefuseChange(IBackend caller, string what) =>
        Refuse(
            caller,
            $"A transaction's delegate has changed {what}. That is no part of the transaction, and would take effect "
                + "in each attempt, also if none commits. Move the call before or behind TransactAsync."
        );

    /// <summary>The same for a call of <see cref="SagaClient"/>.</summary>
    public void RefuseSagaChange(IBackend caller) =>
        Refuse(
            caller,
            "A transaction's delegate has changed a saga through db.Sagas. That is no part of the transaction, and "
                + "would take effect in each attempt, also if none commits. Call txn.StartSagaAsync, "
                + "txn.SignalSagaAsync or txn.CancelSagaAsync, or move the call before or behind TransactAsync."
        );

    private void Refuse(IBackend caller, string message)
    {
        if (caller != backend || calls.HasEnded)
            return;
        var refusal = new InvalidOperationException(message);
        calls.Fail(refusal); // the delegate may not await the write
        throw refusal;
    }
}
