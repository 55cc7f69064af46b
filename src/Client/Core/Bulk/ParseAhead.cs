using System.Runtime.ExceptionServices;
using GrainDb.Client.Core.Backend;

namespace GrainDb.Client.Core.Bulk;

/// <summary>
/// Parses the rows of a page on the thread pool while the caller works on earlier ones. It stays only about 500 objects
/// ahead, because objects that wait longer survive a garbage collection, which nearly doubles the cost of a row.
/// </summary>
internal static class ParseAhead
{
    public const int RowsPerBatch = 128;

    public const int BatchesAtOnce = 4;

    /// <summary>A page has few large values, and they are spread over the threads too.</summary>
    private const int BytesPerBatch = 64 * 1024;

    /// <summary>
    /// Returns the parsed rows in their order. The failure of a row is thrown after all rows before it, so a caller who
    /// stops earlier never sees it.
    /// </summary>
    public static async IAsyncEnumerable<List<T>> BatchesAsync<T>(IEnumerable<StoredRow> rows, Func<StoredRow, T> parse)
    {
        using var unread = rows.GetEnumerator();
        var running = new Queue<Task<(List<T> Parsed, ExceptionDispatchInfo? Failure)>>();
        while (true)
        {
            while (running.Count < BatchesAtOnce && TakeBatch(unread) is [_, ..] batch)
                running.Enqueue(Task.Run(() => Parse(batch, parse)));
            if (!running.TryDequeue(out var first))
                yield break;
            var (parsed, failure) = await first;
            yield return parsed;
            failure?.Throw();
        }
    }

    private static List<StoredRow> TakeBatch(IEnumerator<StoredRow> rows)
    {
        List<StoredRow> batch = [];
        for (var bytes = 0; batch.Count < RowsPerBatch && bytes < BytesPerBatch && rows.MoveNext(); )
        {
            var row = rows.Current;
            batch.EnsureCapacity(RowsPerBatch);
            batch.Add(row);
            bytes += row.Value.Bytes.Length;
        }

        return batch;
    }

    private static (List<T>, ExceptionDispatchInfo?) Parse<T>(List<StoredRow> batch, Func<StoredRow, T> parse)
    {
        var parsed = new List<T>(batch.Count);
        try
        {
            foreach (var row in batch)
                parsed.Add(parse(row));
            return (parsed, null);
        }
        catch (Exception failure)
        {
            return (parsed, ExceptionDispatchInfo.Capture(failure));
        }
    }
}
