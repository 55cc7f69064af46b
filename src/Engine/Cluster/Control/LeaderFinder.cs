using GrainDb.Engine.Catalog;
using GrainDb.Engine.Time;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Control;

/// <summary>
/// Drives a node's <see cref="LeaderLocator"/>, for any thread. All callers of a range share one search.
/// </summary>
internal sealed class LeaderFinder
{
    /// <summary>
    /// Reports that only explain a failure may be so old. Clients can repeat such requests for hours.
    /// </summary>
    private static readonly TimeSpan LifetimeOfFacts = TimeSpan.FromSeconds(15);

    private readonly Lock _gate = new();
    private readonly RecentReports _reports = new();
    private readonly Dictionary<RangeId, Running> _searches = [];

    // When this node first asked about each range as it is now. An earlier report may be from before its replicas were
    // created.
    private readonly Dictionary<RangeId, (ReplicaDescriptor[] Voters, TimeSpan At)> _asked = [];
    private readonly LeaderLocator _locator;
    private readonly INodes _nodes;
    private readonly ILeaderHost _host;
    private readonly ControlOptions _options;
    private readonly TimeProvider _time;
    private readonly long _started;

    public LeaderFinder(INodes nodes, ILeaderHost host, ControlOptions options, TimeProvider time)
    {
        (_nodes, _host, _options, _time) = (nodes, host, options, time);
        _started = time.GetTimestamp();
        _locator = new LeaderLocator(nodes.Self, _reports, options);
    }

    private TimeSpan Now => _time.GetElapsedTime(_started);

    /// <summary>
    /// The node to ask first; null if only a search can tell. Takes no lock if the own replica knows.
    /// </summary>
    /// <exception cref="GrainDbException">The leader is silent, and the voters are about to elect another.</exception>
    public string? Guess(RangeId range, RangeDescriptor? descriptor)
    {
        var hint = LeaderHint.Of(_host.FindOpen(range));
        if ((hint.Serving ?? hint.Transferee) is { } named && named != _nodes.Self && _nodes.IsUp(named))
            return named;
        if (hint.IsTrusted && _nodes.IsUp(hint.Leader!))
            throw new GrainDbException(
                Failure.NotApplied(
                    ErrorCode.Unavailable,
                    $"the leader of range {range} on node {hint.Leader} does not respond yet"
                )
            );
        var health = _nodes.Health;
        lock (_gate)
            return descriptor is null ? null : _locator.Guess(descriptor, hint, health, Now);
    }

    /// <summary>Searches, and waits a moment for the result. The search goes on after that.</summary>
    /// <returns>The leader; or a node that has lost its campaign, and can tell why; or null.</returns>
    public async Task<string?> SearchAsync(RangeDescriptor range, LeaderNeed need)
    {
        var node = await Search(range, need).OrDefaultAsync(_options.LeaderWait, _time, CancellationToken.None);
        await Task.Yield(); // the search must not wait for its callers
        return node;
    }

    /// <summary>Whether calls that a node has not answered for a time should end, because another node leads.</summary>
    public bool IsReplaced(RangeId range, RangeDescriptor? descriptor, string node, TimeSpan silentFor)
    {
        if (_host.FindLeader(range) is not null)
            return node != _nodes.Self;
        if (LeaderHint.Of(_host.FindOpen(range)) is { IsTrusted: true } hint)
            return hint.Serving is { } serving && serving != node;
        lock (_gate)
        {
            if (_locator.FoundSince(range, Now - silentFor) is { } found && found != node)
                return true;
        }

        NoteSilence(descriptor, node);
        return false;
    }

    /// <summary>A call has ended without an answer. A search begins, unless the own replica will tell.</summary>
    public void NoteSilence(RangeDescriptor? range, string node)
    {
        if (range is not null && !LeaderHint.Of(_host.FindOpen(range.Id)).IsTrusted)
            _ = Search(range, LeaderNeed.OfRequest with { Silent = node });
    }

    /// <summary>
    /// The refusal for a range that has no majority in the regions which this node reaches; otherwise null.
    /// </summary>
    public Failure? CheckReachable(RangeDescriptor range) =>
        _nodes.FindCutOff(range) is { } region
            ? Failure.NotApplied(
                ErrorCode.RegionUnreachable,
                $"range {range.Id} of keyspace '{range.Keyspace}' needs region {region}, of which no node responds"
            ) with
            {
                RetryAfter = _options.ActionPause,
            }
            : null;

    /// <summary>
    /// Which voters a range lacks for a majority; null if none is known to. It waits for no report, but asks for new
    /// ones. So the first call for a range can name only nodes that are down or silent, and a later one may know more.
    /// </summary>
    public string? FindMissingVoters(RangeDescriptor range, CatalogSnapshot? snapshot)
    {
        var since = Now - LifetimeOfFacts;
        lock (_gate)
        {
            var first = _asked.GetValueOrDefault(range.Id);
            if (first.Voters?.SequenceEqual(range.Replicas) != true)
                first = _asked[range.Id] = (range.Replicas, Now);
            if (first.At > since)
                since = first.At;
        }

        return LostMajority.Explain(range, snapshot, node => FactsOf(node, since));
    }

    /// <inheritdoc cref="LeaderLocator.ForgetAll"/>
    public void ForgetAll(Func<RangeId, bool> isGone)
    {
        lock (_gate)
        {
            _locator.ForgetAll(isGone);
            foreach (var range in _asked.Keys.Where(isGone))
                _asked.Remove(range);
        }
    }

    private NodeFacts FactsOf(string node, TimeSpan since)
    {
        if (!_nodes.IsUp(node))
            return NodeFacts.Down;
        if (_nodes.Health[node].IsSilent)
            return NodeFacts.Silent;
        lock (_gate)
        {
            if (_reports.TryRequest(node, _options.ActionPause, Now))
                Start(() => RequestReportAsync(node));
            return new(null, _reports.Find(node, since));
        }
    }

    private Task<string?> Search(RangeDescriptor range, LeaderNeed need)
    {
        // A node that does not know where the catalog is would wake it where it may not be able to lead.
        if (!CatalogRange.IsFormed(range) || _nodes.FindCutOff(range) is not null)
            return Task.FromResult<string?>(null);
        lock (_gate)
        {
            if (!_searches.TryGetValue(range.Id, out var search))
            {
                search = new Running();
                Start(() => RunAsync(range.Id, search));
                _searches[range.Id] = search;
            }

            _locator.Need(range, need, Now);
            return search.Loser is { } loser ? Task.FromResult<string?>(loser) : search.Answer.Task;
        }
    }

    private void Start(Func<Task> work) => _ = _nodes.Scheduler.RunAsync(work);

    private async Task RunAsync(RangeId range, Running search)
    {
        var campaign = Task.CompletedTask;
        try
        {
            while (true)
            {
                switch (Step(range))
                {
                    case LocatorEffect.End end:
                        search.Answer.TrySetResult(end.Leader);
                        return;
                    case LocatorEffect.RequestReport report:
                        RequestReportAsync(report.Node).Abandon();
                        break;
                    case LocatorEffect.AskToCampaign ask:
                        campaign = CampaignAsync(range, search, ask);
                        break;
                    case LocatorEffect.Wait wait:
                        var pause = Task.Delay(wait.Time, _time);
                        await (campaign.IsCompleted ? pause : Task.WhenAny(pause, campaign));
                        break;
                }
            }
        }
        finally
        {
            // After a failure the next caller must begin a new search.
            lock (_gate)
            {
                if (_searches.GetValueOrDefault(range) == search && _searches.Remove(range))
                    _locator.Forget(range);
            }

            search.Answer.TrySetResult(null);
        }
    }

    private LocatorEffect Step(RangeId range)
    {
        var (hint, health) = (LeaderHint.Of(_host.FindOpen(range)), _nodes.Health);
        lock (_gate)
        {
            var effect = _locator.Step(range, _host.FindLeader(range) is not null, hint, health, Now);
            if (effect is LocatorEffect.End)
                _searches.Remove(range);
            return effect;
        }
    }

    private async Task CampaignAsync(RangeId range, Running search, LocatorEffect.AskToCampaign ask)
    {
        var asking = _nodes.AskToCampaignAsync(ask.Node, range, ask.Reason);
        await asking.Quietly();
        var hasWon = asking.IsCompletedSuccessfully && await asking;
        lock (_gate)
        {
            if (_searches.GetValueOrDefault(range) != search)
                return;
            _locator.EndCampaign(range, ask.Node, hasWon, Now);
        }

        if (hasWon)
            return;

        // It may have lost to a leader that the reports are about to name.
        await Task.Delay(_options.ReportWait, _time);
        lock (_gate)
            search.Loser = asking.IsCompletedSuccessfully ? ask.Node : null;
        search.Answer.TrySetResult(search.Loser);
    }

    private async Task RequestReportAsync(string node)
    {
        NodeReport? report = null;
        try
        {
            report = await _nodes
                .ReportAsync(node)
                .OrDefaultAsync(_options.ReportTimeout, _time, CancellationToken.None);
        }
        finally
        {
            lock (_gate)
                _reports.Add(node, report, Now);
        }
    }

    private sealed class Running
    {
        /// <summary>
        /// Ends with the search or soon after a lost campaign. Waiting longer could cost a write its outcome.
        /// </summary>
        public TaskCompletionSource<string?> Answer { get; } = new();

        /// <summary>The node that has lost the last campaign.</summary>
        public string? Loser { get; set; }
    }
}
