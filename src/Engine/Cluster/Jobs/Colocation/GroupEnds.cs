using GrainDb.Engine.Catalog;
using GrainDb.Engine.Control;
using GrainDb.Interfaces.Ranges;

namespace GrainDb.Engine.Jobs.Colocation;

/// <summary>
/// Decides which ranges leave their groups, and which groups end. It keeps only since when a range is quiet or a node
/// is overloaded, so a new balancer waits a little longer and loses nothing. Not thread-safe.
/// </summary>
internal sealed class GroupEnds
{
    private Dictionary<RangeId, TimeSpan> _quietSince = [];
    private Dictionary<RangeId, TimeSpan> _overloadedSince = [];
    private TimeSpan _observedAt;

    /// <summary>Call it once in each round.</summary>
    /// <param name="snapshot">The catalog.</param>
    /// <param name="load">Has this round's reports.</param>
    /// <param name="now">A monotonic time.</param>
    public void Observe(CatalogSnapshot snapshot, RecentLoad load, TimeSpan now)
    {
        var lasting = snapshot.LeaderGroups.Where(group => group.EndedAt is null).ToList();
        var local = load
            .Pairs.Where(pair => PreferredFor(pair.Low) == PreferredFor(pair.High))
            .SelectMany(pair => new[] { (Range: pair.Low, pair.PerSecond), (Range: pair.High, pair.PerSecond) })
            .ToLookup(each => each.Range, each => each.PerSecond);
        _quietSince = lasting
            .SelectMany(group => group.Ranges)
            .Where(range => local[range].Sum() < ColocationRules.QuietRate)
            .ToDictionary(range => range, range => _quietSince.GetValueOrDefault(range, now));
        _overloadedSince = lasting
            .Where(group => WouldRelieve(snapshot, load, group))
            .SelectMany(group => group.Ranges)
            .ToDictionary(range => range, range => _overloadedSince.GetValueOrDefault(range, now));
        _observedAt = now;

        string? PreferredFor(RangeId range) => snapshot.FindRange(range)?.Candidates.First();
    }

    /// <summary>The first change that is due; null for none.</summary>
    public GroupChange? FindChange(CatalogSnapshot snapshot, DateTimeOffset now) =>
        snapshot
            .LeaderGroups.Select(group => FindChange(snapshot, group, now))
            .FirstOrDefault(change => change is not null);

    private GroupChange? FindChange(CatalogSnapshot snapshot, LeaderGroup group, DateTimeOffset now)
    {
        if (group.EndedAt is { } ended)
            return ColocationRules.Age(ended, now) > ColocationRules.Pauses.After(group.Ends) + ColocationRules.Memory
                ? new(GroupCause.Forgotten, [group], New: null)
                : null;

        // A range that was split, merged, moved or pinned may join again at once, if it still commits with the others.
        var valid = Array.FindAll(group.Members, member => snapshot.FindRange(member.Range)?.ColocatedOn is not null);
        if (valid.Length < group.Members.Length)
            return new(GroupCause.Changed, [group], valid is [] ? null : group with { Members = valid });

        if (group.Ranges.All(range => HasLasted(_overloadedSince, range, ColocationRules.OverloadTime)))
            return End(GroupCause.Overloaded, group, now);
        var busy = Array.FindAll(valid, member => !HasLasted(_quietSince, member.Range, ColocationRules.QuietTime));
        if (busy is [])
            return End(GroupCause.Quiet, group, now);
        return busy.Length < valid.Length ? new(GroupCause.Quiet, [group], group with { Members = busy }) : null;
    }

    private static GroupChange End(GroupCause cause, LeaderGroup group, DateTimeOffset now)
    {
        // A group that has lasted for hours does not flap, however often its ranges have parted before.
        var earlier = ColocationRules.Age(group.Since, now) > ColocationRules.Pauses.Longest ? 0 : group.Ends;
        var ended = group with { EndedAt = now, Ends = earlier + 1 };
        return new(cause, [group], ControlFaults.RegroupAtOnce ? null : ended);
    }

    private bool HasLasted(Dictionary<RangeId, TimeSpan> since, RangeId range, TimeSpan time) =>
        since.TryGetValue(range, out var began) && _observedAt - began >= time;

    /// <summary>Whether the group's node is overloaded, while another of its primaries has room.</summary>
    private static bool WouldRelieve(CatalogSnapshot snapshot, RecentLoad load, LeaderGroup group) =>
        load.ShareOf(group.Node) >= ColocationRules.OverloadedShare
        && group.Ranges.Any(id =>
            snapshot.FindRange(id) is { } range && load.ShareOf(range.Replicas[0].Node) < ColocationRules.RoomyShare
        );
}
