using System.Linq.Expressions;
using System.Runtime.CompilerServices;

namespace GrainDb.Client.Core.Queries;

/// <summary>
/// A query and the reading of its pages, for keyspaces, grain states and the command line.
/// </summary>
/// <param name="text">What it asks.</param>
/// <param name="shape">Of the values; null if they are not typed JSON.</param>
/// <param name="read">Asks the database for one page.</param>
/// <param name="keys">Only <see cref="PageAtAsync"/> needs it.</param>
/// <param name="check">Only typed values need it.</param>
internal sealed class QueryRun<TItem>(
    QueryText text,
    ValueShape? shape,
    Func<QueryText, CancellationToken, Task<FoundPage<TItem>>> read,
    KeyReads<TItem>? keys = null,
    ComputedCheck<TItem>? check = null
) : IAsyncEnumerable<TItem>
{
    private const int PageSize = 1000;

    /// <summary>The greatest limit that the database takes.</summary>
    private const int MaxLimit = 10_000;

    private const int GetsAtOnce = 64;

    public QueryRun<TItem> Where(LambdaExpression condition) =>
        With(
            text.Using(computed => text.And(QueryTranslator.ToCondition(condition, shape, computed))) with
            {
                WhereLambdas = [.. text.WhereLambdas, condition],
            }
        );

    public QueryRun<TItem> OrderBy(LambdaExpression member, bool isDescending) =>
        Order(text with { Order = [], OrderLambdas = [] }, member, isDescending);

    public QueryRun<TItem> ThenBy(LambdaExpression member, bool isDescending) =>
        text.Order is []
            ? throw new InvalidOperationException("ThenBy needs OrderBy or OrderByDescending before it.")
            : Order(text, member, isDescending);

    public QueryRun<TItem> WithoutSnapshot() => With(text with { LeavesSnapshot = true });

    /// <summary>
    /// The database ends a page early when it has examined many keys, so this can take several. They always share a
    /// snapshot, or a key that moves meanwhile could be listed twice.
    /// </summary>
    public async Task<FoundPage<TItem>> PageAsync(int limit, string? cursor, CancellationToken cancellationToken)
    {
        var (items, examined) = (new List<TItem>(), 0L);
        var next = text with { Cursor = cursor is "" ? null : cursor };
        while (true)
        {
            var page = await ReadAsync(next with { Limit = limit - items.Count }, cancellationToken);
            items.AddRange(page.Items);
            examined += page.Examined;
            if (page.Cursor is null || items.Count >= limit)
                return page with { Items = items, Examined = examined };
            next = next with { Cursor = page.Cursor, LeavesSnapshot = false };
        }
    }

    /// <summary>
    /// Lists the keys up to the end of the page, and then reads its values as of the snapshot of those keys. It cannot
    /// go on from their cursor, because the database binds a cursor to <see cref="QueryText.KeysOnly"/>.
    /// </summary>
    public async Task<FoundPage<TItem>> PageAtAsync(int offset, int limit, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(limit, MaxLimit);
        if (offset == 0)
            return await PageAsync(limit, cursor: null, cancellationToken) with { Cursor = null };

        var listed = await ListKeysAsync(offset, limit, cancellationToken);
        var items = new List<TItem>();
        foreach (var some in listed.Items.Chunk(GetsAtOnce))
        {
            // A key is missing only if its keyspace has been replaced since the listing.
            var found = some.Select(key => keys!.GetAsOfAsync(key, listed.ReadTimestamp, cancellationToken));
            items.AddRange((await Task.WhenAll(found)).OfType<TItem>());
        }

        return new(items, Count: 0, Cursor: null, listed.ReadTimestamp)
        {
            Index = listed.Index,
            Examined = listed.Examined,
        };
    }

    /// <summary>It hides the operator of async LINQ, and so behaves as that does.</summary>
    public IAsyncEnumerable<TItem> Take(int count) => ReadFirstAsync(count).Take(count);

    /// <summary>
    /// An order would only cost time, or need an index. Without a shape the reader may drop rows of a page, so pages of
    /// one row could be countless.
    /// </summary>
    public ValueTask<bool> AnyAsync(CancellationToken cancellationToken) =>
        AsyncEnumerable.AnyAsync(
            With(text with { Order = [], Limit = shape is null ? PageSize : 1 }),
            cancellationToken
        );

    /// <summary>The least or the greatest value of a member. It is read from the first match of that order.</summary>
    public async Task<TMember> ExtremeAsync<TMember>(
        LambdaExpression member,
        bool isMax,
        Func<TItem, object?> valueOf,
        CancellationToken cancellationToken
    )
    {
        var found = new List<TMember>();
        foreach (var kind in Extremes.KindsOf(StoredPlaces.KeyOf(member, shape)))
        {
            var ordered = With(text.And(kind)).OrderBy(member, isDescending: isMax);
            if (await ordered.FirstOrDefaultAsync(cancellationToken) is { } item)
                found.Add(Extremes.Read<TMember>(member, valueOf(item)));
        }

        return Extremes.Choose(found, isMax, member);
    }

    /// <summary>One query gives both the sum and the count, so they are of one snapshot.</summary>
    public async Task<decimal?> AverageAsync(LambdaExpression number, CancellationToken cancellationToken)
    {
        var isNotNull = StoredPlaces.SumOf(number, shape, out var replacesNull);
        isNotNull["ne"] = null;
        var asked = replacesNull ? Summing(number) : Summing(number).And(isNotNull);
        var groups = await AddPagesAsync(asked, cancellationToken);
        return groups.Sum(group => group.Count) is > 0 and var count ? SumOf(groups, number) / count : null;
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
                    "a match has NaN, a string or a number that no decimal holds; leave it out with Where, or add in C#"
                )
        );

    private static TKey KeyOf<TKey>(FoundGroup group, StoredPlace place, object? fallback, LambdaExpression key) =>
        place.Scalars.Read(group.Value) switch
        {
            TKey read => read,
            _ when group.Value != "null" => throw Expressions.Refuse(
                key.Body,
                "a match has a value there that cannot be read as this type; leave it out with Where"
            ),
            _ when fallback is TKey given => given,
            _ when default(TKey) is null => default!,
            _ => throw Expressions.Refuse(
                key.Body,
                $"it is null for a match; cast it to {typeof(TKey).Name}? and add ?? with a key for null, "
                    + "or leave that match out with Where"
            ),
        };

    private QueryRun<TItem> With(QueryText changed) => new(changed, shape, read, keys, check);

    private QueryRun<TItem> Order(QueryText before, LambdaExpression member, bool isDescending) =>
        With(
            before.Using(computed =>
                before.ThenBy(OrderFields.Of(StoredPlaces.KeyOf(member, shape, computed)), isDescending)
            ) with
            {
                OrderLambdas = [.. before.OrderLambdas, member],
            }
        );

    private QueryText Summing(LambdaExpression number) =>
        text.Using(computed => text with { Sum = StoredPlaces.SumOf(number, shape, out _, computed).ToJsonString() });

    /// <summary>Two stored values can be read as one key.</summary>
    private async Task<IReadOnlyDictionary<TKey, TFigure>> GroupAsync<TKey, TFigure>(
        QueryText asked,
        LambdaExpression key,
        Func<IEnumerable<FoundGroup>, TFigure> add,
        CancellationToken cancellationToken
    )
    {
        var computed = new List<ComputedMember>(asked.Computed);
        var (place, fallback) = StoredPlaces.GroupOf(key, shape, computed);
        if (
            !typeof(TKey).IsAssignableFrom(place.Shape.Plain)
            || (place.Shape is PartShape && place.Reading != StoredPlace.Counted)
        )
            throw Expressions.Refuse(key.Body, "group by a member of your own class, without a conversion");
        asked = asked with { GroupBy = place.ToField().ToJsonString(), Computed = [.. computed] };
        var groups = await AddPagesAsync(asked, cancellationToken);
        return new GroupTable<TKey, TFigure>(
            groups
                .GroupBy(group => KeyOf<TKey>(group, place, fallback, key))
                .Select(alike => KeyValuePair.Create(alike.Key, add(alike)))
        );
    }

    /// <summary>Every page must be read through this, because <see cref="QueryText.Where"/> is not complete.</summary>
    private Task<FoundPage<TItem>> ReadAsync(QueryText asked, CancellationToken cancellationToken) =>
        ReadAsync(asked, read, cancellationToken);

    private async Task<FoundPage<TRow>> ReadAsync<TRow>(
        QueryText asked,
        Func<QueryText, CancellationToken, Task<FoundPage<TRow>>> rows,
        CancellationToken cancellationToken
    )
    {
        if (asked is { Cursor: null, Computed: [_, ..] } && check is not null)
            await check.RequireStoredAsync(asked, lacking => ReadAsync(lacking, cancellationToken));
        return await TypedPages.ReadAsync(asked, shape, rows, cancellationToken);
    }

    private async Task<FoundPage<ReadOnlyMemory<byte>>> ListKeysAsync(
        int offset,
        int limit,
        CancellationToken cancellationToken
    )
    {
        var (kept, passed, examined) = (new List<ReadOnlyMemory<byte>>(), 0L, 0L);
        var next = text with { KeysOnly = true };
        while (true)
        {
            next = next with { Limit = (int)Math.Min((long)offset + limit - passed, MaxLimit) };
            var page = await ReadAsync(next, keys!.ListAsync, cancellationToken);
            kept.AddRange(page.Items.Skip((int)Math.Max(0, offset - passed)));
            passed += page.Items.Count;
            examined += page.Examined;
            if (page.Cursor is null || kept.Count >= limit)
                return page with { Items = kept, Examined = examined };
            next = next with { Cursor = page.Cursor, LeavesSnapshot = false };
        }
    }

    /// <summary>
    /// Asks only for the matches that are still wanted. Without a shape the reader may drop rows of a page, so small
    /// pages could be countless, and only the first one is small.
    /// </summary>
    private async IAsyncEnumerable<TItem> ReadFirstAsync(
        int wanted,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        var next = text;
        do
        {
            var limit = shape is null && next.Cursor is not null ? PageSize : Math.Min(wanted, PageSize);
            var page = await ReadAsync(next with { Limit = limit }, cancellationToken);
            foreach (var item in page.Items)
                yield return item;
            wanted -= page.Items.Count;
            next = next with { Cursor = page.Cursor, LeavesSnapshot = false };
        } while (next.Cursor is not null && wanted > 0);
    }

    private async IAsyncEnumerable<FoundPage<TItem>> ReadPagesAsync(
        QueryText next,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        do
        {
            var page = await ReadAsync(
                next with
                {
                    Limit = Math.Min(next.Limit ?? PageSize, PageSize),
                },
                cancellationToken
            );
            yield return page;
            next = next with { Cursor = page.Cursor, LeavesSnapshot = false };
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

    /// <summary>The same page with its items in another form.</summary>
    public FoundPage<TOther> With<TOther>(IEnumerable<TOther> items) =>
        new([.. items], Count, Cursor, ReadTimestamp)
        {
            Index = Index,
            Examined = Examined,
            PassedOver = PassedOver,
            Groups = Groups,
        };
}

/// <summary>The matches with one value, which is JSON.</summary>
internal sealed record FoundGroup(string Value, long Count, decimal Sum, long Skipped);
