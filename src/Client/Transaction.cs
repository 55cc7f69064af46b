using System.Buffers.Text;
using System.Collections.Concurrent;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Core.Unique;
using GrainDb.Client.Http;
using GrainDb.Client.Unique;
using GrainDb.Client.Wire;

namespace GrainDb.Client;

/// <summary>
/// An interactive transaction, as
/// <see cref="GrainDbClient.TransactAsync(Func{Transaction, Task}, TransactionOptions, CancellationToken)"/> hands it
/// to its delegate. Reads see one snapshot and the transaction's own writes. Others see the writes after the delegate,
/// all at once. The database gives up a transaction that makes no call for 15 seconds.
/// <para>
/// The commit waits for every call, also one that is not awaited. Calls of one key take effect in their order. After a
/// write has failed nothing commits, even if the delegate catches the exception. Await each method of your own that
/// makes several calls, because the commit can come between two of them. Small writes travel with the commit, so the
/// database refuses them only then.
/// </para>
/// </summary>
public sealed class Transaction
{
    private readonly Transport _transport;
    private readonly TransactionCalls _calls = new(detail => new GrainDbException(
        Failure.TransactionExpired,
        Outcome.NotApplied,
        detail
    ));

    private readonly TransactionLink _link;
    private readonly TransactionOptions _options;
    private readonly TransactionAttempts<QualifiedKey> _attempts;
    private readonly KeptWrites _kept = new();

    /// <summary>Keys with a write of which an earlier attempt can still arrive.</summary>
    private readonly ConcurrentDictionary<QualifiedKey, bool> _unsettled = new(concurrencyLevel: 1, capacity: 0);

    /// <summary>The values that came with the begin, until their keys are written.</summary>
    private readonly ConcurrentDictionary<QualifiedKey, ClaimedValue> _claimed = new(concurrencyLevel: 1, capacity: 0);
    private Session? _session;
    private CancellationToken _cancellation;

    internal Transaction(
        Transport transport,
        TransactionLink link,
        TransactionOptions options,
        TransactionAttempts<QualifiedKey> attempts
    )
    {
        (_transport, _link, _options, _attempts, _session) = (transport, link, options, attempts, options.Session);
        foreach (var value in link.Open.Claimed ?? [])
            _claimed[link.ClaimedKeys[value.Index]] = value;
    }

    /// <summary>The snapshot that it reads.</summary>
    public string ReadTimestamp => _link.Open.ReadTimestamp;

    /// <summary>Reads a key.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">Its keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The entry; null if the key does not exist.</returns>
    public Task<Entry<T>?> GetAsync<T>(Keyspace<T> keyspace, Key key, CancellationToken cancellationToken = default) =>
        ValueFormatException.AsReleasedAsync(ReadAsync(keyspace, key, cancellationToken));

    /// <summary>Reads the key that has a unique value, as <see cref="Keyspace{T}.GetByUniqueAsync"/> does.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace with the rule.</param>
    /// <param name="name">The name that <see cref="Keyspace{T}.WithUnique"/> got.</param>
    /// <param name="fields">
    /// A value for each field of the rule, <b>as that field returns it</b>: in lower case, if the field makes it so.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The entry; null if no key has the value, or if one of the fields is null.</returns>
    public async Task<Entry<T>?> GetByUniqueAsync<T>(
        Keyspace<T> keyspace,
        string name,
        IReadOnlyList<object?> fields,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        _session ??= keyspace.Session;

        // Like a scan, it cannot name its keys beforehand, and must see all earlier writes, awaited or not.
        return await _calls.ScanAsync(keyspace.Name, () =>
            keyspace.FindUniqueAsync(name, fields, key => ReadForRuleAsync(key, cancellationToken), cancellationToken)
        );
    }

    /// <summary>Reads keys in their order.</summary>
    /// <typeparam name="T">Type of the values.</typeparam>
    /// <param name="keyspace">Their keyspace.</param>
    /// <param name="range">Which keys; all of them by default.</param>
    public Scan<T> ScanAsync<T>(Keyspace<T> keyspace, KeyRange? range = null)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        _session ??= keyspace.Session;
        _attempts.NoteScan(keyspace.Name);
        return new(_transport, keyspace.Format, $"{_link.Path}/kv/{UrlPath.Segment(keyspace.Name)}", range, (path, _) =>
            _link.Ask(HttpMethod.Get, path).Named("scan", keyspace.Name)
        )
        {
            InOrder = send => _calls.ScanAsync(keyspace.Name, async () =>
                {
                    await SendKeptAsync(keyspace.Name, key: null, _cancellation);
                    return await send();
                }),
        };
    }

    /// <summary>Stores a value at the commit.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="ttl">
    /// The key disappears this long after the commit. Null for never, and <see cref="Ttl.Keep"/> to keep its expiry.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task PutAsync<T>(
        Keyspace<T> keyspace,
        Key key,
        T value,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    ) =>
        WriteAsync(
            keyspace,
            key,
            ttl,
            () =>
            {
                keyspace.RefuseLease("A put of an interactive transaction");
                return keyspace.Format.Write(key, value);
            },
            cancellationToken
        );

    /// <summary>Deletes a key at the commit, whether or not it exists.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task DeleteAsync<T>(Keyspace<T> keyspace, Key key, CancellationToken cancellationToken = default) =>
        WriteAsync(keyspace, key, ttl: null, static () => default(Blob?), cancellationToken);

    /// <summary>Deletes a key at the commit, and tells whether the transaction saw it.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async Task<bool> DeleteIfExistsAsync<T>(
        Keyspace<T> keyspace,
        Key key,
        CancellationToken cancellationToken = default
    )
    {
        // A read, because a delete that is sent again finds itself. Both are queued before any later call.
        var exists = ExistsAsync();
        await Task.WhenAll(exists, DeleteAsync(keyspace, key, cancellationToken));
        return await exists;

        async Task<bool> ExistsAsync()
        {
            ArgumentNullException.ThrowIfNull(keyspace);
            _session ??= keyspace.Session;
            var answer = await _calls.ReadAsync(keyspace.Name, key.ToBase64(), () =>
                FetchAsync(new(keyspace.Name, key), cancellationToken)
            );
            return answer.Failure?.Code != Failure.KeyNotFound && answer.Require() is not null;
        }
    }

    /// <summary>
    /// Checks that a lock is held, in the snapshot and at the commit. So the writes come before everything that a later
    /// holder does. A transaction without writes checks only its snapshot.
    /// </summary>
    /// <param name="held">The lock.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="GrainDbException">
    /// <c>version_mismatch</c>: it is not held. Nothing is committed, and <see cref="LockHandle.Lost"/> is cancelled.
    /// </exception>
    /// <exception cref="InvalidOperationException">
    /// The transaction's options do not name <see cref="Isolation.Serializable"/>, or the lock was taken after
    /// its snapshot. The lock stays held.
    /// </exception>
    public async Task CheckHeldAsync(LockHandle held, CancellationToken cancellationToken = default)
    {
        var name = _calls.Prepare(() =>
        {
            ArgumentNullException.ThrowIfNull(held);
            return _options.Isolation == Isolation.Serializable
                ? new QualifiedKey(held.Keyspace.Name, held.Key)
                : throw new InvalidOperationException(
                    $"{nameof(CheckHeldAsync)} needs Isolation.Serializable in the transaction's options. "
                        + "Else the commit does not check that the lock is still held."
                );
        });

        // It counts as a write, so that nothing commits if the delegate catches its failure.
        await _calls.WriteAsync(held.Keyspace.Name, held.Key.ToBase64(), async () =>
        {
            var answer = await FetchAsync(name, cancellationToken);
            var snapshot = answer.Header("GrainDb-Read-Timestamp") ?? ReadTimestamp;
            held.Require(held.Keyspace.ReadEntry(held.Key, answer), snapshot);
        });
    }

    /// <summary>Runs the delegate, waits for its calls, and commits.</summary>
    internal async Task<T> RunAsync<T>(Func<Transaction, Task<T>> work, CancellationToken cancellationToken)
    {
        _cancellation = cancellationToken;
        var isCommitSent = false;
        try
        {
            var result = await _calls.RunAsync(() => work(this), cancellationToken);
            _transport.Transactions.Note(_attempts.Keys);
            isCommitSent = !cancellationToken.IsCancellationRequested;
            await CommitAsync(cancellationToken);
            return result;
        }
        catch when (!isCommitSent)
        {
            await _link.RollBackAsync();
            throw;
        }
        catch (Exception exception) when (_link.ClaimedKeys.Length > 0 && !IsOver(exception))
        {
            // The commit may never have arrived. If it has, the rollback waits for it, and the caller must not.
            ClaimRules.Forget(_link.RollBackAsync());
            throw;
        }

        static bool IsOver(Exception exception) =>
            exception is GrainDbException failed && RetryRules.IsOverForTransaction(failed.Failure);
    }

    /// <summary>The read for new methods.</summary>
    /// <exception cref="ValueFormatException">The value has another type.</exception>
    internal async Task<Entry<T>?> ReadAsync<T>(Keyspace<T> keyspace, Key key, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        _session ??= keyspace.Session;
        var name = new QualifiedKey(keyspace.Name, key);
        return await _calls.ReadAsync(keyspace.Name, key.ToBase64(), async () =>
        {
            NoteKey(name, isWritten: false);
            if (cancellationToken.IsCancellationRequested || !_claimed.TryGetValue(name, out var claimed))
                return keyspace.ReadEntry(key, await FetchAsync(name, cancellationToken));
            _link.NoteUnsentCall();
            var value = new Blob(Base64Url.DecodeFromChars(claimed.Value64), claimed.ContentType);
            return new Entry<T>(key, keyspace.Format.Read(key, value), claimed.Version, null);
        });
    }

    /// <summary>Copies the key: a later attempt finds a value by it, and the caller may reuse its buffer.</summary>
    private void NoteKey(QualifiedKey name, bool isWritten) =>
        _attempts.Note(name with { Key = new(name.Key.Bytes.ToArray()) }, isWritten);

    private async Task<Answer> FetchAsync(QualifiedKey key, CancellationToken cancellationToken)
    {
        await SendKeptAsync(key.Keyspace, key.Key, _cancellation);
        var call = _link.Ask(HttpMethod.Get, PathOf(key)).Named("get", key.Keyspace);
        return await _transport.SendAsync(_link.Share(call), cancellationToken);
    }

    /// <summary>Every write goes through here. It encodes its value at once, because the value can change.</summary>
    private async Task WriteAsync<T>(
        Keyspace<T> keyspace,
        Key key,
        TimeSpan? ttl,
        Func<Blob?> encode,
        CancellationToken cancellationToken
    )
    {
        var (write, unique) = _calls.Prepare(() =>
        {
            ArgumentNullException.ThrowIfNull(keyspace);
            var value = encode();
            return (
                new KeptWrites.Write(new(keyspace.Name, key), value, ttl),
                value is { } put ? keyspace.ToUniquePut(key, put) : null
            );
        });
        _session ??= keyspace.Session;

        // A put under a rule reads other keys, and must see all earlier writes of them, awaited or not.
        await _calls.WriteAsync(keyspace.Name, unique is null ? key.ToBase64() : null, async () =>
        {
            if (unique is not null)
                await ReserveAsync(unique, cancellationToken);
            await KeepOrSendAsync(write, cancellationToken);
        });
    }

    private async Task ReserveAsync(UniquePut put, CancellationToken cancellationToken)
    {
        var store = new HttpUniqueStore(_transport, cancellationToken);
        var reservations = await UniqueWrite.ReserveAsync(store, put, async key =>
            HttpUniqueStore.ToRow(await ReadForRuleAsync(key, cancellationToken))
        );
        foreach (var (key, owner) in reservations)
        {
            var name = new QualifiedKey(key.Keyspace, new(key.Bytes));
            await KeepOrSendAsync(new(name, HttpUniqueStore.ToBlob(owner!), Ttl: null), cancellationToken);
        }
    }

    /// <summary>Reads a reservation or its owner, within a call that has its place in the order already.</summary>
    private async Task<Entry<Blob>?> ReadForRuleAsync(RawKey key, CancellationToken cancellationToken)
    {
        var name = new QualifiedKey(key.Keyspace, new(key.Bytes));
        NoteKey(name, isWritten: false);
        var answer = await FetchAsync(name, cancellationToken);
        return new HttpUniqueStore(_transport, cancellationToken).KeyspaceOf(key).ReadEntry(name.Key, answer);
    }

    private async Task KeepOrSendAsync(KeptWrites.Write write, CancellationToken cancellationToken)
    {
        NoteKey(write.Key, isWritten: true);
        _claimed.TryRemove(write.Key, out _);
        await SendKeptAsync(write.Key.Keyspace, write.Key.Key, cancellationToken);
        if (
            _link.TakesWrites
            && !_options.IsReadOnly
            && !cancellationToken.IsCancellationRequested
            && !_unsettled.ContainsKey(write.Key)
            && _kept.TryKeep(write)
        )
            _link.NoteUnsentCall();
        else
            await SendAsync(write, cancellationToken);
    }

    /// <summary>
    /// Sends the kept writes that a call must come after. If one fails, nothing commits, even if that call is a read.
    /// </summary>
    private async Task SendKeptAsync(string keyspace, Key? key, CancellationToken cancellationToken)
    {
        try
        {
            if (_kept.Take(keyspace, key) is [_, ..] writes)
                await Task.WhenAll(writes.Select(write => SendAsync(write, cancellationToken)));
        }
        catch (Exception exception)
        {
            _calls.Fail(exception);
            throw;
        }
    }

    private async Task SendAsync(KeptWrites.Write write, CancellationToken cancellationToken)
    {
        var key = write.Key;

        // The late attempt would replace this write. The transaction runs again, as after any conflict.
        if (_unsettled.ContainsKey(key))
        {
            const string Detail = "An earlier write of the key was sent twice, and could still overtake this one.";
            throw new GrainDbException(
                new Failure(Failure.TransactionConflict, Outcome.NotApplied, Detail) { Keys = [key] }
            );
        }

        var method = write.Value is null ? HttpMethod.Delete : HttpMethod.Put;
        var call = _link.Ask(method, Call.WithTimeToLive(PathOf(key), write.Ttl), write.Value);
        (await _transport.SendAsync(call.Named(write.Operation, key.Keyspace), cancellationToken)).Require();
        if (call.MayArriveAgain)
            _unsettled[key] = true;
    }

    private async Task CommitAsync(CancellationToken cancellationToken)
    {
        var call = Call.Write(
            HttpMethod.Post,
            $"{_link.Path}/commit",
            idempotencyKey: null,
            _kept.ToBody(),
            "application/json",
            _session,
            isInTransaction: true
        );
        (await _transport.SendAsync(_link.Share(call.Named("commit")), cancellationToken)).Require();
    }

    private string PathOf(QualifiedKey key) => key.Key.PathBelow($"{_link.Path}/kv", key.Keyspace);
}
