using GrainDb.Api.Sagas;
using GrainDb.Client;
using GrainDb.Client.Core.Backend;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Server.Backend;

/// <summary>An open transaction whose coordinator is the node in this silo, so each call goes there at once.</summary>
/// <param name="node">The node.</param>
/// <param name="begun">What its begin has answered.</param>
/// <param name="hasClaim">Whether it has queued for keys.</param>
/// <param name="queued">Its entry in <see cref="QueuedKeys"/>; null for none.</param>
/// <param name="cancellation">That of the whole transaction. It also ends the calls that have no token.</param>
internal sealed class NodeTransaction(
    NodeAccess node,
    TransactionBegun begun,
    bool hasClaim,
    IDisposable? queued,
    CancellationToken cancellation
) : IOpenTransaction
{
    public string ReadTimestamp => begun.ReadTimestamp.ToString();

    public bool HasClaim => hasClaim;

    public async Task<KeyRead> GetAsync(ReadView view, Key key, CancellationToken cancellationToken)
    {
        var call = new NodeCall("get", view.Keyspace, key, IsInTransaction: true);
        var token = cancellationToken.CanBeCanceled ? cancellationToken : cancellation;

        // Like a plain get, it stays on the caller's thread.
        var read = await node.CallHereAsync(
            call,
            async left =>
                (
                    await node.Transactions.ReadAsync(begun.Id, view.Keyspace, NodeRequests.ToBytes(key), left, token)
                ).OrThrow(),
            token
        );
        return NodeReplies.ToKeyRead(key, read, view.KeepsBytes);
    }

    /// <summary>The transaction has its own snapshot, so a page does not name that of its cursor.</summary>
    public Task<StoredPage> ScanAsync(ReadView view, PageRequest request, CancellationToken cancellationToken) =>
        CallAsync(
            new("scan", view.Keyspace),
            (id, left, token) =>
                NodeRequests.ScanAsync(view, request, query =>
                    node.Transactions.ScanAsync(id, view.Keyspace, query with { AsOf = Timestamp.Zero }, left, token)
                ),
            cancellationToken
        );

    public Task WriteAsync(KeyChange change, CancellationToken cancellationToken) =>
        CallAsync(
            new(change.Operation, change.Key.Keyspace, change.Key.Key),
            async (id, left, token) =>
            {
                var (keyspace, write, _) = NodeRequests.ToWrite(change);
                return (await node.Transactions.WriteAsync(id, keyspace, write, left, token))?.OrThrow();
            },
            cancellationToken
        );

    public async Task CommitAsync(
        Session? session,
        IReadOnlyList<PendingSagaChange> sagas,
        CancellationToken cancellationToken
    )
    {
        var result = await CallAsync(
            new("commit"),
            async (id, left, token) =>
            {
                NodeRequests.CheckSession(session);
                return (
                    await node.Transactions.WriteAndCommitAsync(
                        id,
                        apiKeyId: null,
                        writes: [],
                        [.. sagas.Select(ToChange)],
                        unchangedSince: Timestamp.Zero,
                        idempotency: null,
                        left,
                        token
                    )
                ).OrThrow();
            },
            cancellationToken
        );
        NodeReplies.Advance(session, result.CommitTimestamp);
    }

    public async Task RollBackAsync()
    {
        Task rollback = node.CallAsync(
            new("rollback") { IsObserved = false, IsNeverDelayed = true },
            async left => await node.Transactions.RollbackAsync(begun.Id, apiKeyId: null, left, CancellationToken.None),
            CancellationToken.None
        );
        await rollback.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
        );
    }

    public void Dispose() => queued?.Dispose();

    /// <summary>Runs a call of the engine as a part of this transaction.</summary>
    public Task<T> CallAsync<T>(
        NodeCall call,
        Func<TransactionId, TimeSpan, CancellationToken, ValueTask<T>> attempt,
        CancellationToken cancellationToken
    )
    {
        var token = cancellationToken.CanBeCanceled ? cancellationToken : cancellation;
        return node.CallAsync(call with { IsInTransaction = true }, left => attempt(begun.Id, left, token), token);
    }

    private static SagaChange ToChange(PendingSagaChange change) =>
        change switch
        {
            PendingSagaChange.Start start => SagaChange.OfStart(start.Id, start.Definition, start.Version, start.Input),
            PendingSagaChange.Signal signal => SagaChange.OfSignal(signal.Id, signal.Name, signal.Value),
            PendingSagaChange.Cancel cancel => SagaChange.OfCancel(cancel.Id, SagaRequest.UnnamedActor, cancel.Reason),
            PendingSagaChange.Step step => SagaChange.OfStep(step.Id, step.Output),
            _ => throw new ArgumentOutOfRangeException(nameof(change), change, "unknown change"),
        };
}
