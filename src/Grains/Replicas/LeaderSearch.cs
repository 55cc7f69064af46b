using GrainDb.Grains.Placement;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Grains.Replicas;

/// <summary>
/// Finds leaders in the reports of other nodes, for ranges of which this node's replicas know nothing. Nobody waits for
/// a report: a look uses those that have arrived, and asks for new ones. One report serves all ranges, so a node that
/// hangs with many ranges causes no more calls than with one.
/// </summary>
internal sealed class LeaderSearch(LiveNodes live, HealthMonitor health, IGrainFactory grains, TimeProvider time)
{
    /// <summary>The pause between a node's report and the request for its next one.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// An older report says nothing. A caller that looks once a second still finds the report that it asked for.
    /// </summary>
    private static readonly TimeSpan Freshness = TimeSpan.FromSeconds(1.5);

    /// <summary>
    /// The same two times for reports that only explain a failure. Clients may repeat such requests for hours.
    /// </summary>
    private static readonly TimeSpan PauseForFacts = TimeSpan.FromSeconds(1),
        FreshnessOfFacts = TimeSpan.FromSeconds(15);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Report> _reports = new(StringComparer.Ordinal);

    // The nodes whose report is awaited.
    private readonly HashSet<string> _asked = new(StringComparer.Ordinal);

    /// <summary>Whether a node has answered a moment ago.</summary>
    public bool Answers(string node) => ReportOf(node) is not null;

    /// <summary>What a node has reported lately.</summary>
    public NodeFacts FactsOf(string node) =>
        live.Find(node) is null ? NodeFacts.Down : new(null, ReportOf(node, PauseForFacts, FreshnessOfFacts));

    /// <summary>Tells what the nodes of a range have reported a moment ago.</summary>
    /// <param name="range">The range.</param>
    /// <param name="except">A node whose report does not count.</param>
    /// <returns>The node that leads in the newest epoch. If none leads or campaigns: the first that could.</returns>
    public (string? Leader, string? Candidate) Look(RangeDescriptor range, string? except = null)
    {
        var replicas = range
            .Nodes.Where(node => node != except)
            .Select(node => (Node: node, Replica: ReportOf(node)?.GetValueOrDefault(range.Id)))
            .Where(found => found.Replica is not null)
            .ToList();
        var leaders = replicas
            .Where(found => found.Replica!.Role == ReplicaRole.Leader)
            .OrderByDescending(found => found.Replica!.Epoch)
            .ToList();
        if (leaders is [var newest, ..])
            return (newest.Replica!.Epoch > Epoch.Zero ? newest.Node : null, null); // a candidate has no epoch yet
        return (
            null,
            health.View.FirstToLead(
                replicas
                    .Where(found => found.Replica!.State is not (ReplicaState.Broken or ReplicaState.Recovering))
                    .Select(found => found.Node)
            )
        );
    }

    private Dictionary<RangeId, ReplicaReport>? ReportOf(string node) => ReportOf(node, Pause, Freshness);

    private Dictionary<RangeId, ReplicaReport>? ReportOf(string node, TimeSpan pause, TimeSpan freshness)
    {
        if (live.Find(node) is null)
            return null;
        Report? report;
        TimeSpan age;
        bool asks;
        lock (_gate)
        {
            age = _reports.TryGetValue(node, out report) ? time.GetElapsedTime(report.Arrived) : TimeSpan.MaxValue;
            asks = age >= pause && _asked.Add(node);
        }

        if (asks)
            AskAsync(node).Ignore();
        return age < freshness ? report!.Replicas : null;
    }

    private async Task AskAsync(string node)
    {
        try
        {
            // Off the caller's scheduler: the report is shared, and must not wait for one grain's turns.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            var replicas = (await grains.GetGrain<INodeGrain>(node).ReportAsync()).Replicas.ToDictionary(replica =>
                replica.Range
            );
            lock (_gate)
                _reports[node] = new(replicas, time.GetTimestamp());
        }
        catch (Exception exception) when (GrainCalls.IsCallFailure(exception))
        {
            // its last report grows old
        }
        finally
        {
            lock (_gate)
                _asked.Remove(node);
        }
    }

    private sealed record Report(Dictionary<RangeId, ReplicaReport> Replicas, long Arrived);
}
