using System.Buffers;
using System.Text.Json;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;

namespace GrainDb.Client;

/// <summary>
/// An interactive transaction, as
/// <see cref="GrainDbClient.TransactAsync(Func{Transaction, Task}, TransactionOptions, CancellationToken)"/> hands it
/// to its delegate. Reads see one snapshot and the transaction's own writes. Others see the writes after the delegate,
/// all at once. The database gives up a transaction that makes no request for 15 seconds.
/// </summary>
public sealed class Transaction
{
    private static readonly TimeSpan RollbackLimit = TimeSpan.FromSeconds(1);

    private readonly Transport _transport;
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

    /// <summary>Reads a key.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">Its keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The entry; null if the key does not exist.</returns>
    public async Task<Entry<T>?> GetAsync<T>(
        Keyspace<T> keyspace,
        Key key,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        _session ??= keyspace.Session;
        return keyspace.ReadEntry(
            key,
            await _transport.SendAsync(
                Ask(HttpMethod.Get, PathOf(keyspace, key)).Named("get", keyspace.Name),
                cancellationToken
            )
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
        return new(_transport, keyspace.Format, $"{_path}/kv/{Uri.EscapeDataString(keyspace.Name)}", range, path =>
            Ask(HttpMethod.Get, path).Named("scan", keyspace.Name)
        );
    }

    /// <summary>Stores a value at the commit.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="ttl">The key disappears this long after the commit; null for never.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async Task PutAsync<T>(
        Keyspace<T> keyspace,
        Key key,
        T value,
        TimeSpan? ttl = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        _session ??= keyspace.Session;
        var blob = keyspace.Format.Write(value);
        (
            await _transport.SendAsync(
                Ask(HttpMethod.Put, Call.WithTimeToLive(PathOf(keyspace, key), ttl), blob.Bytes, blob.MediaType)
                    .Named("put", keyspace.Name),
                cancellationToken
            )
        ).Require();
    }

    /// <summary>Deletes a key at the commit, whether or not it exists.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async Task DeleteAsync<T>(Keyspace<T> keyspace, Key key, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        _session ??= keyspace.Session;
        (
            await _transport.SendAsync(
                Ask(HttpMethod.Delete, PathOf(keyspace, key)).Named("delete", keyspace.Name),
                cancellationToken
            )
        ).Require();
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
        );
    }

    internal async Task CommitAsync(CancellationToken cancellationToken) =>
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
    internal Task RollBackAsync() =>
        _transport.TryAsync(Ask(HttpMethod.Post, $"{_path}/rollback"), RollbackLimit, CancellationToken.None);

    private string PathOf<T>(Keyspace<T> keyspace, Key key) => key.PathBelow($"{_path}/kv", keyspace.Name);

    private static Call Ask(
        HttpMethod method,
        string path,
        ReadOnlyMemory<byte>? body = null,
        string? mediaType = null
    ) => Call.Harmless(method, path, body, mediaType, isInTransaction: true);
}
