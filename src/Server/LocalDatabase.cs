using System.Text;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Api.Keyspaces;
using GrainDb.Client.Core.Leasing;
using GrainDb.Client.Core.Queries;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Core.Values;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Transactions;
using GrainDb.Server.Leasing;

namespace GrainDb.Server;

/// <summary>
/// The whole database, through the node in this silo. Grains and other services get it by dependency injection. It is
/// thread-safe.
/// </summary>
public sealed class LocalDatabase
{
    private static readonly EntryFormat<byte[]> Bytes = new(
        "application/octet-stream",
        value => [.. value],
        stored => stored.ToArray()
    );

    private readonly NodeAccess _node;
    private readonly bool _usesClaims;

    internal LocalDatabase(NodeAccess node, bool usesClaims = true) => (_node, _usesClaims) = (node, usesClaims);

    /// <summary>Defines, starts and steers sagas.</summary>
    public LocalSagas Sagas => field ??= new(_node);

    /// <summary>
    /// The same database, whose <c>TransactAsync</c> never queues for busy keys, not even for named ones. It pauses for
    /// a random time after each conflict, and so rarely wins a key for which other transactions queue.
    /// </summary>
    public LocalDatabase WithoutClaims() => new(_node, usesClaims: false);

    /// <summary>A keyspace whose values are bytes.</summary>
    public LocalKeyspace<byte[]> Keyspace(string name) => new(_node, name, Bytes);

    /// <summary>A keyspace whose values are stored as JSON, with names in camel case.</summary>
    public LocalKeyspace<T> Keyspace<T>(string name) => Keyspace(name, ValueJson.Reflect<T>());

    /// <summary>A keyspace whose values are stored as JSON, as <paramref name="type"/> describes them.</summary>
    public LocalKeyspace<T> Keyspace<T>(string name, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        return new(
            _node,
            name,
            new("application/json", value => ValueJson.Write(value, type), stored => ValueJson.Read(stored.Span, type))
            {
                Shape = SystemJsonShape.Of(type),
            }
        );
    }

    /// <summary>
    /// Creates a strong keyspace with the default settings. One that exists keeps its settings, so a program can call
    /// this at every start.
    /// </summary>
    /// <exception cref="GrainDbException">
    /// The name is invalid or belongs to an eventual keyspace, or the database did not answer.
    /// </exception>
    public async Task CreateKeyspaceAsync(string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(name);
        await CreateKeyspaceAsync(new KeyspaceDescriptor { Name = name }, cancellationToken);
    }

    internal async Task CreateKeyspaceAsync(KeyspaceDescriptor keyspace, CancellationToken cancellationToken)
    {
        var name = keyspace.Name;
        KeyspaceBinder.CheckName(name);
        try
        {
            await _node.RunAsync(
                async () => await _node.Keyspaces.CreateAsync(keyspace, idempotency: null, cancellationToken),
                cancellationToken
            );
        }
        catch (GrainDbException exception) when (exception.Failure.Code == ErrorCode.KeyspaceExists)
        {
            // The catalog also refuses if only settings differ, which an operator may have changed.
            if (
                await _node.RunAsync(
                    async () => await _node.Keyspaces.GetAsync(name, cancellationToken),
                    cancellationToken
                )
                is not { Family: KeyspaceFamily.Strong }
            )
                throw;
        }
    }

    /// <summary>Lists all keyspaces by name, also those of the system.</summary>
    public Task<IReadOnlyList<KeyspaceDescriptor>> ListKeyspacesAsync(CancellationToken cancellationToken = default) =>
        _node.RunAsync(async () => await _node.Keyspaces.ListAsync(cancellationToken), cancellationToken);

    /// <summary>
    /// Names the keys at which a strong keyspace is split, and stays split although its ranges are empty. They replace
    /// all that were named before, and may come in any order. New splits follow in the background.
    /// </summary>
    /// <exception cref="GrainDbException">
    /// There is no such keyspace, it is not partitioned by range, or the database did not answer.
    /// </exception>
    public async Task SetSplitKeysAsync(
        string name,
        IEnumerable<string> splitKeys,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(splitKeys);
        KeyspaceBinder.CheckName(name);
        List<byte[]> keys = [.. splitKeys.Distinct(StringComparer.Ordinal).Select(KeyText.Encode)];
        keys.Sort((left, right) => left.AsSpan().SequenceCompareTo(right));
        var patch = new KeyspacePatch(Retention: null) { SplitKeys = keys };
        await _node.RunAsync(
            async () => await _node.Keyspaces.UpdateAsync(name, patch, idempotency: null, cancellationToken),
            cancellationToken
        );
    }

    /// <summary>Deletes a keyspace with all its keys and their history.</summary>
    /// <exception cref="GrainDbException">There is no such keyspace, or the database did not answer.</exception>
    public async Task DeleteKeyspaceAsync(string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(name);
        KeyspaceBinder.CheckName(name);
        await _node.RunAsync(async () => await _node.Keyspaces.DeleteAsync(name, idempotency: null, cancellationToken), cancellationToken);
    }

#pragma warning disable RS0026 // Overloads with optional parameters: their first parameters tell them apart.
    /// <summary>
    /// Runs reads and writes of any keys that take effect together. After a conflict <b>the whole delegate runs
    /// again</b>, so it should do nothing else that lasts. If it throws, or one of its writes fails, nothing is
    /// written. Called from a grain, it runs in that grain.
    /// </summary>
    /// <param name="work">What to do in the transaction, within 30 s.</param>
    /// <param name="isolation">Null for the strictest default of the keyspaces that it touches.</param>
    /// <param name="cancellationToken">Ends the call. A commit that has begun can still take effect.</param>
    /// <exception cref="GrainDbException">
    /// It met conflicts until <see cref="GrainDbOptions.Timeout"/>, or failed. The outcome says whether it is
    /// committed.
    /// </exception>
    public Task<T> TransactAsync<T>(
        Func<LocalTransaction, Task<T>> work,
        IsolationLevel? isolation = null,
        CancellationToken cancellationToken = default
    ) => TransactAsync([], work, isolation, cancellationToken);

    /// <inheritdoc cref="TransactAsync{T}(Func{LocalTransaction, Task{T}}, IsolationLevel?, CancellationToken)"/>
    public Task TransactAsync(
        Func<LocalTransaction, Task> work,
        IsolationLevel? isolation = null,
        CancellationToken cancellationToken = default
    ) => TransactAsync([], work, isolation, cancellationToken);

    /// <summary>
    /// Runs a transaction that first queues for the busy keys in <paramref name="claim"/>, and so usually runs once.
    /// The first 16 count. It is no lock: the delegate can still run again.
    /// </summary>
    public async Task<T> TransactAsync<T>(
        IEnumerable<(string Keyspace, string Key)> claim,
        Func<LocalTransaction, Task<T>> work,
        IsolationLevel? isolation = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(work);
        return await RepeatAsync(claim, work, work, isolation, cancellationToken);
    }

    /// <summary>Runs a transaction that first queues for the busy keys in <paramref name="claim"/>.</summary>
    public Task TransactAsync(
        IEnumerable<(string Keyspace, string Key)> claim,
        Func<LocalTransaction, Task> work,
        IsolationLevel? isolation = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(work);
        return RepeatAsync(
            claim,
            async transaction =>
            {
                await work(transaction);
                return true;
            },
            work,
            isolation,
            cancellationToken
        );
    }
#pragma warning restore RS0026

    /// <summary>
    /// Grants a lease that lives for <paramref name="ttl"/>, 2 s to 1 h, after each renewal. It is renewed until you
    /// dispose it, also while the calling grain is busy.
    /// </summary>
    /// <exception cref="GrainDbException">It failed. A lease that was granted anyway ends by itself.</exception>
    public async Task<LocalLease> GrantLeaseAsync(TimeSpan ttl, CancellationToken cancellationToken = default) =>
        new(await LeaseKeeper.GrantAsync(new NodeLeaseCalls(_node), ttl, key: null, cancellationToken));

    /// <summary>
    /// Completes when the node has joined the database. A new database waits for all bootstrap nodes, and for
    /// the restore of <see cref="GrainDbOptions.AwaitRestore"/>.
    /// </summary>
    public Task WaitUntilReadyAsync(CancellationToken cancellationToken = default) =>
        _node.Readiness.WaitAsync(cancellationToken);

    /// <summary>Returns why the node cannot serve now, or null if it can. Use it in a readiness probe.</summary>
    public Task<string?> WhyNotReadyAsync(CancellationToken cancellationToken = default) =>
        _node.Readiness.WhyNotAsync(cancellationToken);

    private async Task<T> RepeatAsync<T>(
        IEnumerable<(string Keyspace, string Key)> claim,
        Func<LocalTransaction, Task<T>> work,
        Delegate callersWork,
        IsolationLevel? isolation,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(claim);
        var attempts = new TransactionAttempts<(string Keyspace, string Key)>(
            _usesClaims ? claim : null,
            _node.Timeout,
            static key => key.Keyspace,
            () => DelegatePace.Of(callersWork),
            TimeProvider.System
        );
        return await attempts.RunAsync<T, GrainDbException>(
            () =>
                _node.QueuedKeys.CountAsync(attempts.Claim, () =>
                    LocalTransaction.AttemptAsync(_node, work, isolation, attempts, cancellationToken)
                ),
            static failed => MayRunAgain(failed.Failure),
            static failed =>
                failed.Failure.Code == ErrorCode.TransactionConflict
                    ? failed.Failure.Keys.Select(key => (key.Keyspace, Encoding.UTF8.GetString(key.Key.Span)))
                    : null,
            (_, pause) => Task.Delay(pause, cancellationToken)
        );
    }

    private static bool MayRunAgain(Failure failure) =>
        failure.Outcome == Outcome.NotApplied && (failure.Retryable || failure.Code == ErrorCode.TransactionExpired);
}
