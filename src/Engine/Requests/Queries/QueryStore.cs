using System.Diagnostics.Metrics;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Filters;
using GrainDb.Engine.Keys;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>
/// Answers queries. Only a fresh view of the catalog can tell that a keyspace or an index is missing.
/// </summary>
internal sealed class QueryStore(IndexContext context, MetaRequests requests, IndexWaits waits, SortWarnings warnings)
    : IQueries
{
    private static readonly Counter<long> Examined = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.query.examined",
        "{value}",
        "Values that queries have read. The label `by` says whether through an `index` or by a `scan`."
    );

    public static Failure IndexGone =>
        Failure.NotApplied(
            ErrorCode.SnapshotTooOld,
            "the query's index was deleted, or is built anew; start again without a cursor"
        );

    public static Failure KeyspaceGone =>
        Failure.NotApplied(ErrorCode.SnapshotTooOld, "the query's keyspace was replaced; start again without a cursor");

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
        var budget = new TimeBudget(context.Time, timeout);
        var view =
            context.Catalog.Current is { } known && Knows(known, request)
                ? known
                : await RefreshAsync(budget, cancellationToken);

        // A later page reads as the first did, because its position and its index's snapshot mean nothing otherwise.
        var isLenient = request.From is { } from
            ? from.LenientMarks is not null
            : request.IsTyped && context.MayBeLenient;
        var query = ParsedQuery.Of(request, isLenient);
        var map = RequireKeyspace(view, request.Keyspace);
        if (query.Where.Constant == false)
            return await AnswerEmptyAsync(request, budget, cancellationToken);
        var result = await ReadPageAsync(query, map, budget, cancellationToken);

        // All pages of a list must order a tie alike, and a node of 0.7.0 can answer any page that is not lenient.
        if (result is { LenientMarks: not null, MayHaveCutTexts: true })
            result = await SortLongTiesAsync(query, result, map, budget, cancellationToken);
        return result with
        {
            Groups = Array.ConvertAll(result.Page.Digest ?? [], row => new QueryGroup(
                SortKey.ToJson(row.SortKey),
                row.Totals
            )),
        };
    }

    private async Task<QueryResult> ReadPageAsync(
        ParsedQuery query,
        KeyspaceMap map,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var request = query.Request;
        var page = new QueryPage(query, context, waits, budget, cancellationToken);
        var result = request.From is { } from ? await page.ContinueAsync(map, from) : await page.BeginAsync(map);
        if (result is null && page.Load == SortLoad.TooManyMatches)
        {
            var fresh = RequireKeyspace(await RefreshAsync(budget, cancellationToken), request.Keyspace);
            if (!fresh.Indexes.Select(index => index.Id).SequenceEqual(map.Indexes.Select(index => index.Id)))
            {
                page = new(query, context, waits, budget, cancellationToken);
                result = await page.BeginAsync(fresh);
            }
        }

        // While an index is merely not ready, the advice to create one would mislead.
        if (page.Refusal is null && request.From is null)
            warnings.Note(query, map.Keyspace, page.Load, context.MaxSortedMatches);
        if (result is null)
            throw new GrainDbException(
                page.Refusal ?? query.NeedsIndex(map.Keyspace, page.Load, context.MaxSortedMatches)
            );

        Examined.Add(
            result.Page.Figures.Examined,
            new KeyValuePair<string, object?>("by", result.Index is null ? "scan" : "index")
        );
        var marks = page.IsLenient ? result.LenientMarks ?? 0 : default(int?);
        return result with
        {
            Next = result.Next is null ? null : result.Next with { LenientMarks = marks },
            LenientMarks = marks,
            IndexWait = page.IndexWait,
        };
    }

    private async Task<QueryResult> SortLongTiesAsync(
        ParsedQuery query,
        QueryResult page,
        KeyspaceMap map,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var withValues = query.Request with { KeysOnly = false };
        if (query.Request.KeysOnly)
            page = await ReadPageAsync(query with { Request = withValues }, map, budget, cancellationToken);
        var rows = await new LongTies(query, ReadFromAsync).SortAsync(page);
        return page with
        {
            Page = page.Page with { Items = query.Request.KeysOnly ? rows.ConvertAll(RowSieve.WithoutValue) : rows },
        };

        Task<QueryResult> ReadFromAsync(QueryPosition from, int limit) =>
            ReadPageAsync(
                query with
                {
                    Request = withValues with { From = from, Limit = limit },
                },
                map,
                budget,
                cancellationToken
            );
    }

    private static bool Knows(CatalogSnapshot view, QueryRequest request) =>
        view.FindActive(request.Keyspace) is { } map
        && (
            request.From is not { Index: var id }
            || id == Guid.Empty
            || map.Indexes.Any(index => index.Id == id && index.FindEntries(view) is not null)
        );

    /// <summary>
    /// Answers a condition that can never hold. The page still names a snapshot, from which a caller may read or watch.
    /// A brief scan for one key gives that snapshot at any consistency level, and reads no value.
    /// </summary>
    private async Task<QueryResult> AnswerEmptyAsync(
        QueryRequest request,
        TimeBudget budget,
        CancellationToken cancellationToken
    )
    {
        var firstKey = new ScanQuery(
            request.Prefix,
            ScanQuery.EndOfPrefix(request.Prefix),
            request.From?.ReadTimestamp ?? request.AsOf,
            Limit: 1,
            Reverse: false,
            KeysOnly: true,
            ResumeKey: null
        );
        var page = await context.Keys.ScanAsync(
            request.Keyspace,
            firstKey,
            values: null,
            request.Consistency,
            budget.Left,
            cancellationToken,
            isBrief: true
        );
        return new(page.OrThrow() with { Items = [], ResumeKey = null, Figures = default }, Next: null, Index: null);
    }

    private async Task<CatalogSnapshot> RefreshAsync(TimeBudget budget, CancellationToken cancellationToken) =>
        await requests.TryRefreshAsync(budget.Left, cancellationToken)
            ? context.Catalog.Current!
            : throw new GrainDbException(
                context.Catalog.CutOffFailure
                    ?? Failure.NotApplied(ErrorCode.Unavailable, "the catalog did not respond in time")
            );
}
