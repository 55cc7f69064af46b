using System.Collections.Concurrent;
using GrainDb.Client;
using GrainDb.Providers.Rows;

namespace GrainDb.Providers.Tests.Events;

/// <summary>A real database, whose next transactions a test takes in hand.</summary>
internal sealed class FaultyRows(IRows real) : IOwnNodeRows
{
    private int _rowsUsed;

    public static GrainDbStorageException NoAnswer => new("no_answer", Outcome.Unknown, "lost");

    public static GrainDbStorageException Forbidden => new("forbidden", Outcome.NotApplied, "revoked");

    /// <summary>Each takes the place of one transaction, and gets the function that sends it.</summary>
    public ConcurrentQueue<Func<Func<Task<string?>>, Task<string?>>> Next { get; } = new();

    /// <summary>How many rows were read, or written by transactions.</summary>
    public int RowsUsed => _rowsUsed;

    /// <summary>The keys whose values were asked for.</summary>
    public ConcurrentQueue<string> Gets { get; } = new();

    public int? HttpPort => null;

    public void LoseAnswer(Func<Task>? meanwhile = null) =>
        Next.Enqueue(async send =>
        {
            await send();
            await (meanwhile is null ? Task.CompletedTask : Task.Run(meanwhile));
            throw NoAnswer;
        });

    public Task<string?> TransactAsync(IReadOnlyList<RowWrite> writes, CancellationToken cancellationToken)
    {
        Interlocked.Add(ref _rowsUsed, writes.Count);
        return Next.TryDequeue(out var fault) ? fault(SendAsync) : SendAsync();

        Task<string?> SendAsync() => real.TransactAsync(writes, cancellationToken);
    }

    public ValueTask<Row?> GetAsync(string keyspace, string key, string? asOf, CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _rowsUsed);
        Gets.Enqueue(key);
        return real.GetAsync(keyspace, key, asOf, cancellationToken);
    }

    public Task<IEnumerable<Row>> GetManyAsync(
        string keyspace,
        IReadOnlyList<string> keys,
        CancellationToken cancellationToken
    )
    {
        foreach (var key in keys)
            Gets.Enqueue(key);
        return real.GetManyAsync(keyspace, keys, cancellationToken);
    }

    public IAsyncEnumerable<RowPage> ScanAsync(
        string keyspace,
        string start,
        string end,
        CancellationToken cancellationToken
    ) =>
        real.ScanAsync(keyspace, start, end, cancellationToken)
            .Select(page =>
            {
                Interlocked.Add(ref _rowsUsed, page.Rows.Count);
                return page;
            });

    public Task CreateKeyspaceAsync(string keyspace, TimeSpan retention, CancellationToken cancellationToken) =>
        real.CreateKeyspaceAsync(keyspace, retention, cancellationToken);

    public Task<string?> WriteAsync(RowWrite write, CancellationToken cancellationToken) =>
        real.WriteAsync(write, cancellationToken);

    public IAsyncEnumerable<(string Version, Blob? Value)> HistoryAsync(
        string keyspace,
        string key,
        CancellationToken cancellationToken
    ) => real.HistoryAsync(keyspace, key, cancellationToken);

    public IAsyncEnumerable<Row> WatchAsync(
        string keyspace,
        string prefix,
        string snapshot,
        CancellationToken cancellationToken
    ) => real.WatchAsync(keyspace, prefix, snapshot, cancellationToken);

    public Task<RowPage> ScanPageAsync(
        string keyspace,
        string prefix,
        int limit,
        string? cursor,
        bool leavesSnapshot,
        CancellationToken cancellationToken
    ) => real.ScanPageAsync(keyspace, prefix, limit, cursor, leavesSnapshot, cancellationToken);

    public Task<RowPage> QueryAsync(
        string keyspace,
        string prefix,
        byte[] query,
        CancellationToken cancellationToken
    ) => real.QueryAsync(keyspace, prefix, query, cancellationToken);

    public Task BuildIndexAsync(string keyspace, string name, byte[] definition, CancellationToken cancellationToken) =>
        real.BuildIndexAsync(keyspace, name, definition, cancellationToken);

    public Task DeleteIndexAsync(string keyspace, string name, CancellationToken cancellationToken) =>
        real.DeleteIndexAsync(keyspace, name, cancellationToken);
}
