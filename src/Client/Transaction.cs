using System.Runtime.CompilerServices;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Core.Unique;

namespace GrainDb.Client;

/// <summary>
/// An interactive transaction, as
/// <see cref="GrainDbClient.TransactAsync(Func{Transaction, Task}, TransactionOptions, CancellationToken)"/> hands it
/// to its delegate. Reads see one snapshot and the transaction's own writes. Others see the writes after the delegate,
/// all at once. The database gives up a transaction that makes no call for 15 seconds.
/// <para>
/// The commit waits for every call, also one that is not awaited. Calls of one key take effect in their order. After a
/// write has failed nothing commits, even if the delegate catches the exception. Await each method of your own that
/// makes several calls, because the commit can come between two of them. Over HTTP small writes travel with the commit,
/// so the database refuses them only then.
/// </para>
/// </summary>
/// <remarks>
/// <para>
/// Up to 64 calls of a delegate may run at once. A page of a scan keeps its order with all calls in its keyspace. A
/// call that begins after the commit gets <c>txn_expired</c>. The delegate can catch a failed read and go on, but a
/// read that fails after the delegate has returned stops the commit.
/// </para>
/// <para>
/// To write past the transaction on purpose, as a test does to cause a conflict, use a second client or call a grain.
/// The delegate of a read-only transaction may write with its own client. Locks and the distributed cache work in a
/// delegate, and take effect at once, in each attempt.
/// </para>
/// </remarks>
public sealed partial class Transaction
{
    private readonly IBackend _backend;
    private readonly TransactionCalls _calls;
    private readonly TransactionOptions _options;
    private readonly TransactionAttempts<QualifiedKey> _attempts;
    private readonly TransactionReads _reads;

    /// <summary>The unique rules that bind its puts. Guarded by itself.</summary>
    private readonly HashSet<UniqueRule> _rules;

    /// <summary>The delegate of another transaction, if that has begun this one.</summary>
    private readonly RunningDelegate? _outer = RunningDelegate.Current;
    private Session? _session;

    private Transaction(
        IBackend backend,
        IOpenTransaction open,
        TransactionCalls calls,
        TransactionOptions options,
        TransactionAttempts<QualifiedKey> attempts,
        HashSet<UniqueRule> rules
    )
    {
        _rules = rules;
        _backend = backend;
        Open = open;
        _calls = calls;
        _options = options;
        _reads = new(options.IsReadOnly);
        _attempts = attempts;
        _session = options.Session;
    }

    /// <summary>
    /// The snapshot that it reads. Over HTTP a transaction usually begins with its first call. Before that, this
    /// property begins it, and blocks its thread until the database has responded.
    /// </summary>
    /// <exception cref="GrainDbException">The transaction could not begin.</exception>
    public string ReadTimestamp => Open.ReadTimestamp;

    internal IOpenTransaction Open { get; }

    /// <summary>Reads a key.</summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">Its keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The entry; null if the key does not exist.</returns>
    /// <exception cref="ValueFormatException">The stored value is no <typeparamref name="T"/>.</exception>
    public async Task<Entry<T>?> GetAsync<T>(
        Keyspace<T> keyspace,
        Key key,
        CancellationToken cancellationToken = default
    )
    {
        Use(keyspace);
        return await _calls.ReadAsync(keyspace.Name, key.ToBase64(), async () =>
        {
            var row = await ReadAsync(keyspace.View, key, cancellationToken);
            _reads.Note(keyspace, row);
            return keyspace.Format.ToEntry(row);
        });
    }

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
        Use(keyspace);

        // Like a scan, it cannot name its keys beforehand, and must see all earlier writes, awaited or not.
        return await _calls.ScanAsync(keyspace.Name, async () =>
        {
            var row = await keyspace.FindUniqueAsync(
                name,
                fields,
                key => ReadAsync(keyspace.View, new(key.Bytes), cancellationToken),
                () => ReadTimestamp,
                cancellationToken
            );
            _reads.Note(keyspace, row);
            return keyspace.Format.ToEntry(row);
        });
    }

    /// <summary>Reads keys in their order.</summary>
    /// <typeparam name="T">Type of the values.</typeparam>
    /// <param name="keyspace">Their keyspace.</param>
    /// <param name="range">Which keys; all of them by default.</param>
    public Scan<T> ScanAsync<T>(Keyspace<T> keyspace, KeyRange? range = null)
    {
        Use(keyspace);
        _attempts.NoteScan(keyspace.Name);
        return new(keyspace.Format, range, (request, token) => ReadPagesAsync(keyspace, request, token));
    }

    /// <summary>
    /// Stores a value at the commit. If the transaction has read the key as a <typeparamref name="T"/>, the stored
    /// members that this type lacks are kept.
    /// </summary>
    /// <typeparam name="T">Type of the value.</typeparam>
    /// <param name="keyspace">The keyspace.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="ttl">
    /// The key disappears this long after the commit. Null for never, and <see cref="Ttl.Keep"/> to keep its expiry.
    /// If the transaction has read the key with an expiry or a lease, only <see cref="Ttl.Never"/> says never.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="InvalidOperationException">The key would lose its expiry or its lease unasked.</exception>
    /// <exception cref="NotSupportedException">An element of a list would lose a stored member.</exception>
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
            Use(keyspace);
            var read = await _calls.ReadAsync(keyspace.Name, key.ToBase64(), () =>
                Open.GetAsync(keyspace.View, key, cancellationToken)
            );
            return read.Row is not null;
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
    /// The transaction's options name <see cref="Isolation.Snapshot"/>, or the lock was taken after its snapshot. The
    /// lock stays held.
    /// </exception>
    public async Task CheckHeldAsync(LockHandle held, CancellationToken cancellationToken = default)
    {
        var view = _calls.Prepare(() =>
        {
            ArgumentNullException.ThrowIfNull(held);
            Use(held.Keyspace);
            return _options.Isolation != Isolation.Snapshot
                ? held.Keyspace.View
                : throw new InvalidOperationException(
                    $"{nameof(CheckHeldAsync)} cannot be used with Isolation.Snapshot, because the commit would not "
                        + "check that the lock is still held. Leave the level out of the transaction's options."
                );
        });

        // It counts as a write, so that nothing commits if the delegate catches its failure.
        await _calls.WriteAsync(held.Keyspace.Name, held.Key.ToBase64(), async () =>
            held.Require(await Open.GetAsync(view, held.Key, cancellationToken))
        );
    }

    /// <summary>Runs the delegate, and again if this client's knowledge of its unique rules was outdated.</summary>
    internal static Task<T> AttemptAsync<T>(
        IBackend backend,
        Func<Transaction, Task<T>> work,
        TransactionOptions options,
        TransactionAttempts<QualifiedKey> attempts,
        CancellationToken cancellationToken
    )
    {
        var rules = new HashSet<UniqueRule>();
        return backend.UniqueRules.RunAsync(new UniqueStore(backend, cancellationToken), rules, () =>
            RunOnceAsync(backend, work, options, attempts, rules, cancellationToken)
        );
    }

    /// <summary>Begins a transaction, runs the delegate, waits for its calls, and commits.</summary>
    private static async Task<T> RunOnceAsync<T>(
        IBackend backend,
        Func<Transaction, Task<T>> work,
        TransactionOptions options,
        TransactionAttempts<QualifiedKey> attempts,
        HashSet<UniqueRule> rules,
        CancellationToken cancellationToken
    )
    {
        var calls = new TransactionCalls();
        var claim = attempts.Claim;
        using var open = await backend.Transactions.BeginAsync(options, claim, calls.Fail, cancellationToken);
        attempts.NoteBegin(couldQueue: claim is not { Keys: [_, ..] } || open.HasClaim);

        var transaction = new Transaction(backend, open, calls, options, attempts, rules);

        // A read-only transaction has no other way to write what it has found, and meets no conflict.
        if (!options.IsReadOnly)
            RunningDelegate.Current = new(backend, calls);
        var isCommitSent = false;
        try
        {
            var result = await calls.RunAsync(() => work(transaction), cancellationToken);
            isCommitSent = !cancellationToken.IsCancellationRequested;
            await open.CommitAsync(transaction._session, transaction._sagaChanges, cancellationToken);
            return result;
        }
        catch when (!isCommitSent)
        {
            await open.RollBackAsync();
            throw;
        }
        catch (Exception exception)
            when (open.HasClaim && exception is not GrainDbException { Failure.EndsTransaction: true })
        {
            // The commit may never have arrived. If it has, the rollback waits for it, and the caller must not.
            ClaimRules.Forget(open.RollBackAsync());
            throw;
        }
    }

    /// <summary>Every keyspace of a call goes through here.</summary>
    private void Use<T>(Keyspace<T> keyspace)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        _backend.RequireSameHost(keyspace.Backend);
        _session ??= keyspace.View.Session;
    }

    /// <summary>Reads a key, within a call that has its place in the order already.</summary>
    private async Task<StoredRow?> ReadAsync(ReadView view, Key key, CancellationToken cancellationToken)
    {
        _attempts.Note(new(view.Keyspace, key.Copy()), isWritten: false);
        return (await Open.GetAsync(view, key, cancellationToken)).Row;
    }

    /// <summary>It does not read ahead, or it would conflict over keys that the delegate has never seen.</summary>
    private async IAsyncEnumerable<StoredPage> ReadPagesAsync<T>(
        Keyspace<T> keyspace,
        PageRequest request,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        do
        {
            var page = await _calls.ScanAsync(keyspace.Name, async () =>
            {
                var read = await Open.ScanAsync(keyspace.View, request, cancellationToken);
                foreach (var row in read.Rows)
                    _reads.Note(keyspace, row);
                return read;
            });
            yield return page;
            request = request.After(page);
        } while (request.Cursor is not null);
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
            Use(keyspace);
            _outer?.RefuseWrite(_backend);
            var value = encode();
            return (
                new KeyChange(new(keyspace.Name, key), value, ttl),
                value is { } put ? keyspace.ToUniquePut(key, put) : null
            );
        });

        // A put under a rule reads other keys, and must see all earlier writes of them, awaited or not.
        await _calls.WriteAsync(keyspace.Name, unique is null ? key.ToBase64() : null, async () =>
        {
            var completed = _reads.Complete(keyspace, write, ttl);
            if (write.Value is not null && keyspace.RulesOf(write.Key.Key) is [_, ..] rules)
                completed = await ObeyAsync(keyspace.View, completed, rules, unique, cancellationToken);
            await SendAsync(completed, cancellationToken);
        });
    }

    /// <summary>Writes the reservations of a put, if it has any, and returns it with the names of its rules.</summary>
    private async Task<KeyChange> ObeyAsync(
        ReadView view,
        KeyChange write,
        UniqueRule[] rules,
        UniquePut? put,
        CancellationToken cancellationToken
    )
    {
        lock (_rules)
            _rules.UnionWith(rules);
        var store = new UniqueStore(_backend, cancellationToken);
        await store.Registry.LearnAsync(store, rules);
        if (put is not null)
        {
            var reservations = await UniqueWrite.ReserveAsync(store, put, async key =>
                UniqueStore.ToRow(await ReadAsync(view, new(key.Bytes), cancellationToken))
            );
            foreach (var (key, owner) in reservations)
                await SendAsync(UniqueStore.ToChange(key, owner!), cancellationToken);
        }

        return write with
        {
            UniqueRules = store.Registry.NamesOf(rules, new(view.Keyspace, write.Key.Key.Bytes)),
        };
    }

    private Task SendAsync(KeyChange change, CancellationToken cancellationToken)
    {
        _attempts.Note(change.Key, isWritten: true);
        return Open.WriteAsync(change, cancellationToken);
    }
}
