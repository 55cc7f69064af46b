using GrainDb.Client.Http;
using GrainDb.Client.Wire;

namespace GrainDb.Client;

/// <summary>
/// The entries of a scan: <c>await foreach</c> reads them page by page. Every enumeration reads anew.
/// </summary>
/// <typeparam name="T">Type of the values.</typeparam>
public sealed class Scan<T> : IAsyncEnumerable<Entry<T>>
{
    private const int PageSize = 1000;

    private readonly Transport _transport;
    private readonly ValueFormat<T> _format;
    private readonly string _path;
    private readonly KeyRange _range;
    private readonly Func<string, Key, Call> _ask;

    /// <param name="transport">Where to ask.</param>
    /// <param name="format">Of the values.</param>
    /// <param name="path">Path of the keyspace.</param>
    /// <param name="range">Null for all keys.</param>
    /// <param name="ask">Makes the request for a page from its path, and the key at which the page begins.</param>
    internal Scan(Transport transport, ValueFormat<T> format, string path, KeyRange? range, Func<string, Key, Call> ask)
    {
        _transport = transport;
        _format = format;
        _range = range ?? KeyRange.All;
        _path = path + _range.ToQuery(PageSize) + (format.IsExact ? "&exact=true" : "");
        _ask = ask;
    }

    /// <summary>Of a scan in a transaction: runs the request for a page after the earlier calls.</summary>
    internal Func<Func<Task<Answer>>, Task<Answer>>? InOrder { get; init; }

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

    /// <inheritdoc/>
    public async IAsyncEnumerator<Entry<T>> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        await foreach (
            var (answer, page, _) in ScanAnswer.ReadAllAsync(
                _range,
                AskAsync,
                readsAhead: InOrder is null,
                cancellationToken
            )
        )
        {
            ReadTimestamp = page.ReadTimestamp;
            foreach (var entry in answer.ReadEntries(page.Items, _format))
                yield return entry;
        }

        Task<Answer> AskAsync(string? cursor, Key position)
        {
            var call = _ask(cursor is null ? _path : $"{_path}&cursor={cursor}", position).AcceptingRows();
            return InOrder is null ? SendAsync() : InOrder(SendAsync);

            async Task<Answer> SendAsync() => (await _transport.SendAsync(call, cancellationToken)).Require();
        }
    }
}
