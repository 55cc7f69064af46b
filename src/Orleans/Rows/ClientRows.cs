using System.Runtime.CompilerServices;
using GrainDb.Client;

namespace GrainDb.Providers.Rows;

/// <summary>Rows over HTTP. The client repeats a write under its idempotency key.</summary>
internal sealed class ClientRows(GrainDbClient client) : IRows
{
    private const int PageRows = 1000;

    public Task CreateKeyspaceAsync(string keyspace, TimeSpan retention, CancellationToken cancellationToken) =>
        CallAsync(() => client.CreateKeyspaceWithRetentionAsync(keyspace, retention, cancellationToken));

    public async ValueTask<Row?> GetAsync(
        string keyspace,
        string key,
        string? asOf,
        CancellationToken cancellationToken
    )
    {
        var rows = client.Keyspace(keyspace);
        var entry = await CallAsync(() =>
            asOf is null ? rows.GetAsync(key, cancellationToken) : rows.GetAsOfAsync(key, asOf, cancellationToken)
        );
        return entry is null ? null : new Row(key, entry.Value, entry.Version);
    }

    public async Task<IEnumerable<Row>> GetManyAsync(
        string keyspace,
        IReadOnlyList<string> keys,
        CancellationToken cancellationToken
    )
    {
        var found = await CallAsync(() => client.Keyspace(keyspace).GetManyAsync([.. keys], cancellationToken));
        return keys.Zip(found, (key, entry) => entry is null ? null : new Row(key, entry.Value, entry.Version))
            .OfType<Row>();
    }

    public async IAsyncEnumerable<RowPage> ScanAsync(
        string keyspace,
        string start,
        string end,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        string? cursor = null;
        do
        {
            var page = await ScanPageAsync(keyspace, KeyRange.Between(start, end), PageRows, cursor, cancellationToken);
            yield return page;
            cursor = page.Cursor;
        } while (cursor is not null);
    }

    public Task<string?> WriteAsync(RowWrite write, CancellationToken cancellationToken)
    {
        var rows = client.Keyspace(write.Keyspace);
        return CallAsync(async () =>
            (write.Value, write.Expected) switch
            {
                ({ } value, null) => await rows.PutAsync(write.Key, value, ttl: null, cancellationToken),
                ({ } value, RowVersion.Absent) => await rows.TryAddAsync(
                    write.Key,
                    value,
                    ttl: null,
                    cancellationToken
                ),
                ({ } value, var version) => await rows.TryUpdateAsync(
                    write.Key,
                    value,
                    version,
                    ttl: null,
                    cancellationToken
                ),
                (null, null or RowVersion.Absent) => await TransactAsync([write], cancellationToken),
                (null, var version) => await rows.TryDeleteAsync(write.Key, version, cancellationToken) ? "" : null,
            }
        );
    }

    public async Task<string?> TransactAsync(IReadOnlyList<RowWrite> writes, CancellationToken cancellationToken)
    {
        var request = new TransactionRequest();
        foreach (var write in writes)
        {
            var (keyspace, key, value, expected) = write;
            var rows = client.Keyspace(keyspace);
            if (expected == RowVersion.Absent)
                request.CheckExists(rows, key, exists: false);
            else if (expected is not null)
                request.CheckVersion(rows, key, expected);

            if (value is { } bytes)
                request.Put(rows, key, bytes, write.TimeToLive);
            else if (!write.IsCheck)
                request.Delete(rows, key);
        }

        var result = await CallAsync(() => client.TransactAsync(request, cancellationToken));
        return result.IsCommitted ? result.Version : null;
    }

    public IAsyncEnumerable<(string Version, Blob? Value)> HistoryAsync(
        string keyspace,
        string key,
        CancellationToken cancellationToken
    ) =>
        EachAsync(client.Keyspace(keyspace).HistoryAsync(key, cancellationToken))
            .Select(each => (each.Version, each.IsDeleted ? default(Blob?) : each.Value));

    public IAsyncEnumerable<Row> WatchAsync(
        string keyspace,
        string prefix,
        string snapshot,
        CancellationToken cancellationToken
    ) =>
        EachAsync(client.Keyspace(keyspace).WatchAsync(prefix, snapshot, cancellationToken))
            .Where(change => !change.IsDeleted)
            .Select(change => new Row(change.Key.ToString(), change.Value, change.Version));

    public Task<RowPage> ScanPageAsync(
        string keyspace,
        string prefix,
        int limit,
        string? cursor,
        bool leavesSnapshot,
        CancellationToken cancellationToken
    ) =>
        ScanPageAsync(
            keyspace,
            leavesSnapshot ? KeyRange.Prefix(prefix).WithoutSnapshot() : KeyRange.Prefix(prefix),
            limit,
            cursor,
            cancellationToken
        );

    public async Task<RowPage> QueryAsync(
        string keyspace,
        string prefix,
        byte[] query,
        CancellationToken cancellationToken
    )
    {
        var page = await CallAsync(() => client.Keyspace(keyspace).QueryAsync(query, prefix, cancellationToken));
        return new([.. page.Items.Select(ToRow)], page.ReadTimestamp)
        {
            Cursor = page.Cursor,
            Count = page.Count,
            Index = page.Index,
            Examined = page.Examined,
            Groups = [.. page.Groups.Select(each => (each.Value, each.Count, each.Sum, each.Skipped))],
        };
    }

    public Task BuildIndexAsync(string keyspace, string name, byte[] definition, CancellationToken cancellationToken) =>
        CallAsync(() => client.Keyspace(keyspace).BuildIndexAsync(name, definition, report: null, cancellationToken));

    public Task DeleteIndexAsync(string keyspace, string name, CancellationToken cancellationToken) =>
        CallAsync(() => client.Keyspace(keyspace).DeleteIndexAsync(name, cancellationToken));

    private async Task<RowPage> ScanPageAsync(
        string keyspace,
        KeyRange range,
        int limit,
        string? cursor,
        CancellationToken cancellationToken
    )
    {
        var found = await CallAsync(() =>
            client.Keyspace(keyspace).ScanPageAsync(range, limit, cursor, cancellationToken)
        );
        return new([.. found.Items.Select(ToRow)], found.ReadTimestamp) { Cursor = found.Cursor };
    }

    private static Row ToRow(Entry<Blob> entry) => new(entry.Key.ToString(), entry.Value, entry.Version);

    private static async Task CallAsync(Func<Task> call) =>
        await CallAsync(async () =>
        {
            await call();
            return true;
        });

    private static async IAsyncEnumerable<T> EachAsync<T>(IAsyncEnumerable<T> source)
    {
        await using var items = source.GetAsyncEnumerator();
        while (await CallAsync(() => items.MoveNextAsync().AsTask()))
            yield return items.Current;
    }

    /// <summary>Orleans cannot send the client's exception to a caller, not even as an inner one.</summary>
    private static async Task<T> CallAsync<T>(Func<Task<T>> call)
    {
        try
        {
            return await call();
        }
        catch (GrainDbException exception)
        {
            throw new GrainDbStorageException(exception.Code, exception.Outcome, exception.Message)
            {
                IsTemporary = exception.Failure.IsTemporary,
            };
        }
    }
}
