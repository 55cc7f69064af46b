using GrainDb.Cli.Data;
using GrainDb.Client;
using GrainDb.Client.Core.Bulk;

namespace GrainDb.Cli.Files;

/// <summary>Stores rows in batches. After a failure a known part of the file is certainly stored.</summary>
internal sealed class Importer(BatchWriter writer) : IDisposable
{
    public const int MaxBatchRows = RowBatch<Key, Row>.MaxRows;

    /// <summary>The first lines of the batches that are not known to be stored, the open one last.</summary>
    private readonly Queue<long> _firstLines = new();
    private long _forgottenLines;
    private long _lastLine = 1;
    private RowBatch<Key, NumberedRow> _batch = new();

    /// <summary>Counts anew what the check of the file has counted, because rows can expire between the two.</summary>
    public RepeatedKeys? Repeated { get; init; }

    /// <summary>The rows that are stored, with those that a later row has replaced.</summary>
    public long Imported => Batches.Stored;

    /// <summary>Those of them that their keys had already.</summary>
    public long Unchanged => writer.Unchanged;

    /// <summary>Rows that were left out because their expiry has passed.</summary>
    public long Expired { get; private set; }

    /// <summary>Rows that were left out because they had a lease. They would stay for ever.</summary>
    public long Leased { get; private set; }

    /// <summary>All rows before this line are stored.</summary>
    public long BatchLine => _firstLines.Skip((int)(Batches.StoredBatches - _forgottenLines)).FirstOrDefault(_lastLine);

    /// <summary>Whether rows can be there although a batch was refused. Eventual rows are written one by one.</summary>
    public bool MayHaveStored => Imported > 0 || (writer.IsEventual && _batch.Count > 1);

    /// <summary>An eventual batch has many requests under way by itself.</summary>
    private BulkWrite<Key, NumberedRow> Batches => field ??= new(writer.WriteAsync, writer.IsEventual);

    public static bool HasExpired(Row row) => row.ExpiresAt <= DateTimeOffset.UtcNow;

    /// <summary>Whether a row is left out, and so replaces nothing.</summary>
    public static bool Skips(Row row) => HasExpired(row) || row.LeaseDigest is not null;

    /// <summary>Whether the batch must be flushed before it takes this row.</summary>
    public bool IsFullFor(Row row) => _batch.IsFullFor(BytesOf(row));

    public void Add(long line, Row row)
    {
        _lastLine = line;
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

        // The check of the file misses repeated keys if it gets no temporary file. The database sees only those of
        // different batches.
        if (!writer.Replaces && _batch.Rows.TryGetValue(row.Key, out var earlier))
            throw new KeyTakenException(line, row.Key, $"is also that of line {earlier.Line}");
        if (_batch.Count == 0)
            _firstLines.Enqueue(line);
        _batch.Add(row.Key, new(line, row), BytesOf(row));
        Repeated?.Add(line, row.Key);
    }

    /// <summary>Begins to store the full batch.</summary>
    public async Task FlushAsync()
    {
        await Batches.SendAsync(_batch);
        _batch = new();
        for (; _forgottenLines < Batches.StoredBatches; _forgottenLines++)
            _firstLines.Dequeue();
    }

    /// <summary>Stores the rest, and waits for all batches.</summary>
    public Task CompleteAsync() => Batches.SendLastAsync(_batch);

    /// <inheritdoc cref="BulkWrite{TKey, TRow}.SettleAsync"/>
    public Task SettleAsync() => Batches.SettleAsync();

    public void Dispose() => Repeated?.Dispose();

    private static int BytesOf(Row row) => row.Key.Bytes.Length + row.Value!.Value.Bytes.Length;
}
