using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Engine.Transactions;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Interfaces.Nodes;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Jobs.Colocation;

/// <summary>
/// Decides which ranges form a group, and which node leads them. Steady pairs connect ranges, and so do the groups that
/// exist. All connected ranges get one node, or nothing changes. A group keeps its node for ten minutes after it has
/// last grown, so a load that changes its pairs moves each leader at most once in that time. Pure.
/// </summary>
/// <remarks>
/// Of several nodes, the one that coordinates the group's commits comes before the least loaded one. A caller over
/// plain HTTP, or a grain in a silo, does not follow leaders, so its transactions would otherwise cross the network
/// more often than before.
/// </remarks>
internal sealed class GroupFormation(CatalogSnapshot snapshot, RecentLoad load, HealthView health, DateTimeOffset now)
{
    private readonly ILookup<RangeId, LeaderGroup> _groupOf = snapshot
        .LeaderGroups.SelectMany(group => group.Ranges, (group, range) => (Group: group, Range: range))
        .ToLookup(each => each.Range, each => each.Group);

    /// <summary>The busiest group that can be formed; null for none.</summary>
    public GroupChange? FindChange() => FindConnected().Select(TryForm).FirstOrDefault(change => change is not null);

    private IEnumerable<HashSet<RangeId>> FindConnected()
    {
        var pairs = (ControlFaults.ColocateAtOnce ? load.Pairs : load.SteadyPairs)
            .Where(HaveOneHome)
            .OrderByDescending(pair => pair.PerSecond)
            .ToList();
        var partners = pairs
            .SelectMany(pair => new[] { (From: pair.Low, To: pair.High), (From: pair.High, To: pair.Low) })
            .ToLookup(edge => edge.From, edge => edge.To);
        var seen = new HashSet<RangeId>();
        foreach (var first in pairs.Select(pair => pair.Low).Where(seen.Add))
        {
            List<RangeId> found = [first];
            for (var next = 0; next < found.Count; next++)
            {
                var members = _groupOf[found[next]].Where(IsLasting).SelectMany(group => group.Ranges);
                found.AddRange(partners[found[next]].Concat(members).Where(seen.Add));
            }

            yield return [.. found];
        }
    }

    private bool HaveOneHome(PairRate pair) =>
        snapshot.FindRange(pair.Low) is { } low
        && snapshot.FindRange(pair.High) is { } high
        && snapshot.RuleOf(low)?.Home == snapshot.RuleOf(high)?.Home;

    private GroupChange? TryForm(HashSet<RangeId> ids)
    {
        if (ids.Count > JointCommits.MaxRanges)
            return null;
        var ranges = ids.OrderBy(id => id.Value).Select(snapshot.FindRange).OfType<RangeDescriptor>().ToList();
        var old = ids.SelectMany(id => _groupOf[id]).Distinct().ToList();
        var areTogether = ranges.TrueForAll(range => range.Candidates.First() == ranges[0].Candidates.First());
        if (areTogether || old.Exists(IsPausing) || GathersHashedKeyspace(ranges) || CommitsMostlyOutside(ids))
            return null;
        if (snapshot.LeaderGroups.Count - old.Count >= ColocationRules.MaxGroups)
            return null;
        if (ChooseNode(ranges, ids, old.FindAll(IsLasting)) is not { } node || HasJustGrown(node))
            return null;
        var formed = new LeaderGroup(
            node,
            [.. ranges.Select(range => new ColocatedRange(range.Id, range.Generation))],
            now
        )
        {
            Ends = old.Select(group => group.Ends).DefaultIfEmpty().Max(),
        };
        return new(GroupCause.Formed, old, formed);
    }

    private static bool IsLasting(LeaderGroup group) => group.EndedAt is null;

    private bool IsPausing(LeaderGroup group) =>
        group.EndedAt is { } ended && ColocationRules.Age(ended, now) < ColocationRules.Pauses.After(group.Ends);

    /// <summary>Partitions that each commit with the same other range would all follow that range.</summary>
    private bool GathersHashedKeyspace(List<RangeDescriptor> ranges) =>
        ranges
            .CountBy(range => range.Keyspace, StringComparer.Ordinal)
            .Any(keyspace =>
                keyspace.Value > 1
                && snapshot.FindKeyspace(keyspace.Key)?.Keyspace.Partitioning == KeyspacePartitioning.Hash
            );

    /// <summary>In a load that is spread evenly over many ranges, some pairs are busy by chance.</summary>
    private bool CommitsMostlyOutside(HashSet<RangeId> ids) =>
        load.Pairs.Where(pair => ids.Contains(pair.Low) != ids.Contains(pair.High) && HaveOneHome(pair))
            .Sum(pair => pair.PerSecond) > RateWithin(ids, load.Pairs);

    private static double RateWithin(HashSet<RangeId> ids, IEnumerable<PairRate> pairs) =>
        pairs.Where(pair => ids.Contains(pair.Low) && ids.Contains(pair.High)).Sum(pair => pair.PerSecond);

    /// <summary>The reports of a node do not show yet what its last group costs.</summary>
    private bool HasJustGrown(string node) =>
        snapshot.LeaderGroups.Any(group =>
            group.Node == node
            && ColocationRules.Age(group.Since, now) < ColocationRules.SteadyRounds * ColocationRules.Round
        );

    private string? ChooseNode(List<RangeDescriptor> ranges, HashSet<RangeId> ids, List<LeaderGroup> lasting)
    {
        var young = lasting.FindAll(group => ColocationRules.Age(group.Since, now) < ColocationRules.QuietTime);
        var callersRate = ColocationRules.CallersShare * RateWithin(ids, load.Pairs);
        return lasting
            .Select(group => group.Node)
            .Union(ranges.Select(range => range.Replicas[0].Node), StringComparer.Ordinal)
            .Where(node =>
                (young.TrueForAll(group => group.Node == node) || ControlFaults.MoveYoungGroups)
                && ranges.TrueForAll(range => ColocationRow.MayLead(snapshot, range, node))
                && health.CanLead(node)
                && HasRoom(node, ranges, ids)
            )
            .OrderByDescending(node => RateWithin(ids, load.Of(node)!.Pairs) > callersRate)
            .ThenByDescending(node => lasting.Exists(group => group.Node == node))
            .ThenBy(node => load.CoresOf(node) / snapshot.FindNode(node)!.Weight)
            .FirstOrDefault();
    }

    /// <summary>Work that comes from a node on the same machine takes no more processors than it did there.</summary>
    private bool HasRoom(string node, List<RangeDescriptor> ranges, HashSet<RangeId> ids)
    {
        if (load.Of(node) is not { } own)
            return false;
        var givers = ranges
            .Select(range => range.Candidates.First())
            .Distinct(StringComparer.Ordinal)
            .Where(giver => load.Of(giver)?.Machine != own.Machine)
            .ToList();
        var added = ColocationRules.MovedShare * givers.Sum(giver => load.CoresFor(giver, ids));
        return givers is []
            || (load.CoresOf(node) + added) / own.Processors < ColocationRules.RoomyShare
            || ControlFaults.ColocateWithoutRoom;
    }
}
