using GrainDb.Engine.Time;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Engine.Queries;

/// <summary>Finds the shortest of several ways to a query's matches, by scanning the beginning of each.</summary>
internal sealed class PlanChoice(
    QueryRequest request,
    IndexContext context,
    TimeBudget budget,
    CancellationToken cancellationToken
)
{
    /// <summary>The other intervals of a plan count as their average.</summary>
    private const int SampledIntervals = 8;

    /// <summary>Mostly one way is very short, and a first round of so many entries shows it.</summary>
    private const int FewEntries = 32;

    /// <summary>The plans that are no longer than a scan of the keys, the shortest first.</summary>
    public async ValueTask<List<IndexPlan>> RankAsync(List<IndexPlan> plans, KeyspacePartitioning partitioning)
    {
        var mayScan =
            partitioning != KeyspacePartitioning.Hash
            && plans.Exists(plan => plan.PassesOtherKeys || plan.Intervals.Count > FewEntries);
        if (plans.Count < 2 && !mayScan)
            return plans;

        // Beyond the second round the plans tie, and an OrderedSearch finds out more while it reads.
        var most = context.MissesBeforeChange / 2;
        foreach (var limit in most > FewEntries ? [FewEntries, most] : (int[])[most])
        {
            var lengths = await Task.WhenAll([
                .. plans.Select(plan => MeasureAsync(plan, limit)),
                mayScan
                    ? CountAsync(request.Keyspace, request.Prefix, ScanQuery.EndOfPrefix(request.Prefix), limit)
                    : Task.FromResult(limit),
            ]);
            if (lengths.Min() < limit)
                return
                [
                    .. plans
                        .Zip(lengths)
                        .Where(each => each.Second <= lengths[^1])
                        .OrderBy(each => each.Second)
                        .Select(each => each.First),
                ];
        }

        return plans;
    }

    private async Task<int> MeasureAsync(IndexPlan plan, int limit)
    {
        if (plan.Index.FindEntries(context.Catalog.Current!) is null)
            return limit;
        var (count, sampled) = (0, 0);
        for (; sampled < Math.Min(plan.Intervals.Count, SampledIntervals) && count < limit; sampled++)
        {
            var (start, end) = plan.Intervals[sampled];
            count += await CountAsync(plan.Index.Entries, start, end, limit - count);
        }

        // Among the first intervals can be only empty ones, and the others cost a scan each.
        return Math.Min(
            limit,
            Math.Max(plan.Intervals.Count - sampled, count * plan.Intervals.Count / Math.Max(1, sampled))
        );
    }

    /// <summary>What cannot be read counts as long.</summary>
    private async Task<int> CountAsync(string keyspace, byte[] start, ReadOnlyMemory<byte>? end, int limit)
    {
        if (budget.IsOver)
            return limit;
        var scan = new ScanQuery(start, end, Timestamp.Zero, limit, Reverse: false, KeysOnly: true, ResumeKey: null);
        var page = await context.Keys.ScanAsync(keyspace, scan, request.Consistency, budget.Left, cancellationToken);
        return page is { Failure: null, ResumeKey: null } ? page.Items.Count : limit;
    }
}
