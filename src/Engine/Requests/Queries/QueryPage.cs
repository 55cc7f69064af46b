using GrainDb.Engine.Catalog;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>
/// The way of one page: by the best index that fits and catches up in time, and else by a scan with a filter. Later
/// pages take the way of the first, also in the present: a position means nothing on another way.
/// </summary>
internal sealed class QueryPage(
    ParsedQuery query,
    IndexContext context,
    TimeBudget budget,
    CancellationToken cancellationToken
)
{
    private readonly QueryRequest _request = query.Request;

    /// <summary>Why the best index could not serve; null if none has failed.</summary>
    public Failure? Refusal { get; private set; }

    /// <summary>That of the last way that has sorted.</summary>
    public SortLoad Load { get; private set; }

    /// <returns>Null if an order has passed a limit, and has no index.</returns>
    public async Task<QueryResult?> BeginAsync(KeyspaceMap map, IndexWaits waits)
    {
        var half = Share(2);
        var plans = await new PlanChoice(_request, context, Share(8), cancellationToken).RankAsync(
            IndexPlan.AllFor(query, map.Indexes),
            map.Keyspace.Partitioning
        );
        (IndexPlan Plan, IndexProgress Pair)? left = null;
        foreach (var plan in plans.TakeWhile((_, place) => place == 0 || !half.IsOver))
        {
            if (Load == SortLoad.TooManyMatches && Sorts(plan))
                continue;
            var pair = await waits.WaitAsync(plan.Index, _request.Consistency, half, cancellationToken);
            if (pair.Failure is { } failure)
                Refusal ??= failure;
            else if (plan.NeedsWideIndex && !pair.IsWide)
                Refusal ??= plan.Index.NotReady("it is from release 0.4.0, and still gets further entries");
            else if (await TryIndexAsync(plan, pair, hasOtherWay: plan != plans[^1]) is { } page)
                return page;
            else if (Refusal is null && Load < SortLoad.TooManyMatches)
                left ??= (plan, pair);
        }

        // The index that was left for its many keys is still better than a scan, if the other one could not serve.
        if (
            left is var (longer, progress)
            && Load != SortLoad.TooManyMatches
            && await TryIndexAsync(longer, progress, hasOtherWay: false) is { } late
        )
            return late;
        return Load == SortLoad.TooManyMatches ? null : await ByScanAsync();
    }

    public async Task<QueryResult> ContinueAsync(KeyspaceMap map, QueryPosition from, IndexWaits waits)
    {
        var isInPresent = from.ReadTimestamp.IsZero;
        if (from.IsSorted && !isInPresent && _request.AsOf.IsZero && from.ReadTimestamp < map.Keyspace.CreatedAt)
            throw new GrainDbException(QueryStore.KeyspaceGone);
        if (from.Index == Guid.Empty)
            return (await ByScanAsync())!;
        if (
            IndexPlan.AllFor(query, map.Indexes.Where(index => index.Id == from.Index)) is not [var plan]
            || from.IsSorted != Sorts(plan)
        )
            throw new GrainDbException(QueryStore.IndexGone);
        try
        {
            var pair = isInPresent
                ? (await waits.WaitAsync(plan.Index, _request.Consistency, Share(2), cancellationToken)).OrThrow()
                : new ProgressRow(from.ReadTimestamp, Timestamp.Zero, Built: null).At(from.EntriesAt);
            return (await ByIndexAsync(plan, pair, budget, hasOtherWay: false))!;
        }
        catch (GrainDbException) when (plan.Index.FindEntries(context.Catalog.Current!) is null)
        {
            throw new GrainDbException(QueryStore.IndexGone);
        }
    }

    private TimeBudget Share(int parts) => new(context.Time, budget.Left / parts);

    private bool Sorts(IndexPlan plan) => query.Order is not [] && !plan.IsOrdered;

    private async Task<QueryResult?> TryIndexAsync(IndexPlan plan, IndexProgress pair, bool hasOtherWay)
    {
        try
        {
            // A range of entries can be away although the indexer answers. Then a scan needs time too.
            return await ByIndexAsync(plan, pair, Share(2), hasOtherWay);
        }
        catch (GrainDbException exception)
        {
            Refusal ??= plan.Index.NotReady(exception.Failure.Detail);
            return null;
        }
    }

    private async Task<QueryResult?> ByIndexAsync(IndexPlan plan, IndexProgress pair, TimeBudget time, bool hasOtherWay)
    {
        var page = Sorts(plan) ? await SortAsync(ReadAsync, time, hasOtherWay) : await ReadAsync(_request.From);
        return page?.Next is { } next
            ? page with
            {
                Next = next with { Index = plan.Index.Id, EntriesAt = pair.EntriesAt },
            }
            : page;

        Task<QueryResult> ReadAsync(QueryPosition? from) =>
            new IndexPage(query, plan, pair, context, new(context.Time, time.Left), cancellationToken).ReadAsync(
                from?.ResumeKey
            );
    }

    private async Task<QueryResult?> ByScanAsync() =>
        query.Order is [] ? await ScanAsync(_request.From) : await SortAsync(ScanAsync, budget, hasOtherWay: false);

    private async Task<QueryResult?> SortAsync(
        Func<QueryPosition?, Task<QueryResult>> readPart,
        TimeBudget time,
        bool hasOtherWay
    )
    {
        var sorted = new SortedPage(query, context, time, cancellationToken);
        var page = await sorted.ReadAsync(readPart, hasOtherWay);
        Load = sorted.Load;
        return page;
    }

    private async Task<QueryResult> ScanAsync(QueryPosition? from)
    {
        var page = await context.Keys.ScanAsync(
            _request.Keyspace,
            new ScanQuery(
                _request.Prefix,
                ScanQuery.EndOfPrefix(_request.Prefix),
                (from ?? _request.From)?.ReadTimestamp ?? _request.AsOf,
                _request.Limit,
                Reverse: false,
                _request.KeysOnly,
                from?.ResumeKey
            ),
            query.Filter,
            _request.Consistency,
            budget.Left,
            cancellationToken
        );
        return new(
            page,
            page.OrThrow().ResumeKey is { } resume ? new(page.ReadTimestamp, resume, Guid.Empty, Timestamp.Zero) : null,
            Index: null
        );
    }
}
