using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Jobs;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Ranges;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Leases;

/// <summary>
/// Ends each <see cref="SweepRow"/>: it sweeps every range of its keyspaces, and then takes the keyspace out of the
/// row. Only that is durable, so after a crash the next node begins the remaining keyspaces again.
/// </summary>
internal sealed partial class LeaseSweeps(
    INodes nodes,
    ICatalog catalog,
    ILeasedKeys keys,
    ILeaseRanges ranges,
    TimeProvider time,
    ILogger<LeaseSweeps> logger
) : IJob
{
    /// <summary>
    /// Until a node sees a switch, it can delete a key in a replaced range and then remove the key's row. A view that
    /// is older than 10 s is fenced. So only a pass that begins later is the last one.
    /// </summary>
    private static readonly TimeSpan OldLeadersLinger = TimeSpan.FromSeconds(15);

    private readonly Dictionary<string, Progress> _progress = new(StringComparer.Ordinal);

    public RunsOn RunsOn => RunsOn.FirstLiveNode;

    public TimeSpan Interval => TimeSpan.FromSeconds(1);

    public int MaxAtOnce => 4;

    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot)
    {
        foreach (var ended in _progress.Keys.Except(snapshot.Sweeps.Select(row => row.Id)).ToList())
            _progress.Remove(ended);
        return [.. snapshot.Sweeps.SelectMany(row => StepsOf(snapshot, row))];
    }

    private IEnumerable<JobStep> StepsOf(CatalogSnapshot snapshot, SweepRow row)
    {
        if (!_progress.TryGetValue(row.Id, out var progress))
            _progress[row.Id] = progress = new(time.GetTimestamp(), []);
        var mayEnd = !row.HasOldLeaders || time.GetElapsedTime(progress.SeenAt) >= OldLeadersLinger;
        var swept = new List<string>();
        foreach (var keyspace in row.Keyspaces)
        {
            // An eventual keyspace may have the name by now. A range that is split off gets a pass of its own.
            var map = snapshot.FindActive(keyspace);
            var open = (map?.Keyspace.Family == KeyspaceFamily.Strong ? map.Ranges : [])
                .Select(range => (Range: range, Pass: PassOf(progress, range, mayEnd)))
                .Where(each => !each.Pass.IsDone)
                .ToList();
            if (open.Count == 0 && mayEnd)
                swept.Add(keyspace);

            // The ranges of a lost region must not keep the workers waiting.
            foreach (var (range, pass) in open.Where(each => each.Range.Nodes.Any(nodes.IsUp)))
                yield return new(
                    (row.Id, range.Id),
                    stopping => SweepAsync(range, pass, stopping),
                    why => NotSwept(logger, range.Id, range.Keyspace, why)
                );
        }

        if (swept.Count > 0)
            yield return new(
                row.Id,
                stopping => catalog.TryWriteAsync(snapshot, [row.Without(swept)], stopping),
                why => NotRecorded(logger, row.Id, why)
            );
    }

    private RangeSweep PassOf(Progress progress, RangeDescriptor range, bool isLast)
    {
        if (!progress.Passes.TryGetValue((range.Id, isLast), out var pass))
            progress.Passes[(range.Id, isLast)] = pass = new(range, keys, ranges, time);
        return pass;
    }

    private async Task SweepAsync(RangeDescriptor range, RangeSweep pass, CancellationToken stopping)
    {
        if (pass.IsDone)
            return;
        await pass.ContinueAsync(stopping);
        if (pass.Strays is { Deleted: > 0 } or { Rejoined: > 0 })
            Swept(logger, range.Id, range.Keyspace, pass.Strays.Deleted, pass.Strays.Rejoined);
    }

    [LoggerMessage(
        2750,
        LogLevel.Information,
        "range {Range} of keyspace '{Keyspace}': deleted {Deleted} keys whose leases have ended or are lost, "
            + "and gave {Rejoined} back to living leases"
    )]
    private static partial void Swept(ILogger logger, RangeId range, string keyspace, long deleted, long rejoined);

    [LoggerMessage(
        2751,
        LogLevel.Warning,
        "range {Range} of keyspace '{Keyspace}' may still have keys whose leases are lost; trying again: "
            + "{Reason} (if this repeats, make that range available)"
    )]
    private static partial void NotSwept(ILogger logger, RangeId range, string keyspace, string reason);

    [LoggerMessage(
        2752,
        LogLevel.Warning,
        "the catalog has not recorded the sweep after {Id} yet: {Reason} (if this repeats, start the nodes that "
            + "are down)"
    )]
    private static partial void NotRecorded(ILogger logger, string id, string reason);

    /// <param name="SeenAt">When this node first saw the row, by its monotonic clock.</param>
    /// <param name="Passes">For each range the first pass, which frees locks at once, and the last one.</param>
    private sealed record Progress(long SeenAt, Dictionary<(RangeId Range, bool IsLast), RangeSweep> Passes);
}
