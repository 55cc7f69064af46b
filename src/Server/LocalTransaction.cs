using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Server;

/// <summary>
/// One attempt of a transaction. It reads one snapshot and its own writes. Await each call, and let its exceptions
/// pass.
/// </summary>
public sealed class LocalTransaction
{
    private readonly NodeAccess _node;
    private readonly TransactionId _id;
    private readonly CancellationToken _cancellation;

    private LocalTransaction(NodeAccess node, TransactionId id, CancellationToken cancellation) =>
        (_node, _id, _cancellation) = (node, id, cancellation);

    /// <summary>Reads a key. Returns null if it does not exist.</summary>
    public async Task<LocalEntry<T>?> GetAsync<T>(LocalKeyspace<T> keyspace, string key)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        var result = await _node.RunAsync(
            () => _node.Transactions.ReadAsync(_id, keyspace.Name, KeyText.Encode(key), _node.Timeout, _cancellation),
            _cancellation
        );
        return keyspace.Format.Read(key, NodeAccess.Require(result));
    }

    /// <summary>Reads the keys with a prefix.</summary>
    public async IAsyncEnumerable<LocalEntry<T>> ScanAsync<T>(LocalKeyspace<T> keyspace, string prefix = "")
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        var query = KeyText.FirstPage(prefix);
        do
        {
            var page = await _node.RunAsync(
                () => _node.Transactions.ScanAsync(_id, keyspace.Name, query, _node.Timeout, _cancellation),
                _cancellation
            );
            foreach (var row in NodeAccess.Require(page).Items)
                yield return keyspace.Format.Read(row);
            query = query with { ResumeKey = page.ResumeKey };
        } while (query.ResumeKey is not null);
    }

    /// <summary>
    /// Stores a value at the commit. With <paramref name="ttl"/>, 1 s to 3650 days, the key disappears after that time.
    /// </summary>
    public Task PutAsync<T>(LocalKeyspace<T> keyspace, string key, T value, TimeSpan? ttl = null)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        return WriteAsync(keyspace.Name, keyspace.Format.Put(key, value, ttl));
    }

    /// <summary>Deletes a key at the commit.</summary>
    public Task DeleteAsync<T>(LocalKeyspace<T> keyspace, string key)
    {
        ArgumentNullException.ThrowIfNull(keyspace);
        return WriteAsync(keyspace.Name, KeyText.Deletion(key));
    }

    /// <summary>Begins a transaction, runs the work on the caller's scheduler, and commits.</summary>
    internal static async Task<T> AttemptAsync<T>(
        NodeAccess node,
        Func<LocalTransaction, Task<T>> work,
        IsolationLevel? isolation,
        CancellationToken cancellationToken
    )
    {
        var options = new TransactionOptions(
            isolation,
            ReadOnly: false,
            Timestamp.Zero,
            TransactionLimits.DefaultDuration
        );
        var id = NodeAccess
            .Require(
                await node.RunAsync(
                    async () => await node.Transactions.BeginAsync(options, node.Timeout, cancellationToken),
                    cancellationToken
                )
            )
            .Id;
        T result;
        try
        {
            result = await work(new LocalTransaction(node, id, cancellationToken));
        }
        catch
        {
            // If the rollback fails, the transaction expires without a commit.
            await node.RunAsync(
                async () => await node.Transactions.RollbackAsync(id, node.Timeout, CancellationToken.None),
                CancellationToken.None
            );
            throw;
        }

        NodeAccess.Require(
            await node.RunAsync(
                async () => await node.Transactions.CommitAsync(id, idempotency: null, node.Timeout, cancellationToken),
                cancellationToken
            )
        );
        return result;
    }

    private async Task WriteAsync(string keyspace, KeyWrite write)
    {
        if (
            await _node.RunAsync(
                () => _node.Transactions.WriteAsync(_id, keyspace, write, _node.Timeout, _cancellation),
                _cancellation
            ) is
            { } failure
        )
            throw new GrainDbException(failure);
    }
}
