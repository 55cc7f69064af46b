using GrainDb.Cli.Data;
using GrainDb.Client;
using GrainDb.Client.Core.Transactions;

namespace GrainDb.Cli.Files;

/// <summary>
/// Stores rows in batches. One batch follows the other, so the last row of a key wins, and after a failure a known part
/// of the file is stored.
/// </summary>
internal sealed class Importer(GrainDbClient client, string keyspace, bool isEventual) : IDisposable
{
    public const int MaxBatchRows = RowBatch<Key, Row>.MaxRows;

    private const int ParallelEventualWrites = 32;

    private static readonly TimeSpan ShortestTimeToLive = TimeSpan.FromSeconds(1);

    private readonly RowBatch<Key, Row> _batch = new();

    /// <summary>Counts anew what the check of the file has counted, because rows can expire between the two.</summary>
    public RepeatedKeys? Repeated { get; init; }

    /// <summary>The rows that were written, with those that a later row has replaced.</summary>
    public long Imported { get; private set; }

    /// <summary>Rows that were left out because their expiry has passed.</summary>
    public long Expired { get; private set; }

    /// <summary>Rows that were left out because they had a lease. They would stay for ever.</summary>
    public long Leased { get; private set; }

    /// <summary>The first line of the current batch. All rows before it are stored.</summary>
    public long BatchLine { get; private set; } = 1;

    /// <summary>Whether rows can be there although a flush was refused. Eventual rows are written one by one.</summary>
    public bool MayHaveStored => Imported > 0 || (isEventual && _batch.Count > 1);

    public static bool HasExpired(Row row) => row.ExpiresAt <= DateTimeOffset.UtcNow;

    /// <summary>Whether a row is left out, and so replaces nothing.</summary>
    public static bool Skips(Row row) => HasExpired(row) || row.LeaseDigest is not null;

    /// <summary>Whether the batch must be flushed before it takes this row.</summary>
    public bool IsFullFor(Row row) => _batch.IsFullFor(BytesOf(row));

    public void Add(long line, Row row)
    {
        if (_batch.Count == 0)
            BatchLine = line;
        if (HasExpired(row))
        {
            Expired++;
            return;
        }

        if (row.LeaseDigest is not null)
        {
            Leased++;
            return;
        }

        _batch.Add(row.Key, row, BytesOf(row));
        Repeated?.Add(line, row.Key);
    }

    public async Task FlushAsync(CancellationToken cancellationToken)
    {
        if (_batch.Count == 0)
            return;
        await (isEventual ? ReplaceEachAsync(cancellationToken) : TransactAsync(cancellationToken));
        Imported += _batch.Count;
        _batch.Clear();
    }

    public void Dispose() => Repeated?.Dispose();

    private static int BytesOf(Row row) => row.Key.Bytes.Length + row.Value!.Value.Bytes.Length;

    /// <summary>The API takes only a time to live. So an expiry moves by the time that the request takes.</summary>
    private static TimeSpan? TimeToLive(Row row) =>
        (row.ExpiresAt - DateTimeOffset.UtcNow) is var left && left < ShortestTimeToLive ? ShortestTimeToLive : left;

    private Task<TransactionResult> TransactAsync(CancellationToken cancellationToken)
    {
        var (request, strong) = (new TransactionRequest(), client.Keyspace(keyspace));
        foreach (var row in _batch.Rows.Values)
            request.Put(strong, row.Key, row.Value!.Value, TimeToLive(row));
        return client.TransactAsync(request, cancellationToken);
    }

    private Task ReplaceEachAsync(CancellationToken cancellationToken) =>
        Parallel.ForEachAsync(
            _batch.Rows.Values,
            new ParallelOptions
            {
                MaxDegreeOfParallelism = ParallelEventualWrites,
                CancellationToken = cancellationToken,
            },
            async (row, token) =>
                await client.EventualKeyspace(keyspace).ReplaceAsync(row.Key, row.Value!.Value, TimeToLive(row), token)
        );
}
