using GrainDb.Client;

namespace GrainDb.Providers.Rows;

/// <summary>
/// What the providers need of a database, over HTTP or in this silo. Reads are linearizable. A write whose answer is
/// lost is repeated, and takes effect once. Every failure is a <see cref="GrainDbStorageException"/>.
/// </summary>
internal interface IRows
{
    /// <summary>A strong keyspace that exists keeps its settings.</summary>
    Task CreateKeyspaceAsync(string keyspace, TimeSpan retention, CancellationToken cancellationToken);

    /// <summary>Reads a row now, or at the version <paramref name="asOf"/>.</summary>
    ValueTask<Row?> GetAsync(string keyspace, string key, string? asOf, CancellationToken cancellationToken);

    /// <summary>Reads those of at most 1 000 rows that exist.</summary>
    Task<IEnumerable<Row>> GetManyAsync(
        string keyspace,
        IReadOnlyList<string> keys,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Reads the keys from a start to before an end. There is at least one page, and all show one snapshot.
    /// </summary>
    IAsyncEnumerable<RowPage> ScanAsync(string keyspace, string start, string end, CancellationToken cancellationToken);

    /// <returns>The version, which is empty for a deletion; null if the condition failed.</returns>
    Task<string?> WriteAsync(RowWrite write, CancellationToken cancellationToken);

    /// <returns>The version of all writes; null if a condition failed, and nothing was written.</returns>
    Task<string?> TransactAsync(IReadOnlyList<RowWrite> writes, CancellationToken cancellationToken);

    /// <summary>The newest first. A deletion has no value.</summary>
    IAsyncEnumerable<(string Version, Blob? Value)> HistoryAsync(
        string keyspace,
        string key,
        CancellationToken cancellationToken
    );

    /// <summary>The puts after a snapshot, in the order of their versions, without end.</summary>
    IAsyncEnumerable<Row> WatchAsync(
        string keyspace,
        string prefix,
        string snapshot,
        CancellationToken cancellationToken
    );

    Task<RowPage> ScanPageAsync(
        string keyspace,
        string prefix,
        int limit,
        string? cursor,
        bool leavesSnapshot,
        CancellationToken cancellationToken
    );

    /// <summary>Reads a page of a query, given as the JSON of the HTTP API. Its prefix tells whom to ask.</summary>
    Task<RowPage> QueryAsync(string keyspace, string prefix, byte[] query, CancellationToken cancellationToken);

    /// <summary>Creates an index unless it exists, and waits until it is ready.</summary>
    Task BuildIndexAsync(string keyspace, string name, byte[] definition, CancellationToken cancellationToken);

    Task DeleteIndexAsync(string keyspace, string name, CancellationToken cancellationToken);
}

/// <summary>The database through the node in this silo. It answers only once the silo is active.</summary>
internal interface IOwnNodeRows : IRows
{
    /// <summary>Null if the node serves no HTTP.</summary>
    int? HttpPort { get; }
}
