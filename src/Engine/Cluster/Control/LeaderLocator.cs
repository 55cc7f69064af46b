using GrainDb.Interfaces.Ranges;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Control;

/// <summary>
/// Decides which node a request asks, if this node's replica names no leader: the one that the last search found, or
/// else the first of the range's order. If that node refuses or is silent, a search reads the nodes' reports, and asks
/// one node after the other to campaign. A wrong answer costs one attempt. Times count from the start of the node. Not
/// thread-safe.
/// </summary>
internal sealed class LeaderLocator(string self, RecentReports reports, ControlOptions options)
{
    private readonly Dictionary<RangeId, (string Node, TimeSpan At)> _found = [];
    private readonly Dictionary<RangeId, Search> _searches = [];

    /// <summary>The node to ask; null if the request should wait for a search.</summary>
    public string? Guess(RangeDescriptor range, LeaderHint hint, HealthView health, TimeSpan now)
    {
        if (_searches.ContainsKey(range.Id))
            return null;
        var node =
            hint.Leader is { } silent && health[silent].IsUp
                ? FoundSince(range.Id, now - hint.LeaseOverFor)
                : (FoundSince(range.Id, TimeSpan.MinValue) is { } found && health[found].IsUp ? found : null)
                    ?? health.FirstToLead(range.Candidates);
        return node is not null && health[node].Liveness == Liveness.Answering ? node : null;
    }

    /// <summary>The leader that a search has found since then; otherwise null.</summary>
    public string? FoundSince(RangeId range, TimeSpan since) =>
        _found.TryGetValue(range, out var found) && found.At >= since ? found.Node : null;

    /// <summary>Begins a search, or keeps the one that runs alive.</summary>
    public void Need(RangeDescriptor range, LeaderNeed need, TimeSpan now)
    {
        var hasEnded = need.Refusing == FoundSince(range.Id, TimeSpan.MinValue) && _found.Remove(range.Id);
        if (!_searches.TryGetValue(range.Id, out var search))
            _searches[range.Id] = search = new Search(need.Reason, now) { Range = range };
        (search.Range, search.NeededAt, search.Silent) = (range, now, need.Silent ?? search.Silent);
        search.MayBeHandedOver |= hasEnded;
        search.HasRequest |= need.Reason == ElectionReason.Request;
    }

    /// <summary>The next step of a search that runs.</summary>
    public LocatorEffect Step(RangeId range, bool leadsHere, LeaderHint hint, HealthView health, TimeSpan now)
    {
        var search = _searches[range];
        var (reported, isElecting) = ReadReports(search, health, now);

        var followed = hint.Serving is { } serving && serving != self && health[serving].IsUp ? serving : null;
        var leader = leadsHere ? self : search.Winner ?? (search.HasRequest ? followed : null) ?? reported;
        if (leader is not null || now - search.NeededAt > options.SearchTime)
        {
            Forget(range);
            if (leader is not null)
                _found[range] = (leader, now);
            return new LocatorEffect.End(leader);
        }

        // The replica may not have heard yet that its leader has ended. A request finds that out, and a demand asks.
        if (followed is not null && search.Asked is null)
            return Ask(search, followed, now);
        search.AsksAll |=
            search.LostAt is not null
            || now - search.Since > options.ColdCampaignStagger
            || !search.Range.Nodes.Any(node => health[node].IsUp);
        return FindNext(search, isElecting, hint, health, now);
    }

    private static LocatorEffect.AskToCampaign Ask(Search search, string node, TimeSpan now)
    {
        (search.Asked, search.AskedAt[node], search.LostAt) = (node, now, null);
        return new(node, search.Reason);
    }

    private LocatorEffect FindNext(Search search, bool isElecting, LeaderHint hint, HealthView health, TimeSpan now)
    {
        // Most searches are for an idle range. Its first node wins at once, and that costs no reports.
        var (age, silent) = (now - search.Since, search.Silent ?? hint.Leader);
        var pause = age < options.EagerSearchTime ? options.SearchPause : options.ActionPause;
        var candidate = NextCandidate(search, silent, health);
        var expectsLeader =
            search.MayBeHandedOver
            || (silent is not null && health[silent].IsUp)
            || search.Range.Nodes.Any(node => health[node].IsSuspected);
        var hasReturned =
            candidate == self ? now < options.StartTime : candidate is not null && health[candidate].IsSettling;
        var readsFirst = search.Asked is null && (expectsLeader || hasReturned);
        if (
            (readsFirst || search.LostAt is not null || age >= options.SearchPause)
            && NodesOf(search, health).FirstOrDefault(node => reports.TryRequest(node, pause, now)) is { } asked
        )
            return new LocatorEffect.RequestReport(asked);

        var awaitsReports =
            readsFirst
            && age < options.ReportWait
            && NodesOf(search, health).Any(node => reports.Find(node, search.Since) is null);
        var awaitsTransferee =
            hint.Transferee is { } next && health[next].IsUp && hint.LeaseOverFor < options.TransferGrace;
        if (
            candidate is null
            || isElecting
            || awaitsReports
            || awaitsTransferee
            || !IsAttemptOver(search, candidate, pause, health, now)
        )
            return new LocatorEffect.Wait(pause / (age < options.LeaderWait ? 10 : 4));
        return Ask(search, candidate, now);
    }

    /// <summary>Answers <see cref="LocatorEffect.AskToCampaign"/>, while its search runs.</summary>
    public void EndCampaign(RangeId range, string node, bool hasWon, TimeSpan now)
    {
        var search = _searches[range];
        if (hasWon)
            search.Winner = node;
        else if (search.Asked == node)
            search.LostAt = now;
    }

    /// <summary>Forgets a range's search and its result.</summary>
    public void Forget(RangeId range)
    {
        _searches.Remove(range);
        _found.Remove(range);
    }

    /// <summary>Forgets the leaders of ranges that are gone.</summary>
    public void ForgetAll(Func<RangeId, bool> isGone)
    {
        foreach (var range in _found.Keys.Where(isGone))
            _found.Remove(range);
    }

    /// <summary>
    /// Only the catalog's leader could tell that the catalog has moved, so any node may be that leader.
    /// </summary>
    private static IEnumerable<string> NodesOf(Search search, HealthView health) =>
        search.Range.Id == RangeId.Meta && search.AsksAll ? health.Up : health.Rank(search.Range.Candidates);

    /// <summary>The leader with the newest epoch, and whether a node campaigns. A candidate has no epoch yet.</summary>
    private (string? Leader, bool IsElecting) ReadReports(Search search, HealthView health, TimeSpan now)
    {
        var since = now - search.Since < options.ReportLifetime ? search.Since : now - options.ReportLifetime;
        var (node, newest) = NodesOf(search, health)
            .Select(name => (Node: name, Replica: reports.Find(name, since)?.GetValueOrDefault(search.Range.Id)))
            .Where(found => found.Replica is { Role: ReplicaRole.Leader })
            .OrderByDescending(found => found.Replica!.Epoch)
            .FirstOrDefault();
        var hasLost = node == search.Asked && search.LostAt is not null;
        return newest?.Epoch > Epoch.Zero ? (node, false) : (null, newest is not null && !hasLost);
    }

    /// <summary>
    /// Asks one node after the other. The last known leader comes first, because asking it starts no election.
    /// </summary>
    private string? NextCandidate(Search search, string? silent, HealthView health) =>
        health
            .Rank(search.Range.Candidates)
            .OrderBy(node => health[node].IsSuspected || (node == silent && reports.Find(node, search.Since) is null))
            .ThenBy(node => search.AskedAt.GetValueOrDefault(node, TimeSpan.MinValue))
            .ThenBy(node => node != FoundSince(search.Range.Id, search.Since - options.SearchTime))
            .FirstOrDefault();

    /// <summary>A node whose replica does not open neither wins nor loses, so its attempt ends by time.</summary>
    private bool IsAttemptOver(Search search, string next, TimeSpan pause, HealthView health, TimeSpan now)
    {
        if (search.Asked is not { } asked)
            return true;
        if (search.LostAt is { } lost)
            return now - lost >= (next == asked ? options.ActionPause : pause);
        var limit = health[asked].Liveness == Liveness.Answering ? options.ColdCampaignStagger : pause;
        return next != asked && now - search.AskedAt[asked] > limit;
    }

    private sealed class Search(ElectionReason reason, TimeSpan since)
    {
        public ElectionReason Reason => reason;

        public TimeSpan Since => since;

        /// <summary>As its last caller knew it.</summary>
        public required RangeDescriptor Range { get; set; }

        public TimeSpan NeededAt { get; set; }

        public bool HasRequest { get; set; }

        /// <summary>
        /// The last known leader has refused. It may have handed the range over.
        /// </summary>
        public bool MayBeHandedOver { get; set; }

        /// <summary>The range's own nodes have not helped.</summary>
        public bool AsksAll { get; set; }

        public string? Silent { get; set; }

        /// <summary>When each node was last asked to campaign.</summary>
        public Dictionary<string, TimeSpan> AskedAt { get; } = new(StringComparer.Ordinal);

        /// <summary>The last of them.</summary>
        public string? Asked { get; set; }

        /// <summary>When that node lost; null while it campaigns.</summary>
        public TimeSpan? LostAt { get; set; }

        public string? Winner { get; set; }
    }
}
