using System.Diagnostics.Metrics;
using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Metrics;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Nodes;
using Microsoft.Extensions.Logging;

namespace GrainDb.Engine.Jobs.Colocation;

/// <summary>
/// The part of the balancer that moves the leaders of ranges which commit together to one node. In each round it asks
/// all nodes for their load, and makes at most one change of the <see cref="ColocationRow"/>. The ranges' supervisors
/// then hand over. It is a job of its own, so that a long plan of moves leaves no gap between its rounds.
/// </summary>
/// <remarks>
/// It asks, and the nodes do not tell, because it also needs the load of nodes that coordinate nothing. One call a
/// second to each node is little beside the pings.
/// </remarks>
/// <param name="nodes">The cluster.</param>
/// <param name="catalog">The node's view of the catalog.</param>
/// <param name="agreedNow">The time on which the nodes agree, for the times in the row.</param>
/// <param name="time">The node's clock.</param>
/// <param name="logger">Gets each change.</param>
internal sealed class LeaderColocation(
    INodes nodes,
    ICatalog catalog,
    Func<DateTimeOffset> agreedNow,
    TimeProvider time,
    ILogger<LeaderColocation> logger
) : IJob
{
    private static readonly Counter<long> Changes = ProcessMeter.Meter.CreateCounter<long>(
        "graindb.balancer.colocations",
        "{change}",
        "Changes of the groups of ranges that one node leads because they commit together, by `cause`: "
            + "`formed`, `quiet`, `overloaded` or `changed`."
    );

    /// <summary>After a longer gap another node was the balancer, and what this one has seen no longer holds.</summary>
    private static readonly TimeSpan LongestGap = TimeSpan.FromSeconds(10);

    private RecentLoad _load = new();
    private GroupEnds _ends = new();
    private TimeSpan _lastRound;

    public RunsOn RunsOn => RunsOn.FirstLiveNode;

    public TimeSpan Interval => ColocationRules.Round;

    /// <summary>A node of 0.7.0 does not know the row, and would hand each range back to its primary.</summary>
    public IEnumerable<JobStep> Next(CatalogSnapshot snapshot) =>
        snapshot.AllNodesKnow(NodeRow.FormatOf080) && snapshot.Members.Skip(1).Any()
            ? [new JobStep("leaders", RunRoundAsync, why => ColocationLog.RoundFailed(logger, why))]
            : [];

    private async Task RunRoundAsync(CancellationToken stopping)
    {
        var reports = await AskAllAsync(stopping);
        var elapsed = time.GetElapsedTime(0);
        if (elapsed - _lastRound > LongestGap)
        {
            _load = new();
            _ends = new();
        }

        _lastRound = elapsed;
        var snapshot = catalog.Current!;
        _load.Add(reports);
        _ends.Observe(snapshot, _load, elapsed);
        var now = agreedNow();
        var change = _ends.FindChange(snapshot, now)
            ?? new GroupFormation(snapshot, _load, nodes.Health, now).FindChange();
        if (change is not null && await catalog.TryWriteAsync(snapshot, [change.ToRow(snapshot)], stopping))
            Report(change);
    }

    private async Task<Dictionary<string, CommitLoad>> AskAllAsync(CancellationToken stopping)
    {
        var answers = await Task.WhenAll(
            nodes.Health.Up.Where(node => !nodes.Health[node].IsSilent).Select(node => AskAsync(node, stopping))
        );
        return answers
            .Where(answer => answer.Load is not null)
            .ToDictionary(answer => answer.Node, answer => answer.Load!, StringComparer.Ordinal);
    }

    private async Task<(string Node, CommitLoad? Load)> AskAsync(string node, CancellationToken stopping) =>
        (node, await nodes.GetCommitLoadAsync(node).OrDefaultAsync(ColocationRules.Round, time, stopping));

    private void Report(GroupChange change)
    {
        if (change.Cause == GroupCause.Forgotten)
            return;
        var cause = change.Cause.ToString().ToLowerInvariant();
        Changes.Add(1, new KeyValuePair<string, object?>("cause", cause));
        if (change is { Cause: GroupCause.Formed, New: { } formed })
        {
            ColocationLog.Formed(logger, string.Join(", ", formed.Ranges), formed.Node);
            return;
        }

        var staying = change.New is { EndedAt: null } rest ? rest.Ranges : [];
        ColocationLog.Left(logger, string.Join(", ", change.Old[0].Ranges.Except(staying)), change.Old[0].Node, cause);
    }
}

/// <summary>Log messages of the balancer about leaders: event ids 2310–2319.</summary>
internal static partial class ColocationLog
{
    [LoggerMessage(2310, LogLevel.Information, "ranges {Ranges} commit together, so node {Node} leads them")]
    public static partial void Formed(ILogger logger, string ranges, string node);

    [LoggerMessage(2311, LogLevel.Information, "ranges {Ranges} leave their group on node {Node} (cause: {Cause})")]
    public static partial void Left(ILogger logger, string ranges, string node, string cause);

    [LoggerMessage(2312, LogLevel.Information, "the groups of leaders stay as they are for now: {Reason}")]
    public static partial void RoundFailed(ILogger logger, string reason);
}
