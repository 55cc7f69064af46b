using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Widens an index at the timestamp <c>done</c>, between two steps of an indexer. Queries use the index meanwhile, so
/// each transaction ends at a key, and records it. Beside nodes of 0.7.0 it stands in for <see cref="IndexBuild"/>.
/// </summary>
internal sealed class PagedBuild(
    CatalogIndex index,
    IndexContext context,
    EntryWriter writer,
    Timestamp done,
    CancellationToken stopping
)
{
    private readonly ProgressRow _row = writer.Row with { Done = done };
    private readonly EntryDifference _difference = new(index.Layout);

    private ValueFilter AllValues =>
        new(index.Definition.Suffix, Where: null, CountOnly: false, QueryLimits.MaxExaminedKeys);

    /// <summary>Does at least one page, and returns the number of keys of each when it is committed.</summary>
    /// <param name="lag">It begins no further page once <c>done</c> is so old.</param>
    public IAsyncEnumerable<int> RunAsync(TimeSpan lag) =>
        _row.NarrowFrom is null ? FromRangesAsync(lag) : FromValuesAsync();

    /// <summary>The ranges compute the entries, and do so for the next page while this one is committed.</summary>
    private async IAsyncEnumerable<int> FromRangesAsync(TimeSpan lag)
    {
        var widens = _row.Built is null;
        var filter = AllValues with
        {
            CountOnly = true,
            Entries = new(index.Definition.Fields, context.Sizes.Transaction) { OnlyLenient = widens },
            IsLenient = widens || _row.StrictFrom is null,

            // Queries use the index meanwhile, and wait for the step after this page. Most keys need no new entry.
            MaxKeys = widens ? context.Sizes.Transaction : QueryLimits.MaxExaminedKeys,
        };
        for (var next = ScanAsync(_row.NextKey, filter); next is not null; )
        {
            var page = await next;
            var goesOn = !widens && page.ResumeKey is not null && context.LagOf(_row.At(done)) < lag;
            next = goesOn ? ScanAsync(page.ResumeKey, filter) : null;
            next?.Abandon(); // if the commit fails
            foreach (var entry in (page.Digest ?? []).SelectMany(ComputedEntries.Unpack))
                _difference.Entries.Add(entry.Span, [], isPut: true);
            await CommitAsync(page.ResumeKey);
            yield return page.Figures.Examined;
        }
    }

    /// <summary>For a narrow index: the values travel to the indexer.</summary>
    private async IAsyncEnumerable<int> FromValuesAsync()
    {
        var widens = _row.Built is null;
        var map = context.Catalog.Current!.FindActive(index.Keyspace)
            ?? throw new GrainDbException(KeyRoute.NoKeyspace(index.Keyspace));
        var page = await ScanAsync(_row.NextKey, AllValues);
        var items = page.Items;
        for (var next = 0; next < items.Count; )
        {
            if (writer.FillsTransaction(_difference.Entries))
                await CommitAsync(map.RoutingKeyOf(items[next].Key).ToArray());
            next = await context.Nodes.Scheduler.Lane.RunAsync(() => AddEntries(next));
        }

        await CommitAsync(page.ResumeKey);
        yield return page.Figures.Examined;

        // Returns the first row that it has left for the next transaction.
        int AddEntries(int next)
        {
            for (; next < items.Count && !writer.FillsTransaction(_difference.Entries); next++)
            {
                var item = items[next];
                var set = widens ? EntrySet.Wide : EntrySet.Narrow;
                _difference.Add(item.Key.Span, item.ContentType, item.Value.Span, set, isPut: true);
                if (widens)
                    _difference.Add(item.Key.Span, item.ContentType, item.Value.Span, EntrySet.Narrow, isPut: false);
            }

            return next;
        }
    }

    private Task CommitAsync(byte[]? nextKey) =>
        writer.CommitAsync(_row.Reaching(nextKey), _difference.Entries.TakePage(), stopping);

    private async Task<ScanResult> ScanAsync(byte[]? from, ValueFilter filter)
    {
        var page = await context.Keys.ScanAsync(
            index.Keyspace,
            IndexFeed.ScanOf(index, done, context.Sizes.Transaction, from),
            filter,
            ReadConsistency.Linearizable,
            IndexContext.CallTimeout,
            stopping
        );
        return page.OrThrow();
    }
}
