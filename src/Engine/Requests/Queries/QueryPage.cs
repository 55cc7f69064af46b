using GrainDb.Engine.Catalog;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Answers one page: by the best index that fits and catches up in time, and else by a scan with a filter. Later pages
/// do as the first did, also in the present, because a cursor is valid only for the index or the scan that produced it.
/// </summary>
internal sealed class QueryPage(
    ParsedQuery query,
    IndexContext context,
    IndexWaits waits,
    TimeBudget budget,
    CancellationToken cancellationToken
)
{
    /// <summary>A scan of so few keys costs little more than the index, so it never waits for other scans.</summary>
    private const int FewKeys = 1_000;

    private readonly QueryRequest _request = query.Request;

    /// <summary>It stops being lenient if the index that serves it is not widened yet.</summary>
    private ParsedQuery _query = query;

    /// <summary>Whether it has tried the indexes again, after one had caught up.</summary>
    private bool _isSecondTry;

    private (CatalogIndex Index, Failure Why)? _refused;

    /// <inheritdoc cref="ParsedQuery.IsLenient"/>
    public bool IsLenient => _query.IsLenient;

    /// <summary>Why the best index could not serve; null if none has failed.</summary>
    public Failure? Refusal => _refused?.Why;

    /// <summary>How near the last sort came to its limits.</summary>
    public SortLoad Load { get; private set; }

    /// <inheritdoc cref="QueryResult.IndexWait"/>
    public TimeSpan IndexWait { get; private set; }

    /// <returns>Null if an order has passed a limit, and has no index.</returns>
    public async Task<QueryResult?> BeginAsync(KeyspaceMap map)
    {
        var began = context.Clock.Now();
        var half = Share(2);
        var plans = await new PlanChoice(_request, context, Share(8), cancellationToken).RankAsync(
            IndexPlan.AllFor(_query, map.Indexes),
            map.Keyspace.Partitioning
        );
        (IndexPlan Plan, IndexSnapshot Snapshot)? left = null;
        foreach (var plan in plans.TakeWhile((_, place) => place == 0 || !half.IsOver))
        {
            if (Load == SortLoad.TooManyMatches && Sorts(plan))
                continue;
            var snapshot = await WaitForAsync(plan, half);
            if (snapshot.Progress.Failure is { } failure)
                _refused ??= (plan.Index, failure);
            else if (plan.NeedsWideIndex && !snapshot.Progress.IsWide)
                _refused ??= (
                    plan.Index,
                    plan.Index.NotReady("it is from release 0.4.0, and still gets further entries")
                );
            else if (LacksLenientEntries(snapshot))
            {
                // To wait for the widening would leave a long sorted list without its index for minutes.
                _query = ParsedQuery.Of(_request, isLenient: false);
                return await BeginAsync(map);
            }
            else if (await TryIndexAsync(map, plan, snapshot, plans[(plans.IndexOf(plan) + 1)..]) is { } page)
                return page;
            else if (Refusal is null && Load < SortLoad.TooManyMatches)
                left ??= (plan, snapshot);
        }

        // The index that was left for its many keys is still better than a scan, if the other one could not serve.
        if (
            left is var (longer, reached)
            && Load != SortLoad.TooManyMatches
            && await TryIndexAsync(map, longer, reached, otherPlans: []) is { } late
        )
            return late;
        if (Load == SortLoad.TooManyMatches)
            return null;
        if (_refused is not var (index, refusal))
            return await ByScanAsync();
        try
        {
            return await FallBackAsync(map, index, began);
        }
        catch (GrainDbException scan) when (scan.Failure.Code == ErrorCode.Unavailable && budget.IsOver)
        {
            // The index has taken the time that the scan lacked. A client would take "unavailable" for a bad node.
            throw new GrainDbException(refusal with { Detail = $"{refusal.Detail}; in its place, {scan.Detail}" });
        }
    }

    public async Task<QueryResult> ContinueAsync(KeyspaceMap map, QueryPosition from)
    {
        var isInPresent = from.ReadTimestamp.IsZero;
        if (from.IsSorted && !isInPresent && _request.AsOf.IsZero && from.ReadTimestamp < map.Keyspace.CreatedAt)
            throw new GrainDbException(QueryStore.KeyspaceGone);
        if (from.Index == Guid.Empty)
            return (await ContinueScanAsync(map, from))!;
        if (
            IndexPlan.AllFor(_query, map.Indexes.Where(index => index.Id == from.Index)) is not [var plan]
            || from.IsSorted != Sorts(plan)
        )
            throw new GrainDbException(QueryStore.IndexGone);
        try
        {
            var row = new ProgressRow(from.ReadTimestamp, Timestamp.Zero, Built: null)
            {
                LenientMarks = from.LenientMarks ?? 0,
            };
            var snapshot = isInPresent ? await WaitForAsync(plan, Share(2)) : new(row.At(from.EntriesAt));
            snapshot.Progress.OrThrow();
            if (LacksLenientEntries(snapshot))
                throw new GrainDbException(plan.Index.NotReady("this node has not seen the end of its widening yet"));
            return (await ByIndexAsync(plan, snapshot, budget, hasOtherWay: false))!;
        }
        catch (GrainDbException) when (plan.Index.FindEntries(context.Catalog.Current!) is null)
        {
            throw new GrainDbException(QueryStore.IndexGone);
        }
    }

    private async Task<IndexSnapshot> WaitForAsync(IndexPlan plan, TimeBudget time)
    {
        var since = context.Time.GetTimestamp();
        var snapshot = await waits.WaitAsync(plan.Index, _query, ReadEarly, time, cancellationToken);
        IndexWait += context.Time.GetElapsedTime(since);
        return snapshot.EarlyPage is null || await snapshot.EarlyPage.EndEarlyAsync()
            ? snapshot
            : snapshot with
            {
                EarlyPage = null,
            };

        // If this read fails, the page is read again, and after that perhaps by a scan. So it gets little of the time.
        IndexPage? ReadEarly(IndexSnapshot earlier)
        {
            if (Sorts(plan) || LacksLenientEntries(earlier))
                return null;
            var page = PageOf(plan.With(earlier.Progress.LenientMarks), earlier, new(context.Time, time.Left / 2));
            return page.BeginEarly(_request.From?.ResumeKey) ? page : null;
        }
    }

    private IndexPage PageOf(IndexPlan plan, IndexSnapshot snapshot, TimeBudget time) =>
        snapshot.EarlyPage?.MoveTo(snapshot, time) ?? new(_query, plan, snapshot, context, time, cancellationToken);

    private bool LacksLenientEntries(IndexSnapshot snapshot) =>
        _query.IsLenient && !snapshot.Progress.IsLenient && !IndexFaults.LenientTooEarly;

    private TimeBudget Share(int parts) => new(context.Time, budget.Left / parts);

    private bool Sorts(IndexPlan plan) => _query.Order is not [] && !plan.IsOrdered;

    private async Task<QueryResult?> TryIndexAsync(
        KeyspaceMap map,
        IndexPlan plan,
        IndexSnapshot snapshot,
        List<IndexPlan> otherPlans
    )
    {
        try
        {
            // A range of entries can be away although the indexer answers. Then a scan needs time too.
            if (!plan.IsOrdered)
                return await ByIndexAsync(plan, snapshot, Share(2), hasOtherWay: otherPlans is not []);
            plan = plan.With(snapshot.Progress.LenientMarks);
            var page = await new OrderedSearch(_query, plan, context, budget, cancellationToken).ReadAsync(
                PageOf(plan, snapshot, Share(2)),
                otherPlans,
                map.Keyspace.Partitioning,
                TryInPlaceOfOrderedAsync
            );
            return page.LeftIndex is null ? WithSnapshot(page, plan, snapshot) : page;
        }
        catch (GrainDbException exception)
        {
            _refused ??= (plan.Index, plan.Index.NotReady(exception.Failure.Detail));
            return null;
        }
    }

    /// <summary>The order has an index, so this way neither refuses the query nor advises to create one.</summary>
    /// <param name="plan">Null for a scan.</param>
    private async Task<QueryResult?> TryInPlaceOfOrderedAsync(IndexPlan? plan)
    {
        var (time, load) = (Share(4), Load);
        try
        {
            if (plan is null)
                return await SortAsync(from => ScanAsync(from, time), time, hasOtherWay: true);
            var snapshot = await WaitForAsync(plan, Share(8));
            var hasEntries = (snapshot.Progress.IsWide || !plan.NeedsWideIndex) && !LacksLenientEntries(snapshot);
            return snapshot.Progress.Failure is null && hasEntries
                ? await ByIndexAsync(plan, snapshot, time, hasOtherWay: true)
                : null;
        }
        finally
        {
            Load = load;
        }
    }

    private async Task<QueryResult?> ByIndexAsync(
        IndexPlan plan,
        IndexSnapshot snapshot,
        TimeBudget time,
        bool hasOtherWay
    )
    {
        plan = plan.With(snapshot.Progress.LenientMarks);
        var page = Sorts(plan) ? await SortAsync(ReadAsync, time, hasOtherWay) : await ReadAsync(_request.From);
        return page is null ? null : WithSnapshot(page, plan, snapshot);

        Task<QueryResult> ReadAsync(QueryPosition? from) =>
            PageOf(plan, snapshot, new(context.Time, time.Left)).ReadAsync(from?.ResumeKey);
    }

    private static QueryResult WithSnapshot(QueryResult page, IndexPlan plan, IndexSnapshot snapshot) =>
        page with
        {
            Next = page.Next is null
                ? null
                : page.Next with
                {
                    Index = plan.Index.Id,
                    EntriesAt = snapshot.Progress.EntriesAt,
                },
            EntriesAt = snapshot.Progress.EntriesAt,
            LenientMarks = snapshot.Progress.LenientMarks,
        };

    /// <summary>Scans in place of an index that is not ready, unless that catches up while the query waits.</summary>
    /// <exception cref="GrainDbException">Neither the index nor a turn to scan has come in time.</exception>
    private async Task<QueryResult?> FallBackAsync(KeyspaceMap map, CatalogIndex index, Timestamp began)
    {
        var first = await ScanAsync(from: null, budget, isBrief: true);
        if (!ExpectsNextPage(first))
            return _query.Order is []
                ? first
                : await SortAsync(_ => Task.FromResult(first), budget, hasOtherWay: false);

        // The last quarter of the time is for the scan. A query for replicas alone must not ask the indexer.
        var fallback = waits.FallbackOf(index);
        var needed = _isSecondTry || _request.Consistency.LocalOnly ? default(Timestamp?) : began;
        var since = context.Time.GetTimestamp();
        var turn = await fallback.WaitAsync(needed, new(context.Time, budget.Left * 0.75), cancellationToken);
        IndexWait += context.Time.GetElapsedTime(since);
        switch (turn)
        {
            case FallbackTurn.Scan:
                return await ScanInTurnAsync([fallback]);
            case FallbackTurn.IndexCaughtUp:
                _isSecondTry = true;
                _refused = null;
                return await BeginAsync(map);
            default:
                throw new GrainDbException(
                    Refusal! with
                    {
                        Detail = $"{Refusal.Detail}; other queries are scanning the keys in its place",
                    }
                );
        }
    }

    /// <summary>The cursor does not tell for which index the scan stands in, so it counts for all that fit.</summary>
    private Task<QueryResult?> ContinueScanAsync(KeyspaceMap map, QueryPosition from)
    {
        var fallbacks = IndexPlan.AllFor(_query, map.Indexes).ConvertAll(plan => waits.FallbackOf(plan.Index));
        fallbacks.ForEach(fallback => fallback.BeginLaterPage(from.ResumeKey));
        return ScanInTurnAsync(fallbacks);
    }

    private async Task<QueryResult?> ScanInTurnAsync(List<FallbackScans> fallbacks)
    {
        QueryResult? page = null;
        try
        {
            return page = await ByScanAsync();
        }
        finally
        {
            var next = page is not null && ExpectsNextPage(page) ? page.Next!.ResumeKey : null;
            fallbacks.ForEach(fallback => fallback.EndPage(next));
        }
    }

    /// <summary>Most callers never ask for the page after one that has reached its limit.</summary>
    private bool ExpectsNextPage(QueryResult page) => page.Next is not null && page.Page.Items.Count < _request.Limit;

    private async Task<QueryResult?> ByScanAsync() =>
        _query.Order is []
            ? await ScanAsync(_request.From, budget)
            : await SortAsync(from => ScanAsync(from, budget), budget, hasOtherWay: false);

    private async Task<QueryResult?> SortAsync(
        Func<QueryPosition?, Task<QueryResult>> readPart,
        TimeBudget time,
        bool hasOtherWay
    )
    {
        var sorted = new SortedPage(_query, context, time, cancellationToken);
        var page = await sorted.ReadAsync(readPart, hasOtherWay);
        Load = sorted.Load;
        return page;
    }

    private async Task<QueryResult> ScanAsync(QueryPosition? from, TimeBudget time, bool isBrief = false)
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
            isBrief ? _query.Filter with { MaxKeys = FewKeys } : _query.Filter,
            _request.Consistency,
            time.Left,
            cancellationToken,
            isBrief
        );
        return new(
            page,
            page.OrThrow().ResumeKey is { } resume ? new(page.ReadTimestamp, resume, Guid.Empty, Timestamp.Zero) : null,
            Index: null
        );
    }
}
