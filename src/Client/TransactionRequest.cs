using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Client.Core.Unique;
using GrainDb.Client.Http;
using GrainDb.Client.Unique;
using GrainDb.Client.Wire;

namespace GrainDb.Client;

/// <summary>
/// A whole transaction in one request: checks, reads and writes of any keys. If all checks hold, all writes take
/// effect, else none. After a conflict the database evaluates it again by itself. It can write each key once.
/// </summary>
public sealed class TransactionRequest : IJsonOnDeserializing
{
    /// <summary>Estimates of the JSON beside the keys and values of puts.</summary>
    private const int UsualBodyBytes = 256,
        BytesAroundPut = 112;

    private readonly List<Action<Utf8JsonWriter>> _checks = [];
    private readonly List<Action<Utf8JsonWriter>> _reads = [];
    private List<Action<Utf8JsonWriter>> _writes = [];
    private readonly Dictionary<int, LockHandle> _locksByCheck = [];

    /// <summary>The puts and deletions (null), with the unique rules of their keyspace objects.</summary>
    private readonly List<(RawKey Key, Blob? Value, UniqueRule[] Rules)> _values = [];

    /// <summary>The keys that it checks for one version, or for <see cref="UniquePut.Absent"/>.</summary>
    private readonly List<(RawKey Key, string Version)> _expected = [];
    private Session? _firstSession;
    private long _bytesOfPuts;
    private bool _readsExactly;
    private bool _isFromJson;

    /// <summary>
    /// Identifies the transaction: however often it is sent with the same key within the server's guarantee, ten
    /// minutes by default, it takes effect once.
    /// Name one if your program may send it again after a crash. By default every call of
    /// <see cref="GrainDbClient.TransactAsync(TransactionRequest, CancellationToken)"/> is another transaction.
    /// A request with such a key takes no put that a rule of <see cref="Keyspace{T}.WithUnique"/> binds.
    /// </summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>
    /// Set this if you send the transaction again with its <see cref="IdempotencyKey"/>, after an unknown outcome or a
    /// crash. The earlier call may still arrive. Failed checks are then remembered under the key, and hold for it too.
    /// </summary>
    public bool IsRepetition { get; init; }

    /// <summary>What else may happen meanwhile. Checks and increments hold in any case.</summary>
    public Isolation Isolation { get; init; }

    /// <summary>
    /// A session whose later reads see what the transaction wrote. By default that of the first keyspace in the request
    /// that has one.
    /// </summary>
    public Session? Session { get; init; }

    /// <summary>Places of the reads in the results.</summary>
    internal Dictionary<(string Keyspace, Key Key), int> Reads { get; } = [];

    /// <summary>Places of the writes in the results, after the reads.</summary>
    internal Dictionary<(string Keyspace, Key Key), int> Writes { get; } = [];

    /// <summary>Its JSON has only the settings, and a request without its writes would commit and do nothing.</summary>
    void IJsonOnDeserializing.OnDeserializing() => _isFromJson = true;

    /// <summary>Checks that a key has a version.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="version">The version.</param>
    public TransactionRequest CheckVersion<T>(Keyspace<T> keyspace, Key key, string version) =>
        Check(keyspace, key, json => json.WriteString("version"u8, version), version);

    /// <summary>
    /// Checks that a lock is still held, so that the writes come before everything that a later holder does. If it is
    /// not, <see cref="LockHandle.Lost"/> is cancelled.
    /// </summary>
    /// <param name="held">The lock.</param>
    public TransactionRequest CheckHeld(LockHandle held)
    {
        ArgumentNullException.ThrowIfNull(held);
        _locksByCheck.Add(_checks.Count, held);
        return CheckVersion(held.Keyspace, held.Key, held.Version);
    }

    /// <summary>Checks that a key exists, or does not.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="exists">Whether it must exist.</param>
    public TransactionRequest CheckExists<T>(Keyspace<T> keyspace, Key key, bool exists = true) =>
        Check(keyspace, key, json => json.WriteBoolean("exists"u8, exists), exists ? null : UniquePut.Absent);

    /// <summary>Checks that a key's integer is at least a bound. A missing key counts as 0.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="bound">The bound.</param>
    public TransactionRequest CheckAtLeast<T>(Keyspace<T> keyspace, Key key, long bound) =>
        Check(keyspace, key, json => json.WriteNumber("atLeast"u8, bound));

    /// <summary>Checks that a key's integer is at most a bound. A missing key counts as 0.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="bound">The bound.</param>
    public TransactionRequest CheckAtMost<T>(Keyspace<T> keyspace, Key key, long bound) =>
        Check(keyspace, key, json => json.WriteNumber("atMost"u8, bound));

    /// <summary>
    /// Reads a key as it is before the writes. <see cref="TransactionResult.Get"/> returns it. A request that also
    /// writes can read 64 KiB; read more in an interactive transaction.
    /// </summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    public TransactionRequest Read<T>(Keyspace<T> keyspace, Key key)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        _firstSession ??= keyspace.Session;
        _readsExactly |= keyspace.Format.IsExact;
        if (Reads.TryAdd((keyspace.Name, key), _reads.Count))
            _reads.Add(json => json.WriteOperand(keyspace.Name, key));
        return this;
    }

    /// <summary>Stores a value.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="ttl">The key disappears this long after the commit; null for never.</param>
    public TransactionRequest Put<T>(Keyspace<T> keyspace, Key key, T value, TimeSpan? ttl = null)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        return PutBytes(keyspace, key, keyspace.Format.Write(key, value), ttl);
    }

    internal TransactionRequest PutBytes<T>(Keyspace<T> keyspace, Key key, Blob blob, TimeSpan? ttl)
    {
        var name = new RawKey(keyspace.Name, key.Bytes);
        if (IdempotencyKey is not null && UniqueRule.Covering(keyspace.Rules, name) is { } rule)
            throw new InvalidOperationException(
                $"A request with an {nameof(IdempotencyKey)} cannot put {name}, which the unique rule '{rule.Name}' "
                    + "binds: a repetition would have other checks, and so be another request. Leave the key out, and "
                    + $"let {nameof(CheckExists)} or {nameof(CheckVersion)} keep a repetition from writing again."
            );
        PutWithoutRules(keyspace, key, blob, ttl);
        _values.Add((name, blob, keyspace.Rules));
        return this;
    }

    /// <summary>For a put whose reservations the request has already.</summary>
    internal TransactionRequest PutWithoutRules<T>(Keyspace<T> keyspace, Key key, Blob blob, TimeSpan? ttl)
    {
        _bytesOfPuts += ((key.Bytes.Length + (long)blob.Bytes.Length) * 4 / 3) + keyspace.Name.Length + BytesAroundPut;
        return Write(keyspace, key, "put", json =>
        {
            json.WriteBase64String("value64"u8, blob.Bytes.Span);
            json.WriteString("contentType"u8, blob.MediaType);
            if (keyspace.LeaseId is { } lease)
                json.WriteString("lease"u8, lease);
            json.WriteTimeToLive(ttl);
        });
    }

    /// <summary>Deletes a key, whether or not it exists.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    public TransactionRequest Delete<T>(Keyspace<T> keyspace, Key key)
    {
        Write(keyspace, key, "delete", _ => { });
        _values.Add((new(keyspace.Name, key.Bytes), default(Blob?), []));
        return this;
    }

    /// <summary>
    /// Adds to a key's integer. A missing key counts as 0. Many clients can do this to one key at once without a
    /// conflict. <see cref="TransactionResult.GetNumber"/> returns the sum.
    /// </summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key. Its value is decimal text.</param>
    /// <param name="by">What to add; can be negative.</param>
    /// <param name="ttl">
    /// A key that this creates disappears after this time; null for never. Another one keeps its expiry.
    /// </param>
    public TransactionRequest Increment<T>(Keyspace<T> keyspace, Key key, long by = 1, TimeSpan? ttl = null)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        keyspace.RefuseLease("An increment");
        if (UniqueRule.Covering(keyspace.Rules, new(keyspace.Name, key.Bytes)) is { } rule)
            throw new InvalidOperationException(
                $"An increment of {key.Quoted} cannot obey the unique rule '{rule.Name}', because only the database "
                    + $"knows the sum. Use {nameof(keyspace.UpdateAsync)}."
            );
        return Write(keyspace, key, "increment", json =>
        {
            json.WriteNumber("by"u8, by);
            json.WriteTimeToLive(ttl);
        });
    }

    /// <summary>Whether the caller made the check at a place. Those of unique rules come after all others.</summary>
    internal bool HasCheck(int place) => place < _checks.Count;

    internal async Task<TransactionResult> SendAsync(Transport transport, CancellationToken cancellationToken)
    {
        List<UniquePut> puts = [];
        foreach (var (key, value, rules) in _values)
        {
            if (rules.Length > 0 && UniquePut.Of(rules, key, HttpUniqueStore.ToValue(value!.Value)) is { } put)
                puts.Add(put);
        }

        if (puts.Count == 0)
            return await SendOnceAsync(transport, added: null, cancellationToken);

        var store = new HttpUniqueStore(transport, cancellationToken);
        var written = _values.ToDictionary(
            each => each.Key,
            each => each.Value is { } value ? HttpUniqueStore.ToValue(value) : null
        );
        TransactionResult? result = null;
        try
        {
            await UniqueWrite.RunAsync(store, puts, written, async plan =>
            {
                // A second check of the same version would only count against the limit of checks.
                foreach (var (key, version) in _expected)
                    plan.LeaveOutCheck(key, version);
                result = await SendOnceAsync(transport, store.ToRequest(plan), cancellationToken);
                return result.IsCommitted || result.FailedChecks.Count > 0;
            });
        }
        catch (Exception refusal)
            when (_checks.Count > 0 && refusal is DuplicateValueException or GrainDbException { Code: "txn_too_large" })
        {
            // The caller's checks come first. A repetition that they guard would else be a duplicate of itself. And a
            // request that fits would be too large whenever a key has changed, because the rules then add their checks.
            result = await WithoutWrites().SendOnceAsync(transport, added: null, cancellationToken);
            if (result.IsCommitted)
                throw;
        }

        return result!;
    }

    private TransactionRequest WithoutWrites()
    {
        var copy = (TransactionRequest)MemberwiseClone();
        copy._writes = [];
        return copy;
    }

    /// <summary>Sends the request, with the checks and writes of another one after its own.</summary>
    private async Task<TransactionResult> SendOnceAsync(
        Transport transport,
        TransactionRequest? added,
        CancellationToken cancellationToken
    )
    {
        const string Path = "/v1/transact";
        const string MediaType = "application/json";
        if (_isFromJson && _checks.Count + _reads.Count + _writes.Count == 0)
            throw new InvalidOperationException(
                "The request was read from JSON, which lacks its checks, reads and writes. Add them before you send it."
            );
        if (IsRepetition && IdempotencyKey is null)
            throw new InvalidOperationException($"{nameof(IsRepetition)} needs an {nameof(IdempotencyKey)}.");
        var body = ToJson(added);
        var session = Session ?? _firstSession;
        var call =
            _writes.Count > 0
                ? Call.Write(HttpMethod.Post, Path, IdempotencyKey, body, MediaType, session)
                : Call.Harmless(HttpMethod.Post, Path, body, MediaType, session);
        // Reads can make the answer too long for a bundle.
        if (_writes.Count > 0 && _reads.Count == 0)
            call.Shareable(Writes.Keys.Select(first => new QualifiedKey(first.Keyspace, first.Key)).First());
        call.MayArriveAgain = IsRepetition;
        var document = (await transport.SendAsync(call.Exact(_readsExactly).Named("transact"), cancellationToken)).Read(
            WireJson.Default.TransactDocument
        );
        var result = new TransactionResult(this, document);
        foreach (var check in result.FailedChecks)
            _locksByCheck.GetValueOrDefault(check)?.NoteLoss();
        if (!document.Committed)
            RetryRules.RequireFinal(call, document.Final);
        return result;
    }

    private ReadOnlyMemory<byte> ToJson(TransactionRequest? added)
    {
        // A buffer that grows leaves a trail of large arrays, and those cost a bulk write many full collections.
        var body = new ArrayBufferWriter<byte>((int)Math.Min(UsualBodyBytes + _bytesOfPuts, int.MaxValue / 2));
        using var json = new Utf8JsonWriter(body);
        json.WriteStartObject();
        json.WriteIsolation(Isolation);
        WriteAll("checks", added is null ? _checks : [.. _checks, .. added._checks]);
        WriteAll("reads", _reads);
        WriteAll("writes", added is null ? _writes : [.. _writes, .. added._writes]);
        json.WriteEndObject();
        json.Flush();
        return body.WrittenMemory;

        void WriteAll(string name, List<Action<Utf8JsonWriter>> members)
        {
            json.WriteStartArray(name);
            foreach (var write in members)
            {
                json.WriteStartObject();
                write(json);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        }
    }

    private TransactionRequest Check<T>(
        Keyspace<T> keyspace,
        Key key,
        Action<Utf8JsonWriter> condition,
        string? expected = null
    )
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        if (expected is not null)
            _expected.Add((new(keyspace.Name, key.Bytes), expected));
        _firstSession ??= keyspace.Session;
        _checks.Add(json =>
        {
            json.WriteOperand(keyspace.Name, key);
            condition(json);
        });
        return this;
    }

    private TransactionRequest Write<T>(Keyspace<T> keyspace, Key key, string name, Action<Utf8JsonWriter> members)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        _firstSession ??= keyspace.Session;
        if (!Writes.TryAdd((keyspace.Name, key), _writes.Count))
            throw new ArgumentException(
                $"The request writes the key '{key}' of {keyspace.Name} already; it can do that once.",
                nameof(key)
            );
        _writes.Add(json =>
        {
            json.WriteStartObject(name);
            json.WriteOperand(keyspace.Name, key);
            members(json);
            json.WriteEndObject();
        });
        return this;
    }
}
