using System.Buffers.Text;
using System.Collections.Concurrent;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;

namespace GrainDb.Client.Remote;

/// <summary>
/// An open transaction over HTTP. It saves requests in two ways: the values of claimed keys come with the begin, and
/// small writes travel with the commit.
/// </summary>
internal sealed class HttpTransaction : IOpenTransaction
{
    private readonly Transport _transport;
    private readonly TransactionLink _link;
    private readonly TransactionHints _hints;
    private readonly bool _isReadOnly;
    private readonly Action<Exception> _writeFailed;
    private readonly BufferedWrites _buffered = new();

    /// <summary>That of the whole transaction. A read that is cancelled must not cancel the writes before it.</summary>
    private readonly CancellationToken _cancellation;

    /// <summary>Keys with a write of which an earlier attempt can still arrive.</summary>
    private readonly ConcurrentDictionary<QualifiedKey, bool> _unsettled = new(concurrencyLevel: 1, capacity: 0);

    /// <summary>The values that came with the begin, until their keys are written.</summary>
    private readonly ConcurrentDictionary<QualifiedKey, ClaimedValue> _claimed = new(concurrencyLevel: 1, capacity: 0);

    public HttpTransaction(
        Transport transport,
        TransactionLink link,
        TransactionHints hints,
        bool isReadOnly,
        Action<Exception> writeFailed,
        CancellationToken cancellation
    )
    {
        _transport = transport;
        _link = link;
        _hints = hints;
        _isReadOnly = isReadOnly;
        _writeFailed = writeFailed;
        _cancellation = cancellation;
        foreach (var value in link.Open.Claimed ?? [])
            _claimed[link.ClaimedKeys[value.Index]] = value;
    }

    public string ReadTimestamp => _link.Open.ReadTimestamp;

    public bool HasClaim => _link.ClaimedKeys.Length > 0;

    public async Task<KeyRead> GetAsync(ReadView view, Key key, CancellationToken cancellationToken)
    {
        var name = new QualifiedKey(view.Keyspace, key);
        if (!cancellationToken.IsCancellationRequested && _claimed.TryGetValue(name, out var claimed))
        {
            _link.NoteUnsentCall();
            var value = new Blob(Base64Url.DecodeFromChars(claimed.Value64), claimed.ContentType);
            var row = new StoredRow(key, value, claimed.Version, ExpiresAt: null, LeaseDigest: null);
            return new(row, Versions.ToNumber(ReadTimestamp));
        }

        await SendBufferedAsync(view.Keyspace, key, _cancellation);
        var call = _link.Ask(HttpMethod.Get, PathOf(name)).Named("get", view.Keyspace);
        return HttpKeys.ToKeyRead(view, key, await _transport.SendAsync(_link.Share(call), cancellationToken));
    }

    public async Task<StoredPage> ScanAsync(ReadView view, PageRequest request, CancellationToken cancellationToken)
    {
        await SendBufferedAsync(view.Keyspace, key: null, _cancellation);
        var call = _link
            .Ask(HttpMethod.Get, HttpKeys.PathOfPage($"{_link.Path}/kv", view, request))
            .Named("scan", view.Keyspace)
            .AcceptingRows();
        return HttpKeys.ToStoredPage(view, await _transport.SendAsync(call, cancellationToken));
    }

    public async Task WriteAsync(KeyChange change, CancellationToken cancellationToken)
    {
        _claimed.TryRemove(change.Key, out _);
        await SendBufferedAsync(change.Key.Keyspace, change.Key.Key, cancellationToken);
        if (
            !_isReadOnly
            && !cancellationToken.IsCancellationRequested
            && !_unsettled.ContainsKey(change.Key)
            && _buffered.TryAdd(change)
        )
            _link.NoteUnsentCall();
        else
            await SendAsync(change, cancellationToken);
    }

    public async Task CommitAsync(Session? session, QualifiedKey[] keys, CancellationToken cancellationToken)
    {
        _hints.Note(keys);
        var call = Call.Write(
            HttpMethod.Post,
            $"{_link.Path}/commit",
            idempotencyKey: null,
            _buffered.ToBody(),
            "application/json",
            session,
            isInTransaction: true
        );
        (await _transport.SendAsync(_link.Share(call.Named("commit")), cancellationToken)).Require();
    }

    public Task RollBackAsync() => _link.RollBackAsync();

    public void Dispose() => _link.Dispose();

    /// <summary>
    /// Sends the buffered writes that a call must come after. If one fails, nothing commits, even if that call is a
    /// read.
    /// </summary>
    private async Task SendBufferedAsync(string keyspace, Key? key, CancellationToken cancellationToken)
    {
        try
        {
            if (_buffered.Take(keyspace, key) is [_, ..] writes)
                await Task.WhenAll(writes.Select(write => SendAsync(write, cancellationToken)));
        }
        catch (Exception exception)
        {
            _writeFailed(exception);
            throw;
        }
    }

    private async Task SendAsync(KeyChange change, CancellationToken cancellationToken)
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
        var path = Call.WithTimeToLive(PathOf(key), change.Ttl);
        if (change.UniqueRules is { } rules)
            path = Call.WithQuery(path, $"unique={rules}");
        var call = _link.Ask(method, path, change.Value);
        (await _transport.SendAsync(call.Named(change.Operation, key.Keyspace), cancellationToken)).Require();
        if (call.MayArriveAgain)
            _unsettled[key] = true;
    }

    private string PathOf(QualifiedKey key) => key.Key.PathBelow($"{_link.Path}/kv", key.Keyspace);
}
