using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.State;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Splits;

/// <summary>
/// Splits the ranges that are led here at the split keys inside them. Such a key is new, or it was named while the
/// range before it was already being sealed. The balancer wakes the ranges that are idle.
/// </summary>
internal sealed class MissingSplits(ILeaderHost host, RangeSplits splits, ILogger<RangeSplits> logger) : IJob
{
    public RunsOn RunsOn => RunsOn.EachNode;

    public TimeSpan Interval => TimeSpan.FromSeconds(1);

    /// <summary>A range that waits for a node or for room must not hold the others up.</summary>
    public int MaxAtOnce => 4;

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot)
    {
        foreach (var leader in host.IsLeaving || MergingFaults.LeaveSplitKeys ? [] : host.Leaders)
        {
            var range = leader.Range;
            if (
                snapshot.FindActive(leader.Descriptor.Keyspace) is not { Keyspace.FirstSplitKeysDigest: not null } map
                || map.MissingBounds[range].ToList() is not [_, ..] keys
                || snapshot.FindSplit(range) is not null
                || snapshot.FindSplitInto(range) is not null
                || snapshot.FindMove(range) is { IsReached: false }
            )
                continue;

            // At the middle one, so that both parts go on at once.
            yield return new(
                range,
                stopping => splits.SplitAsync(leader, keys[keys.Count / 2], stopping),
                why => RangeSplitsLog.NotSplit(logger, range, why)
            );
        }
    }
}
