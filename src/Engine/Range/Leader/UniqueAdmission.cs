using GrainDb.Engine.Records;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Shared;

namespace GrainDb.Engine.Ranges;

/// <summary>
/// Decides which puts a keyspace's unique rules admit. A node cannot compute a rule's fields, so it takes the word of a
/// put that names the rule. Deletions need no name, because they only free values.
/// <list type="bullet">
/// <item>A put of a key that an enforced rule binds must name that rule.</item>
/// <item>A put of any other key that names a rule is the reservation of a new value. The rule must be verified.</item>
/// </list>
/// <para>
/// The leader asks after it has drawn the write's timestamp. So what it has admitted before its node knew of a rule
/// lies below that node's clock, and <c>UniqueBarrier</c> can wait for it. The lookup of the idempotency key and of the
/// write's id must come first: a write that has taken effect gets its stored result.
/// </para>
/// </summary>
internal static class UniqueAdmission
{
    /// <summary>Returns the refusal of the first write that is not admitted; null if all are.</summary>
    public static Failure? Check(RangeLeaderOptions leader, CommitWrites writes)
    {
        var rules = leader.UniqueRules() ?? [];
        for (var i = 0; i < writes.Count; i++)
        {
            // Packed writes name no rule.
            var named = writes.Packed is null ? writes.Ordinary[i].UniqueRules : null;
            if ((rules.Count == 0 && named is null) || writes.IsDeletionAt(i))
                continue;
            var key = RoutingKey.ToUserKey(leader.Partitioning, writes.KeyAt(i));
            if (Check(leader.Descriptor.Keyspace, rules, key, named ?? []) is { } refusal)
                return refusal;
        }

        return null;
    }

    private static Failure? Check(
        string keyspace,
        IReadOnlyList<UniqueRegistration> rules,
        ReadOnlySpan<byte> key,
        string[] named
    )
    {
        foreach (var rule in rules)
        {
            if (rule is { IsEnforced: true, IsSuspended: false } && rule.Covers(key) && !named.Contains(rule.Name))
                return Failure.NotApplied(
                    ErrorCode.UniqueRuleRequired,
                    $"the unique rule '{rule.Name}' binds {ErrorText.Name(keyspace, key)}, and this write does not "
                        + "obey it. Write through a program that declares the rule, or have an operator suspend it "
                        + $"with: graindb unique suspend {rule.Name} -k {keyspace}"
                );
        }

        foreach (var name in named)
        {
            var rule = rules.FirstOrDefault(each => each.Name == name);
            if (rule is null || (!rule.IsVerified && !rule.Covers(key)))
                return Failure.NotApplied(
                    ErrorCode.UniqueRuleUnverified,
                    $"the unique rule '{name}' of keyspace '{keyspace}' is not verified, so it takes no new values"
                );
        }

        return null;
    }
}
