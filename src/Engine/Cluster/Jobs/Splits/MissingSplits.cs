using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.State;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Splits;

/// <summary>
/// Splits the ranges that are led here at the split keys inside them. Such a key is new, or it was named while the
/// range before it was already being sealed. The balancer wakes the ranges that are idle.
/// </summary>
internal sealed class MissingSplits(ILeaderHost host, RangeSplits splits, INodes nodes, ILogger<RangeSplits> logger)
    : IJob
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
                snapshot.FindActive(leader.Descriptor.Keyspace) is not { } map
                || map.MissingBounds[range].ToList() is not [_, ..] keys
                || RangeSplits.IsSplittingOrMoving(snapshot, range)
            )
                continue;

            // At the middle one, so that both parts go on at once.
            yield return new(
                range,
                stopping => SplitAsync(leader, keys[keys.Count / 2], stopping),
                why => RangeSplitsLog.NotSplit(logger, range, why)
            )
            {
                // While a voter is down, an attempt costs nothing.
                PauseAfterFailure = Array.TrueForAll(leader.Configuration.Voters, voter => nodes.IsUp(voter.Node))
                    ? RangeSplits.PauseAfterFailure
                    : null,
            };
        }
    }

    private async Task SplitAsync(RangeLeader leader, byte[] key, CancellationToken stopping)
    {
        // The split checks both again, but only after it has written the catalog. This one asks no other node.
        splits.RequireUp(leader.Configuration.Voters);
        await splits.RequireRoomInCatalogAsync(stopping);
        await splits.SplitAsync(leader, key, stopping);
    }
}
