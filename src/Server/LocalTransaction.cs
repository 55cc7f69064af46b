using System.Text;
using GrainDb.Client.Core.Transactions;
using GrainDb.Client.Core.Unique;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;
using GrainDb.Server.Unique;

namespace GrainDb.Server;

/// <summary>
/// One attempt of a transaction. It reads one snapshot and its own writes. The commit waits for every call, also one
/// that is not awaited. Calls of one key take effect in their order. After a write has failed nothing commits, even if
/// the delegate catches the exception. Await each method of your own that makes several calls, because the commit can
/// come between two of them.
/// </summary>
public sealed class LocalTransaction
{
    private readonly TransactionCalls _calls = new(detail => new GrainDbException(
        Failure.NotApplied(ErrorCode.TransactionExpired, detail)
    ));
    private readonly NodeAccess _node;
    private readonly TransactionId _id;
    private readonly TransactionAttempts<(string Keyspace, string Key)> _attempts;
    private readonly CancellationToken _cancellation;

    private LocalTransaction(
        NodeAccess node,
        TransactionId id,
        TransactionAttempts<(string Keyspace, string Key)> attempts,
        CancellationToken cancellation
    ) => (_node, _id, _attempts, _cancellation) = (node, id, attempts, cancellation);

    internal TransactionId Id => _id;

    private IsolationLevel? Isolation { get; init; }

    /// <summary>Reads a key. Returns null if it does not exist.</summary>
    public async Task<LocalEntry<T>?> GetAsync<T>(LocalKeyspace<T> keyspace, string key)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        ArgumentNullException.ThrowIfNull(key);
        return await _calls.ReadAsync(keyspace.Name, key, async () =>
            keyspace.Format.ReadAsReleased(key, await FetchAsync(keyspace.Name, key))
        );
    }

    /// <summary>
    /// Reads the key that has a unique value, as <see cref="LocalKeyspace{T}.GetByUniqueAsync"/> does. Returns null if
    /// no key has it.
    /// </summary>
    public async Task<LocalEntry<T>?> GetByUniqueAsync<T>(
        LocalKeyspace<T> keyspace,
        string name,
        IReadOnlyList<object?> fields
    )
    {
        ArgumentNullException.ThrowIfNull(keyspace);

        // Like a scan, it cannot name its keys beforehand, and must see all earlier writes, awaited or not.
        return await _calls.ScanAsync(keyspace.Name, () =>
            keyspace.FindUniqueAsync(name, fields, FetchAsync, _cancellation)
        );
    }

    /// <summary>Reads the keys with a prefix.</summary>
    public async IAsyncEnumerable<LocalEntry<T>> ScanAsync<T>(LocalKeyspace<T> keyspace, string prefix = "")
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        var query = KeyText.FirstPage(prefix);
        _attempts.NoteScan(keyspace.Name);
        do
        {
            var page = await _calls.ScanAsync(keyspace.Name, () => ReadPageAsync(keyspace.Name, query));
            foreach (var row in page.Items)
                yield return keyspace.Format.ReadAsReleased(row);
            query = query with { ResumeKey = page.ResumeKey };
        } while (query.ResumeKey is not null);
    }

    /// <summary>
    /// Stores a value at the commit. With <paramref name="ttl"/>, 1 s to 3650 days, the key disappears after that time.
    /// <see cref="Ttl.Keep"/> keeps its expiry.
    /// </summary>
    public Task PutAsync<T>(LocalKeyspace<T> keyspace, string key, T value, TimeSpan? ttl = null) =>
        WriteAsync(keyspace, key, () =>
        {
            keyspace.RefuseLease("a put of a transaction");
            return keyspace.Format.PutAsReleased(key, value, ttl);
        });

    /// <summary>Deletes a key at the commit.</summary>
    public Task DeleteAsync<T>(LocalKeyspace<T> keyspace, string key) =>
        WriteAsync(keyspace, key, () => KeyText.Deletion(key));

    /// <summary>Deletes a key at the commit, and returns whether the transaction saw it.</summary>
    public async Task<bool> DeleteIfExistsAsync<T>(LocalKeyspace<T> keyspace, string key)
    {
        // Both are queued before any later call.
        var exists = ExistsAsync();
        await Task.WhenAll(exists, DeleteAsync(keyspace, key));
        return await exists;

        async Task<bool> ExistsAsync()
        {
            ArgumentNullException.ThrowIfNull(keyspace);
            ArgumentNullException.ThrowIfNull(key);
            return (await _calls.ReadAsync(keyspace.Name, key, () => FetchAsync(keyspace.Name, key))).Found;
        }
    }

    /// <summary>
    /// Checks that a lock is held, in the snapshot and at the commit. So the writes come before everything that a later
    /// holder does. A transaction without writes checks only its snapshot.
    /// </summary>
    /// <exception cref="GrainDbException">
    /// <c>VersionMismatch</c>: it is not held. Nothing is committed, and <see cref="LocalLockHandle.Lost"/> is
    /// cancelled.
    /// </exception>
    /// <exception cref="InvalidOperationException">
    /// The transaction was not begun with <see cref="IsolationLevel.Serializable"/>, or the lock was taken after
    /// its snapshot. The lock stays held.
    /// </exception>
    public async Task CheckHeldAsync(LocalLockHandle held)
    {
        var keyspace = _calls.Prepare(() =>
        {
            ArgumentNullException.ThrowIfNull(held);
            return Isolation == IsolationLevel.Serializable
                ? held.Keyspace
                : throw new InvalidOperationException(
                    $"{nameof(CheckHeldAsync)} needs a transaction with IsolationLevel.Serializable; "
                        + "else the commit does not check that the lock is still held"
                );
        });

        // It counts as a write, so that nothing commits if the delegate catches its failure.
        await _calls.WriteAsync(keyspace, held.Key, async () => held.Require(await FetchAsync(keyspace, held.Key)));
    }

    /// <summary>Begins a transaction, runs the work on the caller's scheduler, and commits.</summary>
    internal static async Task<T> AttemptAsync<T>(
        NodeAccess node,
        Func<LocalTransaction, Task<T>> work,
        IsolationLevel? isolation,
        TransactionAttempts<(string Keyspace, string Key)> attempts,
        CancellationToken cancellationToken
    )
    {
        var begun = await LocalClaims.BeginAsync(
            node,
            isolation,
            attempts.Claim,
            static key => new(key.Keyspace, Encoding.UTF8.GetBytes(key.Key)),
            node.Timeout,
            cancellationToken
        );
        var id = NodeAccess.Require(begun).Id;
        attempts.NoteBegin(couldQueue: true);
        var isCommitSent = false;
        try
        {
            var transaction = new LocalTransaction(node, id, attempts, cancellationToken) { Isolation = isolation };
            var result = await transaction._calls.RunAsync(() => work(transaction), cancellationToken);
            isCommitSent = !cancellationToken.IsCancellationRequested;
            NodeAccess.Require(
                await node.RunAsync(
                    async () =>
                        await node.Transactions.CommitAsync(id, apiKeyId: null, idempotency: null, node.Timeout, cancellationToken),
                    cancellationToken
                )
            );
            return result;
        }
        catch when (!isCommitSent)
        {
            await RollBackAsync();
            throw;
        }
        catch (OperationCanceledException)
        {
            // The commit may not have begun. If it has, the rollback waits for it, and the caller must not.
            ClaimRules.Forget(RollBackAsync());
            throw;
        }

        // If the rollback fails, the transaction expires without a commit.
        Task RollBackAsync() =>
            node.RunAsync(
                async () => await node.Transactions.RollbackAsync(id, apiKeyId: null, node.Timeout, CancellationToken.None),
                CancellationToken.None
            );
    }

    /// <summary>The read for new methods.</summary>
    /// <exception cref="Interfaces.Values.ValueFormatException">The value has another type.</exception>
    internal Task<LocalEntry<T>?> ReadAsync<T>(LocalKeyspace<T> keyspace, string key) =>
        _calls.ReadAsync(keyspace.Name, key, async () =>
            keyspace.Format.Read(key, await FetchAsync(keyspace.Name, key))
        );

    private Task<ReadResult> FetchAsync(RawKey key) => FetchAsync(key.Keyspace, key.Text, key.Bytes.ToArray());

    private async Task<ReadResult> FetchAsync(string keyspace, string key) =>
        await FetchAsync(keyspace, key, KeyText.Encode(key));

    private async Task<ReadResult> FetchAsync(string keyspace, string key, byte[] bytes)
    {
        _attempts.Note((keyspace, key), isWritten: false);
        var result = await _node.RunAsync(
            () => _node.Transactions.ReadAsync(_id, keyspace, bytes, _node.Timeout, _cancellation),
            _cancellation
        );
        return NodeAccess.Require(NodeAccess.About(result, keyspace, bytes));
    }

    private async Task<ScanResult> ReadPageAsync(string keyspace, ScanQuery query) =>
        NodeAccess.Require(
            await _node.RunAsync(
                () => _node.Transactions.ScanAsync(_id, keyspace, query, _node.Timeout, _cancellation),
                _cancellation
            )
        );

    /// <summary>Every write goes through here. It encodes its value at once, because the value can change.</summary>
    private Task WriteAsync<T>(LocalKeyspace<T> keyspace, string key, Func<KeyWrite> encode)
    {
        var (write, unique) = _calls.Prepare(() =>
        {
            ArgumentNullException.ThrowIfNull(keyspace);
            var encoded = encode();
            return (encoded, keyspace.ToUniquePut(encoded));
        });
        _attempts.Note((keyspace.Name, key), isWritten: true);

        // A put under a rule reads other keys, and must see all earlier writes of them, awaited or not.
        return unique is null
            ? _calls.WriteAsync(keyspace.Name, key, () => SendAsync(keyspace.Name, write))
            : _calls.WriteAsync(keyspace.Name, key: null, () => PutUniqueAsync(unique, write));
    }

    private async Task PutUniqueAsync(UniquePut put, KeyWrite write)
    {
        var reservations = await UniqueWrite.ReserveAsync(new NodeUniqueStore(_node, _cancellation), put, async key =>
            NodeUniqueStore.ToRow(await FetchAsync(key))
        );
        await SendAsync(put.Key.Keyspace, write);
        foreach (var (key, owner) in reservations)
        {
            _attempts.Note((key.Keyspace, key.Text), isWritten: true);
            await SendAsync(key.Keyspace, NodeUniqueStore.ToWrite(key, owner));
        }
    }

    private async Task SendAsync(string keyspace, KeyWrite write)
    {
        if (
            await _node.RunAsync(
                () => _node.Transactions.WriteAsync(_id, keyspace, write, _node.Timeout, _cancellation),
                _cancellation
            ) is
            { } failure
        )
            throw new GrainDbException(NodeAccess.About(failure, keyspace, write.Key));
    }
}
