using System.Diagnostics.Metrics;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Indexes;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Loops;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Answers queries: by the best index that fits and catches up in time, and else by a scan with a filter. Later pages
/// take the way of the first.
/// </summary>
internal sealed class QueryStore(IndexContext context, MetaRequests requests, IndexWaits waits) : IQueries
{
    private static readonly Counter<long> Examined = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.query.examined",
        "{value}",
        "Values that queries have read, by an index or by a scan."
    );

    public static Failure IndexGone =>
        Failure.NotApplied(
            ErrorCode.SnapshotTooOld,
            "the query's index was deleted, or is built anew; start again without a cursor"
        );

    /// <exception cref="GrainDbException">The keyspace is missing, or has no queries.</exception>
    public static KeyspaceMap RequireKeyspace(CatalogSnapshot view, string keyspace)
    {
        var map = view.FindActive(keyspace) ?? throw new GrainDbException(KeyRoute.NoKeyspace(keyspace));
        return map.Keyspace.Family == KeyspaceFamily.Strong
            ? map
            : throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.UnsupportedForFamily,
                    $"keyspace '{keyspace}' is eventual; only strong keyspaces have queries and indexes"
                )
            );
    }

    public async Task<QueryResult> QueryAsync(
        QueryRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var (query, budget) = (ParsedQuery.Of(request), new TimeBudget(context.Time, timeout));
        var plans = await PlanAsync(query, budget, cancellationToken);
        var result = request.From switch
        {
            null => await BeginAsync(query, plans, budget, cancellationToken),
            var from when from.Index == Guid.Empty => await ScanAsync(request, budget, cancellationToken),
            var from => await ContinueAsync(query, plans[0], from, budget, cancellationToken),
        };
        Examined.Add(
            result.Page.Figures.Examined,
            new KeyValuePair<string, object?>("by", result.Index is null ? "scan" : "index")
        );
        return result;
    }

    /// <summary>Only a fresh view can tell that something is missing.</summary>
    private async ValueTask<List<IndexPlan>> PlanAsync(
        ParsedQuery query,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var (request, continued) = (query.Request, query.Request.From?.Index ?? Guid.Empty);
        var needsIndex = query.Order is not null || continued != Guid.Empty;
        if (
            context.Catalog.Current is { } known
            && known.FindActive(request.Keyspace) is not null
            && PlansIn(known) is var plans
            && (!needsIndex || plans.Exists(plan => plan.Index.FindEntries(known) is not null))
        )
            return plans;

        if (!await requests.TryRefreshAsync(budget.Left, cancellationToken))
            throw new GrainDbException(
                context.Catalog.CutOffFailure
                    ?? Failure.NotApplied(ErrorCode.Unavailable, "the catalog did not answer in time")
            );
        plans = PlansIn(context.Catalog.Current!);
        return needsIndex && plans is []
            ? throw new GrainDbException(continued == Guid.Empty ? query.NeedsIndex() : IndexGone)
            : plans;

        List<IndexPlan> PlansIn(CatalogSnapshot view) =>
            IndexPlan.AllFor(
                query,
                RequireKeyspace(view, request.Keyspace)
                    .Indexes.Where(index => request.From is null || index.Id == continued)
            );
    }

    private async Task<QueryResult> BeginAsync(
        ParsedQuery query,
        List<IndexPlan> plans,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var half = new TimeBudget(context.Time, budget.Left / 2);
        Failure? refusal = null;
        foreach (var plan in plans.TakeWhile(_ => refusal is null || !half.IsOver))
        {
            var pair = await waits.WaitAsync(plan.Index, query.Request.Consistency, half, cancellationToken);
            refusal ??= pair.Failure;
            if (pair.Failure is not null)
                continue;
            try
            {
                // A range of entries can be away although the indexer answers. Then a scan needs time too.
                var share = new TimeBudget(context.Time, query.Order is null ? budget.Left / 2 : budget.Left);
                return await new IndexPage(query, plan, pair, context, share, cancellationToken).ReadAsync();
            }
            catch (GrainDbException exception)
            {
                refusal ??= plan.Index.NotReady(exception.Failure.Detail);
            }
        }

        return query.Order is null
            ? await ScanAsync(query.Request, budget, cancellationToken)
            : throw new GrainDbException(refusal!);
    }

    private async Task<QueryResult> ContinueAsync(
        ParsedQuery query,
        IndexPlan plan,
        QueryPosition from,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var pair = new ProgressRow(from.ReadTimestamp, Timestamp.Zero, Built: null).At(from.EntriesAt);
        try
        {
            return await new IndexPage(query, plan, pair, context, budget, cancellationToken).ReadAsync();
        }
        catch (GrainDbException) when (plan.Index.FindEntries(context.Catalog.Current!) is null)
        {
            throw new GrainDbException(IndexGone);
        }
    }

    private async Task<QueryResult> ScanAsync(
        QueryRequest request,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var page = await context.Keys.ScanAsync(
            request.Keyspace,
            new ScanQuery(
                request.Prefix,
                ScanQuery.EndOfPrefix(request.Prefix),
                request.From?.ReadTimestamp ?? request.AsOf,
                request.Limit,
                Reverse: false,
                request.KeysOnly,
                request.From?.ResumeKey
            ),
            new ValueFilter(request.Suffix, request.Where, request.CountOnly, QueryLimits.MaxExaminedKeys),
            request.Consistency,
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
