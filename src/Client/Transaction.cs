using System.Buffers;
using System.Collections.Concurrent;
using System.Text.Json;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;
using GrainDb.Shared;

namespace GrainDb.Client;

/// <summary>
/// An interactive transaction, as
/// <see cref="GrainDbClient.TransactAsync(Func{Transaction, Task}, TransactionOptions, CancellationToken)"/> hands it
/// to its delegate. Reads see one snapshot and the transaction's own writes. Others see the writes after the delegate,
/// all at once. The database gives up a transaction that makes no request for 15 seconds.
/// <para>
/// The commit waits for every call, also one that is not awaited. Calls of one key take effect in their order. After a
/// write has failed nothing commits, even if the delegate catches the exception. Await each method of your own that
/// makes several calls, because the commit can come between two of them.
/// </para>
/// </summary>
public sealed class Transaction
{
    private static readonly TimeSpan RollbackLimit = TimeSpan.FromSeconds(1);

    private readonly Transport _transport;
    private readonly TransactionCalls _calls = new(detail => new GrainDbException(
        Failure.TransactionExpired,
        Outcome.NotApplied,
        detail
    ));

    /// <summary>Keys with a write of which an earlier attempt can still arrive.</summary>
    private readonly ConcurrentDictionary<QualifiedKey, bool> _unsettled = new();
    private Session? _session;
    private readonly string _path;

    private Transaction(Transport transport, OpenTransaction open, Session? session)
    {
        _transport = transport;
        _session = session;
        _path = $"/v1/txn/{open.Id}";
        ReadTimestamp = open.ReadTimestamp;
    }

    /// <summary>The snapshot that it reads.</summary>
    public string ReadTimestamp { get; }

    private Isolation Isolation { get; init; }

    /// <summary>Reads a key.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">Its keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The entry; null if the key does not exist.</returns>
    public Task<Entry<T>?> GetAsync<T>(Keyspace<T> keyspace, Key key, CancellationToken cancellationToken = default) =>
        ValueFormatException.AsReleasedAsync(ReadAsync(keyspace, key, cancellationToken));

    /// <summary>Reads keys in their order.</summary>
    /// <typeparam name="T">Type of the values.</typeparam>
    /// <param name="keyspace">Their keyspace.</param>
    /// <param name="range">Which keys; all of them by default.</param>
    public Scan<T> ScanAsync<T>(Keyspace<T> keyspace, KeyRange? range = null)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        _session ??= keyspace.Session;
        return new(_transport, keyspace.Format, $"{_path}/kv/{UrlPath.Segment(keyspace.Name)}", range, path =>
            Ask(HttpMethod.Get, path).Named("scan", keyspace.Name)
        )
        {
            InTurn = send => _calls.ScanAsync(keyspace.Name, send),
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
            "put",
            path =>
            {
                keyspace.RefuseLease("A put of an interactive transaction");
                var blob = keyspace.Format.Write(key, value);
                return Ask(HttpMethod.Put, Call.WithTimeToLive(path, ttl), blob.Bytes, blob.MediaType);
            },
            cancellationToken
        );

    /// <summary>Deletes a key at the commit, whether or not it exists.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public Task DeleteAsync<T>(Keyspace<T> keyspace, Key key, CancellationToken cancellationToken = default) =>
        WriteAsync(keyspace, key, "delete", path => Ask(HttpMethod.Delete, path), cancellationToken);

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
        // A read, because a delete that is sent again finds itself. Both take their turn before any later call.
        var exists = ExistsAsync();
        await Task.WhenAll(exists, DeleteAsync(keyspace, key, cancellationToken));
        return await exists;

        async Task<bool> ExistsAsync()
        {
            ArgumentNullException.ThrowIfNull(keyspace);
            _session ??= keyspace.Session;
            var call = Ask(HttpMethod.Get, PathOf(keyspace, key)).Named("get", keyspace.Name);
            var answer = await _calls.ReadAsync(keyspace.Name, key.ToBase64(), () =>
                _transport.SendAsync(call, cancellationToken)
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
        var read = _calls.Prepare(() =>
        {
            ArgumentNullException.ThrowIfNull(held);
            return Isolation == Isolation.Serializable
                ? Ask(HttpMethod.Get, PathOf(held.Keyspace, held.Key)).Named("get", held.Keyspace.Name)
                : throw new InvalidOperationException(
                    $"{nameof(CheckHeldAsync)} needs Isolation.Serializable in the transaction's options. "
                        + "Else the commit does not check that the lock is still held."
                );
        });

        // It counts as a write, so that nothing commits if the delegate catches its failure.
        await _calls.WriteAsync(held.Keyspace.Name, held.Key.ToBase64(), async () =>
        {
            var answer = await _transport.SendAsync(read, cancellationToken);
            var snapshot = answer.Header("GrainDb-Read-Timestamp") ?? ReadTimestamp;
            held.Require(held.Keyspace.ReadEntry(held.Key, answer), snapshot);
        });
    }

    internal static async Task<Transaction> BeginAsync(
        Transport transport,
        TransactionOptions options,
        CancellationToken cancellationToken
    )
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body))
        {
            json.WriteStartObject();
            json.WriteIsolation(options.Isolation);
            json.WriteBoolean("readOnly"u8, options.IsReadOnly);
            json.WriteEndObject();
        }

        var call = Call.Harmless(
            HttpMethod.Post,
            "/v1/txn",
            body.WrittenMemory,
            "application/json",
            options.Session,
            isInTransaction: true
        );
        return new(
            transport,
            (await transport.SendAsync(call.Named("begin"), cancellationToken)).Read(WireJson.Default.OpenTransaction),
            options.Session
        )
        {
            Isolation = options.Isolation,
        };
    }

    /// <summary>Runs the delegate, waits for its calls, and commits.</summary>
    internal async Task<T> RunAsync<T>(Func<Transaction, Task<T>> work, CancellationToken cancellationToken)
    {
        T result;
        try
        {
            result = await _calls.RunAsync(() => work(this), cancellationToken);
        }
        catch
        {
            await RollBackAsync();
            throw;
        }

        await CommitAsync(cancellationToken);
        return result;
    }

    /// <summary>The read for new methods.</summary>
    /// <exception cref="ValueFormatException">The value has another type.</exception>
    internal async Task<Entry<T>?> ReadAsync<T>(Keyspace<T> keyspace, Key key, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        _session ??= keyspace.Session;
        var call = Ask(HttpMethod.Get, PathOf(keyspace, key)).Named("get", keyspace.Name);
        return await _calls.ReadAsync(keyspace.Name, key.ToBase64(), async () =>
            keyspace.ReadEntry(key, await _transport.SendAsync(call, cancellationToken))
        );
    }

    /// <summary>Every write goes through here. It makes its request at once, because the value can change.</summary>
    private async Task WriteAsync<T>(
        Keyspace<T> keyspace,
        Key key,
        string operation,
        Func<string, Call> ask,
        CancellationToken cancellationToken
    )
    {
        var call = _calls.Prepare(() =>
        {
            ArgumentNullException.ThrowIfNull(keyspace);
            return ask(PathOf(keyspace, key)).Named(operation, keyspace.Name);
        });
        _session ??= keyspace.Session;
        await _calls.WriteAsync(keyspace.Name, key.ToBase64(), () =>
            SendAsync(call, new(keyspace.Name, key), cancellationToken)
        );
    }

    private async Task SendAsync(Call write, QualifiedKey key, CancellationToken cancellationToken)
    {
        // The late attempt would replace this write. The transaction runs again, as after any conflict.
        if (_unsettled.ContainsKey(key))
        {
            const string Detail = "An earlier write of the key was sent twice, and could still overtake this one.";
            throw new GrainDbException(
                new Failure(Failure.TransactionConflict, Outcome.NotApplied, Detail) { Keys = [key] }
            );
        }

        (await _transport.SendAsync(write, cancellationToken)).Require();
        if (write.MayArriveAgain)
            _unsettled[key] = true;
    }

    private async Task CommitAsync(CancellationToken cancellationToken) =>
        (
            await _transport.SendAsync(
                Call.Write(HttpMethod.Post, $"{_path}/commit", session: _session, isInTransaction: true)
                    .Named("commit"),
                cancellationToken
            )
        ).Require();

    /// <summary>
    /// Frees what the node keeps for the transaction. If that fails, the node does it by itself after some seconds.
    /// </summary>
    private Task<Answer> RollBackAsync() =>
        _transport.TryAsync(Ask(HttpMethod.Post, $"{_path}/rollback"), RollbackLimit, CancellationToken.None);

    private string PathOf<T>(Keyspace<T> keyspace, Key key) => key.PathBelow($"{_path}/kv", keyspace.Name);

    private static Call Ask(
        HttpMethod method,
        string path,
        ReadOnlyMemory<byte>? body = null,
        string? mediaType = null
    ) => Call.Harmless(method, path, body, mediaType, isInTransaction: true);
}
