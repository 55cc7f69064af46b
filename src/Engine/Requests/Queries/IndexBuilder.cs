using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Gives further keys their entries at the timestamp <c>done</c>, between two steps of an indexer. Each transaction
/// ends at a key, and records it.
/// </summary>
internal sealed class IndexBuilder(
    CatalogIndex index,
    IndexContext context,
    EntryWriter writer,
    Timestamp done,
    CancellationToken stopping
)
{
    private readonly ProgressRow _row = writer.Row with { Done = done };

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
            Entries = new(index.Definition.Fields, context.Batch) { OnlyLenient = widens },
            IsLenient = widens || _row.StrictFrom is null,

            // Queries use the index meanwhile, and wait for the step after this page. Most keys need no new entry.
            MaxKeys = widens ? context.Batch : QueryLimits.MaxExaminedKeys,
        };
        for (var next = ScanAsync(_row.NextKey, filter); next is not null; )
        {
            var page = await next;
            var goesOn = !widens && page.ResumeKey is not null && context.LagOf(_row.At(done)) < lag;
            next = goesOn ? ScanAsync(page.ResumeKey, filter) : null;
            next?.Abandon(); // if the commit fails
            writer.Add((page.Digest ?? []).SelectMany(ComputedEntries.Unpack));
            await writer.CommitAsync(_row.Reaching(page.ResumeKey), stopping);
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
            if (writer.IsFull)
                await writer.CommitAsync(_row.Reaching(map.RoutingKeyOf(items[next].Key).ToArray()), stopping);
            next = await context.Nodes.Scheduler.Lane.RunAsync(() => AddEntries(next));
        }

        await writer.CommitAsync(_row.Reaching(page.ResumeKey), stopping);
        yield return page.Figures.Examined;

        // Returns the first row that it has left for the next transaction.
        int AddEntries(int next)
        {
            for (; next < items.Count && !writer.IsFull; next++)
            {
                var item = items[next];
                writer.Replace(
                    widens ? index.Layout.EntriesOf(item.Key.Span, item.Value.Span, isWide: false) : [],
                    index.Layout.EntriesOf(item.Key.Span, item.Value.Span, widens || _row.NarrowFrom is null)
                );
            }

            return next;
        }
    }

    private async Task<ScanResult> ScanAsync(byte[]? from, ValueFilter filter)
    {
        var page = await context.Keys.ScanAsync(
            index.Keyspace,
            IndexFeed.ScanOf(index, done, context.Batch, from),
            filter,
            ReadConsistency.Linearizable,
            IndexContext.CallTimeout,
            stopping
        );
        return page.OrThrow();
    }
}
