using GrainDb.Cli.Data;
using GrainDb.Client.Core.Bulk;

namespace GrainDb.Cli.Files;

/// <summary>Stores rows in batches. After a failure a known part of the file is certainly stored.</summary>
internal sealed class Importer(BatchWriter writer) : IDisposable
{
    /// <summary>The rows of a batch in a strong keyspace, while its keys lie in few ranges.</summary>
    public const int MaxBatchRows = FrameBatches.RowsOfFrame;

    /// <summary>The first lines of the batches that are not known to be stored, the open one last.</summary>
    private readonly Queue<long> _firstLines = new();
    private long _forgottenLines;
    private long _lastLine = 1;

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

    /// <summary>Whether rows can be there although a request was refused.</summary>
    public bool MayHaveStored => Imported > 0 || writer.MayHaveStored;

    private BulkWrite Batches { get; } = new(writer);

    /// <summary>The batch that takes the next row.</summary>
    private RowBatch Open
    {
        get => field ??= Batches.NewBatch();
        set;
    }

    public static bool HasExpired(Row row) => row.ExpiresAt <= DateTimeOffset.UtcNow;

    /// <summary>Whether a row is left out, and so replaces nothing.</summary>
    public static bool Skips(Row row) => HasExpired(row) || row.LeaseDigest is not null;

    /// <summary>Whether the batch must be flushed before it takes this row.</summary>
    public bool IsFullFor(Row row) => Open.IsFullFor(row.Key, row.Value!.Value);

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

        if (Open.Count == 0)
            _firstLines.Enqueue(line);
        writer.Add(Open, line, row);
        Repeated?.Add(line, row.Key);
    }

    /// <summary>Begins to store the full batch.</summary>
    public async Task FlushAsync()
    {
        await Batches.SendAsync(Open);
        Open = Batches.NewBatch();
        for (; _forgottenLines < Batches.StoredBatches; _forgottenLines++)
            _firstLines.Dequeue();
    }

    /// <summary>Stores the rest, and waits for all batches.</summary>
    public Task CompleteAsync() => Batches.SendLastAsync(Open);

    /// <inheritdoc cref="BulkWrite.SettleAsync"/>
    public Task SettleAsync() => Batches.SettleAsync();

    public void Dispose() => Repeated?.Dispose();
}
