using GrainDb.Cli.Data;
using GrainDb.Client;

namespace GrainDb.Cli.Files;

/// <summary>
/// Stores rows in batches. One batch follows the other, so the last row of a key wins, and after a failure a known part
/// of the file is stored.
/// </summary>
internal sealed class Importer(GrainDbClient client, string keyspace, bool isEventual)
{
    public const int MaxBatchRows = 1000;

    /// <summary>
    /// The server's default for <c>MaxValueBytes</c>. So a value that is too large travels alone, and its refusal names
    /// its line.
    /// </summary>
    private const int MaxBatchBytes = 1024 * 1024;

    private const int ParallelEventualWrites = 32;

    private static readonly TimeSpan ShortestTimeToLive = TimeSpan.FromSeconds(1);

    private readonly Dictionary<Key, Row> _batch = [];
    private long _batchBytes;
    private int _batchRows;

    public long Imported { get; private set; }

    /// <summary>Rows that were left out because their expiry has passed.</summary>
    public long Expired { get; private set; }

    /// <summary>The first line of the current batch. All rows before it are stored.</summary>
    public long BatchLine { get; private set; } = 1;

    public static bool HasExpired(Row row) => row.ExpiresAt <= DateTimeOffset.UtcNow;

    /// <summary>Whether the batch must be flushed before it takes this row.</summary>
    public bool IsFullFor(Row row) => _batchRows == MaxBatchRows || _batchBytes + BytesOf(row) > MaxBatchBytes;

    public void Add(long line, Row row)
    {
        if (_batchRows == 0)
            BatchLine = line;
        if (HasExpired(row))
        {
            Expired++;
            return;
        }

        _batchRows++;
        _batchBytes += BytesOf(row);
        _batch[row.Key] = row;
    }

    public async Task FlushAsync(CancellationToken cancellationToken)
    {
        if (_batchRows == 0)
            return;
        await (isEventual ? ReplaceEachAsync(cancellationToken) : TransactAsync(cancellationToken));
        Imported += _batchRows;
        (_batchRows, _batchBytes) = (0, 0);
        _batch.Clear();
    }

    private static int BytesOf(Row row) => row.Key.Bytes.Length + row.Value!.Value.Bytes.Length;

    /// <summary>The API takes only a time to live. So an expiry moves by the time that the request takes.</summary>
    private static TimeSpan? TimeToLive(Row row) =>
        (row.ExpiresAt - DateTimeOffset.UtcNow) is var left && left < ShortestTimeToLive ? ShortestTimeToLive : left;

    private Task<TransactionResult> TransactAsync(CancellationToken cancellationToken)
    {
        var (request, strong) = (new TransactionRequest(), client.Keyspace(keyspace));
        foreach (var row in _batch.Values)
            request.Put(strong, row.Key, row.Value!.Value, TimeToLive(row));
        return client.TransactAsync(request, cancellationToken);
    }

    private Task ReplaceEachAsync(CancellationToken cancellationToken) =>
        Parallel.ForEachAsync(
            _batch.Values,
            new ParallelOptions
            {
                MaxDegreeOfParallelism = ParallelEventualWrites,
                CancellationToken = cancellationToken,
            },
            async (row, token) =>
                await client.EventualKeyspace(keyspace).ReplaceAsync(row.Key, row.Value!.Value, TimeToLive(row), token)
        );
}
