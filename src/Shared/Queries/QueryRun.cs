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
        new(text.And(QueryTranslator.ToCondition(condition, shape)), shape, read);

    public QueryRun<TItem> OrderBy(LambdaExpression member, bool isDescending) =>
        Order(text with { Order = [] }, member, isDescending);

    public QueryRun<TItem> ThenBy(LambdaExpression member, bool isDescending) =>
        text.Order is []
            ? throw new InvalidOperationException("ThenBy needs OrderBy or OrderByDescending before it.")
            : Order(text, member, isDescending);

    /// <summary>The database ends a page early when it has examined many keys, so this can take several.</summary>
    public async Task<FoundPage<TItem>> PageAsync(int limit, string? cursor, CancellationToken cancellationToken)
    {
        var (items, examined) = (new List<TItem>(), 0L);
        while (true)
        {
            var page = await read(text with { Limit = limit - items.Count, Cursor = cursor }, cancellationToken);
            items.AddRange(page.Items);
            (cursor, examined) = (page.Cursor, examined + page.Examined);
            if (cursor is null || items.Count >= limit)
                return page with { Items = items, Examined = examined };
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

    public async Task<decimal> SumAsync(LambdaExpression number, CancellationToken cancellationToken) =>
        SumOf(await AddPagesAsync(Summing(number), cancellationToken), number);

    public Task<IReadOnlyDictionary<TKey, long>> CountByAsync<TKey>(
        LambdaExpression key,
        CancellationToken cancellationToken
    ) => GroupAsync<TKey, long>(text, key, groups => groups.Sum(group => group.Count), cancellationToken);

    public Task<IReadOnlyDictionary<TKey, decimal>> SumByAsync<TKey>(
        LambdaExpression key,
        LambdaExpression number,
        CancellationToken cancellationToken
    ) => GroupAsync<TKey, decimal>(Summing(number), key, groups => SumOf(groups, number), cancellationToken);

    /// <summary>The groups of all pages.</summary>
    /// <exception cref="OverflowException">A sum is too large for a decimal.</exception>
    public async Task<IReadOnlyCollection<FoundGroup>> AddPagesAsync(
        QueryText asked,
        CancellationToken cancellationToken
    )
    {
        var groups = new Dictionary<string, FoundGroup>(StringComparer.Ordinal);
        await foreach (var page in ReadPagesAsync(asked with { CountOnly = true }, cancellationToken))
        {
            foreach (var more in page.Groups)
                groups[more.Value] = groups.TryGetValue(more.Value, out var known)
                    ? new(more.Value, known.Count + more.Count, known.Sum + more.Sum, known.Skipped + more.Skipped)
                    : more;
        }

        return groups.Values;
    }

    public async IAsyncEnumerator<TItem> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        await foreach (var page in ReadPagesAsync(text, cancellationToken))
        {
            foreach (var item in page.Items)
                yield return item;
        }
    }

    private static decimal SumOf(IEnumerable<FoundGroup> groups, LambdaExpression number) =>
        groups.Sum(group =>
            group.Skipped == 0
                ? group.Sum
                : throw Expressions.Refuse(
                    number.Body,
                    "a match has NaN, a text or a number that no decimal holds; leave it out with Where, or add in C#"
                )
        );

    private static TKey KeyOf<TKey>(FoundGroup group, StoredPlace place, LambdaExpression key) =>
        place.Scalars.Read(group.Value) switch
        {
            TKey read => read,
            _ when group.Value != "null" => throw Expressions.Refuse(
                key.Body,
                "a match has a value there that cannot be read as this type; leave it out with Where"
            ),
            _ when default(TKey) is null => default!,
            _ => throw Expressions.Refuse(
                key.Body,
                $"it is null for a match; cast it to {typeof(TKey).Name}?, or leave that out with Where"
            ),
        };

    private QueryRun<TItem> Order(QueryText before, LambdaExpression member, bool isDescending) =>
        new(before.ThenBy(StoredPlaces.KeyOf(member, shape).RequireOrder().ToField(), isDescending), shape, read);

    private QueryText Summing(LambdaExpression number) =>
        text with
        {
            Sum = StoredPlaces.SumOf(number, shape).ToJsonString(),
        };

    /// <summary>Two stored values can be read as one key.</summary>
    private async Task<IReadOnlyDictionary<TKey, TFigure>> GroupAsync<TKey, TFigure>(
        QueryText asked,
        LambdaExpression key,
        Func<IEnumerable<FoundGroup>, TFigure> add,
        CancellationToken cancellationToken
    )
    {
        var place = StoredPlaces.KeyOf(key, shape);
        if (
            !typeof(TKey).IsAssignableFrom(place.Shape.Plain)
            || (place.Shape is PartShape && place.Reading != StoredPlace.Counted)
        )
            throw Expressions.Refuse(key.Body, "group by a member of your own class, without a conversion");
        var groups = await AddPagesAsync(asked with { GroupBy = place.ToField().ToJsonString() }, cancellationToken);
        return new GroupTable<TKey, TFigure>(
            groups
                .GroupBy(group => KeyOf<TKey>(group, place, key))
                .Select(alike => KeyValuePair.Create(alike.Key, add(alike)))
        );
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
internal sealed record FoundPage<TItem>(IReadOnlyList<TItem> Items, long Count, string? Cursor, string ReadTimestamp)
{
    public string? Index { get; init; }

    public long Examined { get; init; }

    public long PassedOver { get; init; }

    /// <summary>A sum without groups is in the group of null.</summary>
    public IReadOnlyList<FoundGroup> Groups { get; init; } = [];
}

/// <summary>The matches with one value, which is JSON.</summary>
internal sealed record FoundGroup(string Value, long Count, decimal Sum, long Skipped);
