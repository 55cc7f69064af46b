using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>
/// The first page by an index that has the query's order. That index is the best way while the matches come early, and
/// the worst if they lie far along the order, which no sample can tell beforehand. So the page begins with it, and
/// pauses whenever its misses have doubled. It then takes another way, if that is short beside those misses.
/// <para>
/// The ordered index can always answer. If the other way fails, the page goes on where it has paused, or ends there
/// with a cursor if its time is over. Later pages never change their way, because their cursor names it.
/// </para>
/// </summary>
/// <param name="query">The query, without a cursor.</param>
/// <param name="plan">The ordered plan.</param>
/// <param name="context">The node's parts.</param>
/// <param name="budget">The time of the whole request.</param>
/// <param name="cancellationToken">The caller gave up.</param>
internal sealed class OrderedSearch(
    ParsedQuery query,
    IndexPlan plan,
    IndexContext context,
    TimeBudget budget,
    CancellationToken cancellationToken
)
{
    /// <summary>Another way may cost so many times the misses, which bounds the loss if matches were near.</summary>
    private const int CostFactor = 4;

    /// <summary>A caller that asks for so large pages mostly reads all of them, as <c>await foreach</c> does.</summary>
    private const int ExportLimit = 1_000;

    private readonly QueryRequest _request = query.Request;

    /// <summary>The most keys that another way may have, after a page has got so far. Pure.</summary>
    public static int LongestWay(int misses, int matches, int limit)
    {
        // Matches that come at an even rate tell what the rest of the page will cost, and a longer way would slow down
        // all later pages too. But the matches may have ended, so a way as short as the misses always counts.
        var rest = matches == 0 ? long.MaxValue : (long)(limit - matches) * (misses + matches) / matches;
        var cost = (int)Math.Clamp(rest, misses, CostFactor * misses);

        // Each page of a sorted way passes all its keys, so an export pays for them once for each of its pages.
        return limit < ExportLimit ? cost : Math.Min(cost, (int)Math.Sqrt((double)cost * limit));
    }

    /// <param name="ordered">Reads by the ordered plan.</param>
    /// <param name="otherPlans">The plans that the query has not tried.</param>
    /// <param name="partitioning">Of the keyspace.</param>
    /// <param name="readBy">
    /// Reads the whole page by another plan, or for null by a scan of the keys. It gives null if that cannot serve.
    /// </param>
    /// <exception cref="GrainDbException">The ordered index cannot be read.</exception>
    public async Task<QueryResult> ReadAsync(
        IndexPage ordered,
        IEnumerable<IndexPlan> otherPlans,
        KeyspacePartitioning partitioning,
        Func<IndexPlan?, Task<QueryResult?>> readBy
    )
    {
        var ways = WaysOf(otherPlans, partitioning);
        var page = await ordered.ReadAsync(from: null, ways is [] ? int.MaxValue : context.MissesBeforeChange);
        while (page.Next is { } pause && ordered.CanGoOn)
        {
            var (_, examined, matched) = page.Page.Figures;
            var misses = examined - matched;
            if (await FindShortestAsync(ways, LongestWay(misses, matched, _request.Limit)) is { } way)
            {
                ways.Remove(way);
                if (await LengthOf(plan).IsWithinAsync(examined + way.Length.Count, NewCountingTime()))
                    ways.Clear(); // The rest of the ordered plan is no longer than that way.
                else if (await TryAsync(readBy, way) is { } other)
                    return AfterLeaving(page, other);
            }

            if (!ordered.CanGoOn)
                break;
            page = await ordered.ReadAsync(pause.ResumeKey, ways is [] ? int.MaxValue : 2 * misses);
        }

        return page;
    }

    private static async Task<QueryResult?> TryAsync(Func<IndexPlan?, Task<QueryResult?>> readBy, Way way)
    {
        try
        {
            return await readBy(way.Plan);
        }
        catch (GrainDbException)
        {
            return null;
        }
    }

    private static QueryResult AfterLeaving(QueryResult left, QueryResult other) =>
        other with
        {
            Page = other.Page with { Figures = other.Page.Figures.Plus(left.Page.Figures with { Matched = 0 }) },
            LeftIndex = left.Index,
        };

    private List<Way> WaysOf(IEnumerable<IndexPlan> otherPlans, KeyspacePartitioning partitioning)
    {
        List<Way> ways =
        [
            .. otherPlans.Where(other => other.Narrowing > 0).Select(other => new Way(other, LengthOf(other))),
        ];

        // The query's prefix narrows the keys, but not the entries of an index with a shorter prefix.
        if (
            plan.PassesOtherKeys
            && partitioning != KeyspacePartitioning.Hash
            && ScanQuery.EndOfPrefix(_request.Prefix) is { } end
        )
            ways.Add(new(Plan: null, LengthOf(_request.Keyspace, [new(_request.Prefix, end.ToArray())])));
        return ways;
    }

    private async Task<Way?> FindShortestAsync(List<Way> ways, int longest)
    {
        var bound = Math.Min(longest, context.MaxSortedMatches);
        var time = NewCountingTime();
        var areShort = await Task.WhenAll(ways.Select(way => way.Length.IsWithinAsync(bound, time)));
        return ways.Where((_, place) => areShort[place]).MinBy(way => way.Length.Count);
    }

    private WayLength LengthOf(IndexPlan measured) => LengthOf(measured.Index.Entries, measured.Intervals);

    /// <summary>A length only decides what is faster, so any replica will do.</summary>
    private WayLength LengthOf(string keyspace, List<EntryInterval> intervals) =>
        new(intervals, (scan, timeout) =>
            context.Keys.ScanAsync(keyspace, scan, query.Nearest, timeout, cancellationToken)
        );

    private TimeBudget NewCountingTime() => new(context.Time, budget.Left / 8);

    /// <summary>Another way to the matches: by a plan, or for null by a scan of the keys.</summary>
    private sealed record Way(IndexPlan? Plan, WayLength Length);
}
