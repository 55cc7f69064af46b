using System.Collections.Concurrent;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Http;

namespace GrainDb.Client.Remote;

/// <summary>
/// An attempt of a transaction over HTTP. It saves requests in two ways: the begin brings the values of the claimed
/// keys or of the first get, and small writes travel with the commit.
/// </summary>
/// <param name="transport">Its client.</param>
/// <param name="begin">Its begin, which may still wait for the first call.</param>
/// <param name="isReadOnly">Whether the node refuses its writes.</param>
/// <param name="failAttempt">Learns of a buffered write that fails after its own call has returned.</param>
/// <param name="noteFirstKey">Learns the key of the first call; null if nobody needs it.</param>
/// <param name="cancellation">
/// That of the whole transaction. A read that is cancelled must not cancel the writes before it.
/// </param>
internal sealed class HttpTransaction(
    Transport transport,
    AttemptBegin begin,
    bool isReadOnly,
    Action<Exception> failAttempt,
    Action<QualifiedKey>? noteFirstKey,
    CancellationToken cancellation
) : IOpenTransaction
{
    private readonly BufferedWrites _buffered = new();

    /// <summary>Keys with a write of which an earlier attempt can still arrive.</summary>
    private readonly ConcurrentDictionary<QualifiedKey, bool> _unsettled = new(concurrencyLevel: 1, capacity: 0);

    private Action<QualifiedKey>? _noteFirstKey = noteFirstKey;

    public string ReadTimestamp =>
        begin.RequireAsync(first: null, isGet: false).GetAwaiter().GetResult().Open.ReadTimestamp;

    public bool HasClaim => Begun is { HasClaim: true };

    /// <summary>Null unless the begin has succeeded.</summary>
    private TransactionLink? Begun => begin.Sent is { IsCompletedSuccessfully: true } sent ? sent.Result : null;

    public async Task<KeyRead> GetAsync(ReadView view, Key key, CancellationToken cancellationToken)
    {
        var name = new QualifiedKey(view.Keyspace, key);
        var link = await BeginAsync(name, isGet: true, cancellationToken);
        if (!cancellationToken.IsCancellationRequested && link.TryRead(name, out var row))
            return new(row, Versions.ToNumber(link.Open.ReadTimestamp));

        await SendBufferedAsync(link, view.Keyspace, key, cancellation);
        var call = link.Ask(HttpMethod.Get, PathOf(link, name)).Named("get", view.Keyspace);
        return HttpKeys.ToKeyRead(view, key, await transport.SendAsync(link.Share(call), cancellationToken));
    }

    public async Task<StoredPage> ScanAsync(ReadView view, PageRequest request, CancellationToken cancellationToken)
    {
        var link = await BeginAsync(new(view.Keyspace, request.Range.Start), isGet: false, cancellationToken);
        await SendBufferedAsync(link, view.Keyspace, key: null, cancellation);
        var call = link.Ask(HttpMethod.Get, HttpKeys.PathOfPage($"{link.Path}/kv", view, request))
            .Named("scan", view.Keyspace)
            .AcceptingRows();
        return HttpKeys.ToStoredPage(view, await transport.SendAsync(call, cancellationToken));
    }

    public async Task WriteAsync(KeyChange change, CancellationToken cancellationToken)
    {
        var link = await BeginAsync(change.Key, isGet: false, cancellationToken);
        link.Forget(change.Key);
        await SendBufferedAsync(link, change.Key.Keyspace, change.Key.Key, cancellationToken);
        if (
            !isReadOnly
            && !cancellationToken.IsCancellationRequested
            && !_unsettled.ContainsKey(change.Key)
            && _buffered.TryAdd(change)
        )
            link.NoteUnsentCall();
        else
            await SendAsync(link, change, cancellationToken);
    }

    public async Task CommitAsync(
        Session? session,
        IReadOnlyList<PendingSagaChange> sagas,
        CancellationToken cancellationToken
    )
    {
        // The delegate has made no call, so the database knows nothing of it.
        if (begin.Sent is null)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (sagas.Count == 0)
                return;
        }

        var link = await begin.RequireAsync(first: null, isGet: false);
        var call = Call.Commit($"{link.Path}/commit", _buffered.ToBody(sagas, begin.UnchangedSince), session);
        (await transport.SendAsync(link.Share(call.Named("commit")), cancellationToken)).Require();
    }

    public Task RollBackAsync()
    {
        if (Begun is { } link)
            return link.RollBackAsync();

        // The caller need not wait for a begin that is under way, because that holds no claim.
        if (begin.Sent is { } sent)
            ClaimRules.Forget(RollBackLaterAsync(sent));
        return Task.CompletedTask;

        static async Task RollBackLaterAsync(Task<TransactionLink> sent) => await (await sent).RollBackAsync();
    }

    public void Dispose() => Begun?.Dispose();

    private Task<TransactionLink> BeginAsync(QualifiedKey first, bool isGet, CancellationToken cancellationToken)
    {
        Interlocked.Exchange(ref _noteFirstKey, null)?.Invoke(first);
        return begin.RequireAsync(first, isGet).WaitAsync(cancellationToken);
    }

    /// <summary>
    /// Sends the buffered writes that a call must come after. If one fails, nothing commits, even if that call is a
    /// read.
    /// </summary>
    private async Task SendBufferedAsync(
        TransactionLink link,
        string keyspace,
        Key? key,
        CancellationToken cancellationToken
    )
    {
        try
        {
            if (_buffered.Take(keyspace, key) is [_, ..] writes)
                await Task.WhenAll(writes.Select(write => SendAsync(link, write, cancellationToken)));
        }
        catch (Exception exception)
        {
            failAttempt(exception);
            throw;
        }
    }

    private async Task SendAsync(TransactionLink link, KeyChange change, CancellationToken cancellationToken)
    {
        var key = change.Key;

        // The late attempt would replace this write. The transaction runs again, as after any conflict.
        if (_unsettled.ContainsKey(key))
        {
            const string Detail = "An earlier write of the key was sent twice, and could still overtake this one.";
            throw new GrainDbException(
                new Failure(Failure.TransactionConflict, Outcome.NotApplied, Detail) { Keys = [key] }
            );
        }

        var method = change.Value is null ? HttpMethod.Delete : HttpMethod.Put;
        var path = Call.WithTimeToLive(PathOf(link, key), change.Ttl);
        if (change.UniqueRules is { } rules)
            path = Call.WithQuery(path, $"unique={rules}");
        var call = link.Ask(method, path, change.Value);
        (await transport.SendAsync(call.Named(change.Operation, key.Keyspace), cancellationToken)).Require();
        if (call.MayArriveAgain)
            _unsettled[key] = true;
    }

    private static string PathOf(TransactionLink link, QualifiedKey key) =>
        key.Key.PathBelow($"{link.Path}/kv", key.Keyspace);
}
