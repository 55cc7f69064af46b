using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Keys;
using GrainDb.Interfaces.Keyspaces;
using GrainDb.Shared;

namespace GrainDb.Engine.Catalog;

/// <summary>How the registrations of unique rules change in their keyspace's row. Pure.</summary>
internal static class UniqueRows
{
    /// <summary>Every put of a keyspace is compared with all its rules.</summary>
    public const int MaxRules = 1024;

    /// <summary>Of all prefixes and suffixes of a keyspace, because they must fit into one row.</summary>
    public const int MaxBytes = 256 * 1024;

    public static UniqueRegistration? Find(KeyspaceMap map, string name) =>
        map.Keyspace.UniqueRules?.FirstOrDefault(rule => rule.Name == name);

    /// <summary>Returns the rule with which a verification begins.</summary>
    /// <exception cref="GrainDbException">The name stands for other keys, or there are too many rules.</exception>
    public static UniqueRegistration Register(CatalogSnapshot view, KeyspaceMap map, UniqueRegistration wanted)
    {
        if (Find(map, wanted.Name) is not { } present)
        {
            RequireRoom(map, wanted);
            return Unverified(view, wanted);
        }

        if (!present.Prefix.SequenceEqual(wanted.Prefix) || !present.Suffix.SequenceEqual(wanted.Suffix))
            throw Failed(
                ErrorCode.InvalidRequest,
                $"the unique rule '{wanted.Name}' is registered for other keys; give each rule of a keyspace its own "
                    + $"name, or drop the old one with: graindb unique drop {wanted.Name} -k {map.Keyspace.Name}"
            );

        // A rule that is verified stays so, or each further verification would stop the writes of new values.
        return wanted.IsEnforced && present is not { IsEnforced: true, IsSuspended: false }
            ? present with
            {
                IsEnforced = true,
                IsSuspended = false,
                ChangedAt = view.Version.Next,
            }
            : present;
    }

    /// <summary>Returns the rule after the end of a verification that began in the version of the ticket.</summary>
    /// <exception cref="GrainDbException">Keys may have been written without the rule since, or lost.</exception>
    public static UniqueRegistration Complete(KeyspaceMap map, string name, Timestamp ticket, Timestamp now)
    {
        if (Find(map, name) is not { IsSuspended: false } rule || ticket < rule.ChangedAt)
            throw Failed(
                ErrorCode.UniqueRuleUnverified,
                $"the unique rule '{name}' was suspended or changed during its verification; verify it again"
            );
        return rule.IsVerified ? rule : rule with { VerifiedAt = now };
    }

    /// <exception cref="GrainDbException">There is no such rule.</exception>
    public static UniqueRegistration Suspend(CatalogSnapshot view, KeyspaceMap map, string name)
    {
        var rule = Find(map, name)
            ?? throw Failed(
                ErrorCode.InvalidRequest,
                $"no unique rule '{name}' is registered in keyspace '{map.Keyspace.Name}'"
            );
        return rule.IsSuspended ? rule : Unverified(view, rule) with { IsSuspended = true };
    }

    /// <summary>The row of a keyspace in which a name has another rule, or none.</summary>
    public static MetaChange With(KeyspaceMap map, string name, UniqueRegistration? rule)
    {
        var rules = (map.Keyspace.UniqueRules ?? [])
            .Where(each => each.Name != name)
            .Concat(rule is null ? [] : [rule])
            .OrderBy(each => each.Name, StringComparer.Ordinal)
            .ToList();
        return MetaChange.Put(map.Keyspace with { UniqueRules = rules is [] ? null : rules }, map.State);
    }

    /// <summary>The rules of a keyspace that loses keys. An owner may survive without its reservation.</summary>
    public static IReadOnlyList<UniqueRegistration>? AfterLoss(CatalogSnapshot view, KeyspaceDescriptor keyspace) =>
        keyspace.UniqueRules?.Select(rule => Unverified(view, rule)).ToList();

    /// <summary>
    /// The rules of a keyspace that is restored to a moment. One that was verified later lacks reservations then.
    /// Beside a node of 0.7.0 nothing is registered, and the rules are inherited from their reservations later.
    /// </summary>
    public static IReadOnlyList<UniqueRegistration>? Restored(
        CatalogSnapshot view,
        KeyspaceDescriptor saved,
        Timestamp at
    )
    {
        if (!view.AllNodesKnow(NodeRow.FormatOf080))
            return null;
        return saved
            .UniqueRules?.Select(rule =>
                rule with
                {
                    VerifiedAt = rule.VerifiedAt <= at ? rule.VerifiedAt : Timestamp.Zero,
                }
            )
            .ToList();
    }

    private static UniqueRegistration Unverified(CatalogSnapshot view, UniqueRegistration rule) =>
        rule with
        {
            ChangedAt = view.Version.Next,
            VerifiedAt = Timestamp.Zero,
        };

    private static void RequireRoom(KeyspaceMap map, UniqueRegistration added)
    {
        if (map.Keyspace.IsSystem)
            throw Failed(ErrorCode.Forbidden, $"keyspace '{map.Keyspace.Name}' belongs to the system");
        UniqueRegistration[] rules = [.. map.Keyspace.UniqueRules ?? [], added];
        if (rules.Length > MaxRules || rules.Sum(rule => rule.Prefix.Length + rule.Suffix.Length) > MaxBytes)
            throw Failed(
                ErrorCode.InvalidRequest,
                $"keyspace '{map.Keyspace.Name}' has no space for the unique rule '{added.Name}' of "
                    + $"{ErrorText.Quote(added.Prefix)}; the limit is {MaxRules} rules with {MaxBytes} bytes of "
                    + "prefixes. Let one rule bind a shorter prefix, with the tenant as a further field"
            );
    }

    private static GrainDbException Failed(ErrorCode code, string detail) => new(Failure.NotApplied(code, detail));
}
