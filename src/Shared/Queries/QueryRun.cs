using System.Linq.Expressions;
using System.Runtime.CompilerServices;

namespace GrainDb.Shared.Queries;

/// <summary>
/// A query and the reading of its pages, for the client, the silo, grain states and the command line.
/// </summary>
/// <param name="text">What it asks.</param>
/// <param name="shape">Of the values; null if they are not typed JSON.</param>
/// <param name="read">Asks the database for one page.</param>
internal sealed class QueryRun<TItem>(
    QueryText text,
    ValueShape? shape,
    Func<QueryText, CancellationToken, Task<FoundPage<TItem>>> read
) : IAsyncEnumerable<TItem>
{
    private const int PageSize = 1000;

    public QueryRun<TItem> Where(LambdaExpression condition) =>
        new(text.And(new QueryTranslator(condition, shape).ToCondition()), shape, read);

    public QueryRun<TItem> OrderBy(LambdaExpression member, bool isDescending) =>
        new(text.OrderBy(new QueryTranslator(member, shape).ToOrder(), isDescending), shape, read);

    /// <summary>The database ends a page early when it has examined many keys, so this can take several.</summary>
    public async Task<FoundPage<TItem>> PageAsync(int limit, string? cursor, CancellationToken cancellationToken)
    {
        var items = new List<TItem>();
        while (true)
        {
            var page = await read(text with { Limit = limit - items.Count, Cursor = cursor }, cancellationToken);
            items.AddRange(page.Items);
            cursor = page.Cursor;
            if (cursor is null || items.Count >= limit)
                return page with { Items = items };
        }
    }

    public async Task<TItem?> FirstOrDefaultAsync(CancellationToken cancellationToken) =>
        (await PageAsync(limit: 1, cursor: null, cancellationToken)).Items is [var first] ? first : default;

    public async Task<long> CountAsync(CancellationToken cancellationToken)
    {
        var count = 0L;
        await foreach (var page in ReadPagesAsync(text with { CountOnly = true }, cancellationToken))
            count += page.Count;
        return count;
    }

    public async IAsyncEnumerator<TItem> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        await foreach (var page in ReadPagesAsync(text, cancellationToken))
        {
            foreach (var item in page.Items)
                yield return item;
        }
    }

    private async IAsyncEnumerable<FoundPage<TItem>> ReadPagesAsync(
        QueryText next,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        do
        {
            var page = await read(next with { Limit = Math.Min(next.Limit ?? PageSize, PageSize) }, cancellationToken);
            yield return page;
            next = next with { Cursor = page.Cursor };
        } while (next.Cursor is not null);
    }
}

/// <summary>A page of a query. It has a count only if the query counts.</summary>
internal sealed record FoundPage<TItem>(IReadOnlyList<TItem> Items, long Count, string? Cursor, string ReadTimestamp);
