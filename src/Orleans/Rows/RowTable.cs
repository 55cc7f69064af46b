using System.Runtime.CompilerServices;
using GrainDb.Client;
using GrainDb.Client.Core;
using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Queries;

namespace GrainDb.Providers.Rows;

/// <summary>
/// A provider's keyspace. The first call creates it if it is missing. Reads are linearizable. A write whose answer is
/// lost is repeated, and takes effect once. Every failure is a <see cref="GrainDbStorageException"/>.
/// </summary>
internal sealed class RowTable
{
    /// <summary>How many small rows one transaction writes.</summary>
    public const int BatchRows = 500;

    private const int PageRows = 1000;

    public static readonly TimeSpan DefaultRetention = TimeSpan.FromMinutes(10);

    private readonly Keyspace<Blob> _rows;
    private readonly Preparation _creation;

    public RowTable(GrainDbClient database, string keyspace, string serviceId, Func<TimeSpan?> retention)
    {
        Database = database;
        _rows = database.Keyspace(keyspace);
        Root = $"{RowKey.Part(serviceId)}/";
        _creation = new(() => CreateIfMissingAsync(retention()));
    }

    public GrainDbClient Database { get; }

    /// <summary>Whether the database is the node in this silo, which answers only once the silo is active.</summary>
    public bool IsOnOwnNode => Database.Backend.IsOwnNode;

    public string Keyspace => _rows.Name;

    /// <summary>The beginning of all keys of this application.</summary>
    public string Root { get; }

    /// <summary>
    /// Lets a silo's start fail if the database cannot be used. The silo's own node does not answer yet.
    /// </summary>
    public Task StartAsync(CancellationToken cancellationToken) =>
        IsOnOwnNode ? Task.CompletedTask : PrepareAsync(cancellationToken);

    public Task PrepareAsync(CancellationToken cancellationToken) => _creation.WaitAsync(cancellationToken);

    public RowWrite Put(string key, Blob value, string? expected = null) => new(Keyspace, key, value, expected);

    public RowWrite Delete(string key, string? expected = null) => new(Keyspace, key, default(Blob?), expected);

    public RowWrite Check(string key, string expected) => Delete(key, expected) with { IsCheck = true };

    public ValueTask<Row?> GetAsync(string key, CancellationToken cancellationToken) =>
        GetAsync(key, asOf: null, cancellationToken);

    /// <summary>Reads a row now, or at the version <paramref name="asOf"/>.</summary>
    public async ValueTask<Row?> GetAsync(string key, string? asOf, CancellationToken cancellationToken)
    {
        // Not through CallAsync, whose closure would cost much of a read on the silo's own node.
        await PrepareAsync(cancellationToken);
        try
        {
            var (row, _) = await Database.Backend.Keys.GetAsync(_rows.View, key, asOf, cancellationToken);
            return row is { } found ? new(key, found.Value, found.Version) : null;
        }
        catch (GrainDbException exception)
        {
            throw Translate(exception);
        }
    }

    /// <summary>Reads those of at most 1 000 rows that exist.</summary>
    public async Task<Dictionary<string, Row>> GetManyAsync(
        IReadOnlyList<string> keys,
        CancellationToken cancellationToken
    )
    {
        if (keys is [var only])
            return await GetAsync(only, cancellationToken) is { } row
                ? new(StringComparer.Ordinal) { [only] = row }
                : [];
        var found = await CallAsync(() => _rows.GetManyAsync([.. keys], cancellationToken), cancellationToken);
        return found.OfType<Entry<Blob>>().Select(ToRow).ToDictionary(row => row.Key, StringComparer.Ordinal);
    }

    /// <summary>
    /// Commits all writes or none. Returns null if a condition failed, and else the version of the puts.
    /// </summary>
    public Task<string?> CommitAsync(IReadOnlyList<RowWrite> writes, CancellationToken cancellationToken) =>
        CallAsync(() => SendAsync(writes, cancellationToken), cancellationToken);

    public ValueTask<List<Row>> ListAsync(string prefix, CancellationToken cancellationToken) =>
        ListAsync(prefix, RowKey.EndOf(prefix), cancellationToken);

    public ValueTask<List<Row>> ListAsync(string start, string end, CancellationToken cancellationToken) =>
        ScanAsync(start, end, cancellationToken).SelectMany(page => page.Rows).ToListAsync(cancellationToken);

    /// <summary>
    /// Reads the keys from a start to before an end. There is at least one page, and all show one snapshot.
    /// </summary>
    public async IAsyncEnumerable<RowPage> ScanAsync(
        string start,
        string end,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        string? cursor = null;
        do
        {
            var page = await ScanPageAsync(KeyRange.Between(start, end), PageRows, cursor, cancellationToken);
            yield return page;
            cursor = page.Cursor;
        } while (cursor is not null);
    }

    public async Task<RowPage> ScanPageAsync(
        KeyRange range,
        int limit,
        string? cursor,
        CancellationToken cancellationToken
    )
    {
        var page = await CallAsync(
            () => _rows.ScanPageAsync(range, limit, cursor, cancellationToken),
            cancellationToken
        );
        return new([.. page.Items.Select(ToRow)], page.ReadTimestamp) { Cursor = page.Cursor };
    }

    /// <summary>The newest first. A deletion has no value.</summary>
    public IAsyncEnumerable<(string Version, Blob? Value)> HistoryAsync(
        string key,
        CancellationToken cancellationToken
    ) =>
        EachAsync(_rows.HistoryAsync(key, cancellationToken), cancellationToken)
            .Select(each => (each.Version, each.IsDeleted ? default(Blob?) : each.Value));

    /// <summary>The puts after a snapshot, in the order of their versions, without end.</summary>
    public IAsyncEnumerable<Row> WatchAsync(string prefix, string snapshot, CancellationToken cancellationToken) =>
        EachAsync(_rows.WatchAsync(prefix, snapshot, cancellationToken), cancellationToken)
            .Where(change => !change.IsDeleted)
            .Select(change => new Row(change.Key.ToString(), change.Value, change.Version));

    /// <summary>Reads a page of a query, given as the JSON of the HTTP API. Its prefix tells whom to ask.</summary>
    public async Task<FoundPage<Row>> QueryAsync(string prefix, byte[] query, CancellationToken cancellationToken)
    {
        var page = await CallAsync(
            () => Database.Backend.Keys.QueryAsync(_rows.View, query, prefix, cancellationToken),
            cancellationToken
        );
        return page.With(page.Items.Select(row => new Row(row.Key.ToString(), row.Value, row.Version)));
    }

    /// <summary>Creates an index unless it exists, and waits until it is ready.</summary>
    public Task BuildIndexAsync(string name, byte[] definition, CancellationToken cancellationToken) =>
        ChangeAsync(() => _rows.BuildIndexAsync(name, definition, report: null, cancellationToken), cancellationToken);

    public Task DeleteIndexAsync(string name, CancellationToken cancellationToken) =>
        ChangeAsync(() => _rows.DeleteIndexAsync(name, cancellationToken), cancellationToken);

    /// <summary>Deletes rows in their order. The whole is not atomic.</summary>
    public async Task DeleteAsync(IEnumerable<string> keys, CancellationToken cancellationToken)
    {
        foreach (var some in keys.Chunk(BatchRows))
            await CommitAsync(Array.ConvertAll(some, key => Delete(key)), cancellationToken);
    }

    private static Row ToRow(Entry<Blob> entry) => new(entry.Key.ToString(), entry.Value, entry.Version);

    private static KeyChange ToChange(RowWrite write) =>
        new(new(write.Keyspace, write.Key), write.Value, write.TimeToLive) { UniqueRules = write.UniqueRules };

    private static KeyCondition ToCondition(RowWrite write) =>
        write.Expected == RowVersion.Absent ? new(Exists: false) : new(write.Expected);

    /// <summary>
    /// The provider does not create a keyspace again that is gone: grains would take their lost states for new ones.
    /// </summary>
    private static GrainDbStorageException Translate(GrainDbException exception) =>
        exception.Code == Failure.KeyspaceNotFound
            ? GrainDbStorageException
                .Of(exception)
                .About(
                    "A keyspace that this host has used is gone. "
                        + "Restore the database, or restart all silos to begin anew"
                )
            : GrainDbStorageException.Of(exception);

    private async Task<string?> SendAsync(IReadOnlyList<RowWrite> writes, CancellationToken cancellationToken)
    {
        if (!writes.All(write => RowVersion.CanMatch(write.Expected)))
            return null;
        var backend = Database.Backend;

        // A single write is cheaper than a transaction. Over HTTP a deletion cannot demand that its row is absent.
        if (writes is [{ IsCheck: false } only and not { Value: null, Expected: RowVersion.Absent }])
            return (
                await backend.Keys.WriteAsync(ToChange(only), ToCondition(only), session: null, cancellationToken)
            ).Version;

        var checks = writes.Where(write => write.Expected is not null);
        var plan = new TransactionPlan(
            [.. checks.Select(write => (new QualifiedKey(write.Keyspace, write.Key), ToCondition(write)))],
            Reads: [],
            [.. writes.Where(write => !write.IsCheck).Select(ToChange)]
        );
        return (await backend.Transactions.TransactAsync(plan, cancellationToken)).Version;
    }

    /// <summary>Runs a call of the client when the keyspace exists, and translates its failure.</summary>
    public async Task<T> CallAsync<T>(Func<Task<T>> call, CancellationToken cancellationToken)
    {
        await PrepareAsync(cancellationToken);
        try
        {
            return await call();
        }
        catch (GrainDbException exception)
        {
            throw Translate(exception);
        }
    }

    private Task<bool> ChangeAsync(Func<Task> change, CancellationToken cancellationToken) =>
        CallAsync(
            async () =>
            {
                await change();
                return true;
            },
            cancellationToken
        );

    private async IAsyncEnumerable<T> EachAsync<T>(
        IAsyncEnumerable<T> source,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        await using var items = source.GetAsyncEnumerator(cancellationToken);
        while (await CallAsync(() => items.MoveNextAsync().AsTask(), cancellationToken))
            yield return items.Current;
    }

    /// <summary>
    /// Reads first, because the API key of a writer may not create keyspaces. Only a strong keyspace has a history.
    /// </summary>
    private async Task CreateIfMissingAsync(TimeSpan? retention)
    {
        try
        {
            await _rows.HistoryAsync(Root).AnyAsync();
            if (retention is not null)
                await RaiseRetentionAsync(retention);
            return;
        }
        catch (GrainDbException exception)
        {
            if (exception.Code != Failure.KeyspaceNotFound)
                throw GrainDbStorageException
                    .Of(exception)
                    .About($"Cannot read the keys below '{Root}' in the strong keyspace '{Keyspace}'");
        }

        try
        {
            await Database.CreateKeyspaceWithRetentionAsync(Keyspace, retention ?? DefaultRetention);
        }
        catch (GrainDbException exception)
        {
            throw GrainDbStorageException
                .Of(exception)
                .About(
                    exception.Code == Failure.Forbidden
                        ? $"An operator must create the strong keyspace '{Keyspace}'"
                        : $"Cannot create the keyspace '{Keyspace}'"
                );
        }
    }

    private async Task RaiseRetentionAsync(TimeSpan? retention)
    {
        var catalog = Database.Backend.Catalog;
        var declaration = new KeyspaceDeclaration(Keyspace, KeyspaceKind.Strong, [], retention) { IsOfProvider = true };
        try
        {
            var existing = await catalog.GetKeyspaceAsync(Keyspace, CancellationToken.None);
            await declaration.RaiseRetentionAsync(catalog, existing, CancellationToken.None);
        }
        catch (GrainDbException exception) when (exception.Failure.IsTemporary)
        {
            // A silo must start in a region that is cut off from the catalog. Its next start asks again.
        }
        catch (GrainDbException exception)
        {
            throw GrainDbStorageException
                .Of(exception)
                .About($"Cannot raise the retention of the keyspace '{Keyspace}'");
        }
    }
}
