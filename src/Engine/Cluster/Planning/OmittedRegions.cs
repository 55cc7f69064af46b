using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;

namespace GrainDb.Engine.Planning;

/// <summary>
/// New regions replace the old ones as a whole. A request that only adds a reader would thus drop every rule, and move
/// their keys out of their regions. So it is refused if it says nothing of a setting that the keyspace has.
/// </summary>
/// <remarks>
/// It is not merged, because programs for 0.7.0 drop a rule by leaving it out. A merge would keep data where such a
/// program believes it gone.
/// </remarks>
internal static class OmittedRegions
{
    /// <exception cref="GrainDbException">The change would drop what it does not name.</exception>
    public static void RequireNoneDropped(KeyspaceDescriptor existing, KeyspacePatch patch)
    {
        if (existing.Regions is not { } before || patch.Regions is not { } after)
            return;
        foreach (var (prefix, member) in patch.OmittedRegions)
        {
            var old = RegionRules.AllRules(before).FirstOrDefault(rule => rule.Prefix == prefix);
            if (old is null)
                continue;

            // A reader in the new home is not dropped, because it becomes a voter.
            var home = RegionRules.AllRules(after).First(rule => rule.Prefix == prefix).Home;
            var (lost, removal) = member switch
            {
                RegionMember.Rules => (
                    before.Rules.Select(rule => $"the rule {rule.Prefix}={rule.Home}"),
                    "\"rules\":[]"
                ),
                RegionMember.Readers => (
                    old.Readers.Where(reader => reader != home).Select(reader => $"the read replica in {reader}"),
                    "\"readers\":[]"
                ),
                _ => (old.Survive == Survival.Region ? ["the voters in three regions"] : [], "\"survive\":\"node\""),
            };
            if (lost.FirstOrDefault() is { } first)
                throw new GrainDbException(
                    Failure.NotApplied(
                        ErrorCode.InvalidRequest,
                        $"{(prefix.Length == 0 ? "regions" : $"the rule for '{prefix}'")} has no "
                            + $"{member.ToString().ToLowerInvariant()}, "
                            + $"so keyspace '{existing.Name}' would lose {first}. "
                            + $"Repeat what shall stay, or give {removal}"
                    )
                );
        }
    }
}
