using System.Runtime.CompilerServices;
using GrainDb.Client;

namespace GrainDb.Providers.Rows;

/// <summary>A provider's keyspace. The first call creates it if it is missing.</summary>
internal sealed class RowTable
{
    /// <summary>How many small rows one transaction writes.</summary>
    public const int BatchRows = 500;

    private const string NoKeyspace = "keyspace_not_found";

    public static readonly TimeSpan DefaultRetention = TimeSpan.FromMinutes(10);

    private readonly string _keyspace;
    private readonly Preparation _creation;

    public RowTable(IRows database, string keyspace, string serviceId, Func<TimeSpan> retention)
    {
        (Database, _keyspace, Root) = (database, keyspace, $"{RowKey.Part(serviceId)}/");
        _creation = new(() => CreateIfMissingAsync(retention()));
    }

    public IRows Database { get; }

    public string Keyspace => _keyspace;

    /// <summary>The beginning of all keys of this application.</summary>
    public string Root { get; }

    /// <summary>
    /// Lets a silo's start fail if the database cannot be used. The silo's own node does not answer yet.
    /// </summary>
    public Task StartAsync(CancellationToken cancellationToken) =>
        Database is IOwnNodeRows ? Task.CompletedTask : PrepareAsync(cancellationToken);

    public Task PrepareAsync(CancellationToken cancellationToken) => _creation.WaitAsync(cancellationToken);

    public RowWrite Put(string key, Blob value, string? expected = null) => new(_keyspace, key, value, expected);

    public RowWrite Delete(string key, string? expected = null) => new(_keyspace, key, default(Blob?), expected);

    public RowWrite Check(string key, string expected) => Delete(key, expected) with { IsCheck = true };

    public ValueTask<Row?> GetAsync(string key, CancellationToken cancellationToken) =>
        GetAsync(key, asOf: null, cancellationToken);

    public async ValueTask<Row?> GetAsync(string key, string? asOf, CancellationToken cancellationToken)
    {
        await PrepareAsync(cancellationToken);
        try
        {
            return await Database.GetAsync(_keyspace, key, asOf, cancellationToken);
        }
        catch (GrainDbStorageException exception) when (exception.Code == NoKeyspace)
        {
            throw Vanished(exception);
        }
    }

    /// <inheritdoc cref="IRows.GetManyAsync"/>
    public async Task<Dictionary<string, Row>> GetManyAsync(
        IReadOnlyList<string> keys,
        CancellationToken cancellationToken
    )
    {
        if (keys is [var only])
            return await GetAsync(only, cancellationToken) is { } row
                ? new(StringComparer.Ordinal) { [only] = row }
                : [];
        await PrepareAsync(cancellationToken);
        return (await Database.GetManyAsync(_keyspace, keys, cancellationToken)).ToDictionary(
            row => row.Key,
            StringComparer.Ordinal
        );
    }

    /// <summary>
    /// Commits all writes or none. Returns null if a condition failed, and else the version of the puts.
    /// </summary>
    public async Task<string?> CommitAsync(IReadOnlyList<RowWrite> writes, CancellationToken cancellationToken)
    {
        await PrepareAsync(cancellationToken);
        if (!writes.All(write => RowVersion.CanMatch(write.Expected)))
            return null;
        try
        {
            return await (
                writes is [{ IsCheck: false } only]
                    ? Database.WriteAsync(only, cancellationToken)
                    : Database.TransactAsync(writes, cancellationToken)
            );
        }
        catch (GrainDbStorageException exception) when (exception.Code == NoKeyspace)
        {
            throw Vanished(exception);
        }
    }

    public ValueTask<List<Row>> ListAsync(string prefix, CancellationToken cancellationToken) =>
        ListAsync(prefix, RowKey.EndOf(prefix), cancellationToken);

    public ValueTask<List<Row>> ListAsync(string start, string end, CancellationToken cancellationToken) =>
        ScanAsync(start, end, cancellationToken).SelectMany(page => page.Rows).ToListAsync(cancellationToken);

    public IAsyncEnumerable<RowPage> ScanAsync(string start, string end, CancellationToken cancellationToken) =>
        PreparedAsync(Database.ScanAsync(_keyspace, start, end, cancellationToken), cancellationToken);

    public IAsyncEnumerable<(string Version, Blob? Value)> HistoryAsync(
        string key,
        CancellationToken cancellationToken
    ) => PreparedAsync(Database.HistoryAsync(_keyspace, key, cancellationToken), cancellationToken);

    public async Task<RowPage> ScanPageAsync(
        string prefix,
        int limit,
        string? cursor,
        bool leavesSnapshot,
        CancellationToken cancellationToken
    )
    {
        await PrepareAsync(cancellationToken);
        return await Database.ScanPageAsync(_keyspace, prefix, limit, cursor, leavesSnapshot, cancellationToken);
    }

    public async Task<RowPage> QueryAsync(string prefix, byte[] query, CancellationToken cancellationToken)
    {
        await PrepareAsync(cancellationToken);
        return await Database.QueryAsync(_keyspace, prefix, query, cancellationToken);
    }

    public async Task BuildIndexAsync(string name, byte[] definition, CancellationToken cancellationToken)
    {
        await PrepareAsync(cancellationToken);
        await Database.BuildIndexAsync(_keyspace, name, definition, cancellationToken);
    }

    public async Task DeleteIndexAsync(string name, CancellationToken cancellationToken)
    {
        await PrepareAsync(cancellationToken);
        await Database.DeleteIndexAsync(_keyspace, name, cancellationToken);
    }

    public IAsyncEnumerable<Row> WatchAsync(string prefix, string snapshot, CancellationToken cancellationToken) =>
        Database.WatchAsync(_keyspace, prefix, snapshot, cancellationToken);

    /// <summary>Deletes rows in their order. The whole is not atomic.</summary>
    public async Task DeleteAsync(IEnumerable<string> keys, CancellationToken cancellationToken)
    {
        foreach (var some in keys.Chunk(BatchRows))
            await CommitAsync(Array.ConvertAll(some, key => Delete(key)), cancellationToken);
    }

    private async IAsyncEnumerable<T> PreparedAsync<T>(
        IAsyncEnumerable<T> source,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        await PrepareAsync(cancellationToken);
        await using var items = source.GetAsyncEnumerator(cancellationToken);
        while (await MoveNextAsync())
            yield return items.Current;

        async ValueTask<bool> MoveNextAsync()
        {
            try
            {
                return await items.MoveNextAsync();
            }
            catch (GrainDbStorageException exception) when (exception.Code == NoKeyspace)
            {
                throw Vanished(exception);
            }
        }
    }

    /// <summary>The provider does not create it again: grains would take their lost states for new ones.</summary>
    private static GrainDbStorageException Vanished(GrainDbStorageException exception) =>
        exception.About(
            "A keyspace that this host has used is gone. Restore the database, or restart all silos to begin anew"
        );

    /// <summary>
    /// Reads first, because the API key of a writer may not create keyspaces. Only a strong keyspace has a history.
    /// </summary>
    private async Task CreateIfMissingAsync(TimeSpan retention)
    {
        try
        {
            await Database.HistoryAsync(_keyspace, Root, CancellationToken.None).AnyAsync();
            return;
        }
        catch (GrainDbStorageException exception)
        {
            if (exception.Code != NoKeyspace)
                throw exception.About($"Cannot read the keys below '{Root}' in the strong keyspace '{_keyspace}'");
        }

        try
        {
            await Database.CreateKeyspaceAsync(_keyspace, retention, CancellationToken.None);
        }
        catch (GrainDbStorageException exception)
        {
            throw exception.About(
                exception.Code == "forbidden"
                    ? $"An operator must create the strong keyspace '{_keyspace}'"
                    : $"Cannot create the keyspace '{_keyspace}'"
            );
        }
    }
}
