using GrainDb.Client.Core.Backend;
using GrainDb.Client.Core.Bulk;
using GrainDb.Client.Wire;

namespace GrainDb.Client;

/// <summary>
/// The entries of a scan: <c>await foreach</c> reads them page by page. Every enumeration reads anew.
/// </summary>
/// <typeparam name="T">Type of the values.</typeparam>
public sealed class Scan<T> : IAsyncEnumerable<Entry<T>>
{
    private const int PageSize = 1000;

    /// <summary>Most scans end within so many pages, and would gain nothing from other threads.</summary>
    private const int ShortPages = 2;

    private readonly ValueFormat<T> _format;
    private readonly Func<PageRequest, CancellationToken, IAsyncEnumerable<StoredPage>> _readPages;
    private readonly PageRequest _first;

    /// <param name="format">Of the values.</param>
    /// <param name="range">Null for all keys.</param>
    /// <param name="readPages">Reads a page, and all that follow it.</param>
    internal Scan(
        ValueFormat<T> format,
        KeyRange? range,
        Func<PageRequest, CancellationToken, IAsyncEnumerable<StoredPage>> readPages
    )
    {
        _format = format;
        _first = new(range ?? KeyRange.All, PageSize);
        _readPages = readPages;
    }

    /// <summary>
    /// The snapshot that the last enumeration shows. <see cref="Keyspace{T}.WatchAsync"/> from here has exactly the
    /// changes that the scan does not show.
    /// </summary>
    /// <exception cref="InvalidOperationException">No page has come yet.</exception>
    public string ReadTimestamp
    {
        get =>
            field
            ?? throw new InvalidOperationException(
                "The scan has a snapshot once its first page has come: enumerate it before."
            );
        private set;
    }

    /// <summary>Whether it parses values before the caller needs them. False in a transaction, and for bytes.</summary>
    internal bool ParsesAhead { get; init; }

    /// <inheritdoc/>
    public async IAsyncEnumerator<Entry<T>> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        var pages = 0;
        await foreach (var page in _readPages(_first, cancellationToken))
        {
            ReadTimestamp = page.ReadTimestamp;
            if (++pages <= ShortPages || !ParsesAhead)
            {
                foreach (var row in page.Rows)
                    yield return _format.ToEntry(row);
                continue;
            }

            await foreach (var batch in ParseAhead.BatchesAsync(page.Rows, row => _format.ToEntry(row)))
            {
                foreach (var entry in batch)
                    yield return entry;
            }
        }
    }
}
