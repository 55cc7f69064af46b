using System.Text.Json.Serialization;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Core.Unique;

namespace GrainDb.Client;

/// <summary>
/// A whole transaction in one request: checks, reads and writes of any keys. If all checks hold, all writes take
/// effect, else none. After a conflict the database evaluates it again by itself. It can write each key once.
/// </summary>
public sealed class TransactionRequest : IJsonOnDeserializing
{
    private readonly List<(QualifiedKey Key, KeyCondition Condition)> _checks = [];

    /// <summary>Each with the unique rules of its keyspace object.</summary>
    private readonly List<(KeyChange Change, UniqueRule[] Rules)> _writes = [];
    private readonly Dictionary<int, LockHandle> _locksByCheck = [];
    private IBackend? _firstBackend;
    private Session? _firstSession;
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
    internal OrderedDictionary<QualifiedKey, int> Reads { get; } = [];

    /// <summary>Places of the writes in the results.</summary>
    internal Dictionary<QualifiedKey, int> Writes { get; } = [];

    /// <summary>Whether one of its reads has <see cref="ReadView.KeepsBytes"/>.</summary>
    internal bool KeepsBytes { get; private set; }

    /// <summary>Its JSON has only the settings, and a request without its writes would commit and do nothing.</summary>
    void IJsonOnDeserializing.OnDeserializing() => _isFromJson = true;

    /// <summary>Checks that a key has a version.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="version">The version.</param>
    public TransactionRequest CheckVersion<T>(Keyspace<T> keyspace, Key key, string version) =>
        Check(keyspace, key, new(version));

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
        Check(keyspace, key, new(Exists: exists));

    /// <summary>Checks that a key's integer is at least a bound. A missing key counts as 0.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="bound">The bound.</param>
    public TransactionRequest CheckAtLeast<T>(Keyspace<T> keyspace, Key key, long bound) =>
        Check(keyspace, key, new(AtLeast: bound));

    /// <summary>Checks that a key's integer is at most a bound. A missing key counts as 0.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="bound">The bound.</param>
    public TransactionRequest CheckAtMost<T>(Keyspace<T> keyspace, Key key, long bound) =>
        Check(keyspace, key, new(AtMost: bound));

    /// <summary>
    /// Reads a key as it is before the writes. <see cref="TransactionResult.Get"/> returns it. A request that also
    /// writes can read 64 KiB; read more in an interactive transaction.
    /// </summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    public TransactionRequest Read<T>(Keyspace<T> keyspace, Key key)
    {
        Reads.TryAdd(NameOf(keyspace, key), Reads.Count);
        KeepsBytes |= keyspace.Format.KeepsBytes;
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
                    + "binds: a retry would have other checks, and so be another request. Leave the key out, and "
                    + $"let {nameof(CheckExists)} or {nameof(CheckVersion)} keep a retry from writing again."
            );
        return Write(new(NameOf(keyspace, key), blob, ttl) { Lease = keyspace.LeaseId }, keyspace.Rules);
    }

    /// <summary>For a reservation, and for a put whose reservations the request has already.</summary>
    internal TransactionRequest PutWithoutRules<T>(Keyspace<T> keyspace, KeyChange put)
    {
        NameOf(keyspace, put.Key.Key);
        return Write(put, rules: []);
    }

    /// <summary>Deletes a key, whether or not it exists.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    public TransactionRequest Delete<T>(Keyspace<T> keyspace, Key key) =>
        Write(KeyChange.Delete(NameOf(keyspace, key)), rules: []);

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
        return Write(new(NameOf(keyspace, key), default(Blob?), ttl) { Increment = by }, rules: []);
    }

    /// <summary>Whether the caller made the check at a place. Those of unique rules come after all others.</summary>
    internal bool HasCheck(int place) => place < _checks.Count;

    internal async Task<TransactionResult> SendAsync(IBackend backend, CancellationToken cancellationToken)
    {
        if (_isFromJson && _checks.Count + Reads.Count + _writes.Count == 0)
            throw new InvalidOperationException(
                "The request was read from JSON, which lacks its checks, reads and writes. Add them before you send it."
            );
        if (IsRepetition && IdempotencyKey is null)
            throw new InvalidOperationException($"{nameof(IsRepetition)} needs an {nameof(IdempotencyKey)}.");
        backend.RequireSameHost(_firstBackend ?? backend);
        if (_writes.Count > 0)
            RunningDelegate.Current?.RefuseWrite(backend);

        if (_writes.TrueForAll(static each => each.Rules.Length == 0))
            return await SendOnceAsync(backend, _checks, _writes.ConvertAll(each => each.Change), cancellationToken);
        var store = new UniqueStore(backend, cancellationToken);
        var binding = _writes.SelectMany(each => each.Rules.Where(rule => rule.Covers(ToRawKey(each.Change.Key))));
        return await store.Registry.RunAsync(store, [.. binding.Distinct()], () =>
            SendUnderRulesAsync(backend, store, cancellationToken)
        );
    }

    private async Task<TransactionResult> SendUnderRulesAsync(
        IBackend backend,
        UniqueStore store,
        CancellationToken cancellationToken
    )
    {
        List<UniquePut> puts = [];
        foreach (var (change, rules) in _writes)
        {
            if (rules.Length > 0 && UniquePut.Of(rules, ToRawKey(change.Key), ToRawValue(change)!) is { } put)
                puts.Add(put);
        }

        if (puts.Count == 0)
            return await SendOnceAsync(backend, _checks, [.. NamedWrites()], cancellationToken);

        var written = _writes
            .Select(each => each.Change)
            .Where(each => each.Increment is null)
            .ToDictionary(each => ToRawKey(each.Key), ToRawValue);
        TransactionResult? result = null;
        try
        {
            await UniqueWrite.RunAsync(store, puts, written, async plan =>
            {
                // A second check of the same version would only count against the limit of checks.
                foreach (var (key, condition) in _checks)
                {
                    if ((condition.Exists == false ? UniquePut.Absent : condition.Version) is { } expected)
                        plan.LeaveOutCheck(ToRawKey(key), expected);
                }

                var added = store.ToRequest(plan);
                result = await SendOnceAsync(
                    backend,
                    [.. _checks, .. added._checks],
                    [.. NamedWrites(), .. added._writes.Select(each => each.Change)],
                    cancellationToken
                );
                return result.IsCommitted || result.FailedChecks.Count > 0;
            });
        }
        catch (Exception refusal)
            when (_checks.Count > 0 && refusal is DuplicateValueException or GrainDbException { Code: "txn_too_large" })
        {
            // The caller's checks come first. A repetition that they guard would else be a duplicate of itself. And a
            // request that fits would be too large whenever a key has changed, because the rules then add their checks.
            result = await SendOnceAsync(backend, _checks, writes: [], cancellationToken);
            if (result.IsCommitted)
                throw;
        }

        return result!;

        // A rule can register itself during the call.
        IEnumerable<KeyChange> NamedWrites() =>
            _writes.Select(each =>
                each.Change with
                {
                    UniqueRules = store.Registry.NamesOf(each.Rules, ToRawKey(each.Change.Key)),
                }
            );
    }

    private static RawKey ToRawKey(QualifiedKey key) => new(key.Keyspace, key.Key.Bytes);

    private static RawValue? ToRawValue(KeyChange change) =>
        change.Value is { } value ? UniqueStore.ToValue(value) : null;

    private async Task<TransactionResult> SendOnceAsync(
        IBackend backend,
        List<(QualifiedKey Key, KeyCondition Condition)> checks,
        List<KeyChange> writes,
        CancellationToken cancellationToken
    )
    {
        var plan = new TransactionPlan(checks, Reads.Keys, writes)
        {
            Isolation = Isolation,
            IdempotencyKey = IdempotencyKey,
            IsRepetition = IsRepetition,
            Session = Session ?? _firstSession,
            KeepsBytes = KeepsBytes,
        };
        var result = new TransactionResult(this, await backend.Transactions.TransactAsync(plan, cancellationToken));
        foreach (var check in result.FailedChecks)
            _locksByCheck.GetValueOrDefault(check)?.NoteLoss();
        return result;
    }

    /// <summary>Every key of the request goes through here, which notes the backend and the session.</summary>
    private QualifiedKey NameOf<T>(Keyspace<T> keyspace, Key key)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        _firstBackend ??= keyspace.Backend;
        _firstBackend.RequireSameHost(keyspace.Backend);
        _firstSession ??= keyspace.View.Session;
        return new(keyspace.Name, key.Copy()); // the caller may use its buffer for the next key
    }

    private TransactionRequest Check<T>(Keyspace<T> keyspace, Key key, KeyCondition condition)
    {
        _checks.Add((NameOf(keyspace, key), condition));
        return this;
    }

    private TransactionRequest Write(KeyChange change, UniqueRule[] rules)
    {
        var (keyspace, key) = change.Key;
        if (!Writes.TryAdd(change.Key, _writes.Count))
#pragma warning disable CA2208, MA0015 // It names the parameter of the public method.
            throw new ArgumentException(
                $"The request writes the key '{key}' of {keyspace} already; it can do that once.",
                nameof(key)
            );
#pragma warning restore CA2208, MA0015
        _writes.Add((change, rules));
        return this;
    }
}
