using GrainDb.Cli.Running;

namespace GrainDb.Cli.Cluster;

/// <summary>
/// What the options of a verb say about a keyspace's regions. They change only what they name, because data that has
/// left its region cannot be called back.
/// </summary>
internal sealed record RegionChange(string? Home, string? Survive, string[] Readers, Placement[] Rules, string[] Copies)
{
    /// <summary>Each is a region, or <c>PREFIX=REGION</c> for the read replica of a rule.</summary>
    public string[] DroppedReaders { get; init; } = [];

    /// <summary>The prefixes of the rules that go.</summary>
    public string[] DroppedRules { get; init; } = [];

    public string[] DroppedCopies { get; init; } = [];

    public bool IsForStrong =>
        Home is not null
        || Survive is not null
        || Readers.Length + Rules.Length + DroppedReaders.Length + DroppedRules.Length > 0;

    public bool IsForEventual => Copies.Length + DroppedCopies.Length > 0;

    /// <summary>Returns the regions of an eventual keyspace after the change.</summary>
    public string[] ApplyTo(string[] present)
    {
        var kept = Drop(present, DroppedCopies, "--drop-region", region => region);
        return [.. kept.Union(Copies, StringComparer.Ordinal)];
    }

    /// <summary>Returns the regions of a strong keyspace after the change.</summary>
    public Placement ApplyTo(Placement present)
    {
        var all = Drop(present.Rules ?? [], DroppedRules, "--drop-rule", rule => rule.Prefix!)
            .Prepend(present)
            .ToList();
        var readers = all.SelectMany(each => each.Readers.Select(region => NameOfReader(each, region))).ToArray();
        var keptReaders = Drop(readers, DroppedReaders, "--drop-reader", name => name);
        all = all.ConvertAll(each =>
            each with
            {
                Readers = [.. each.Readers.Where(region => keptReaders.Contains(NameOfReader(each, region)))],
            }
        );

        var keyspace = all[0].With(Home ?? present.Home, Readers) with { Survive = Survive ?? present.Survive };
        var named = Rules.Select(rule => ApplyRule(rule, all.Find(old => old.Prefix == rule.Prefix), present)).ToList();
        var unnamed = all[1..].FindAll(old => !named.Exists(rule => rule.Prefix == old.Prefix));

        // To include the rule would copy its keys to other regions, and to leave it out would leave them unprotected.
        if (Survive is not null && unnamed.Find(rule => rule.Survive != Survive) is { } left)
            throw new VerbException(
                $"--survive {Survive} would also change the copies of the keys that begin with {left.Prefix}. "
                    + $"If you want that, repeat their rule: --rule {left.Prefix}={left.Home}"
            );
        return keyspace with { Rules = [.. unnamed.Concat(named).OrderBy(rule => PlaceOf(rule, all))] };
    }

    /// <summary>Whether the keyspace has a rule or a read replica of which the options say nothing.</summary>
    public bool LeavesUnnamed(Placement after) =>
        after.Readers.Length > Readers.Length
        || after.Rules!.Length > Rules.Length
        || after.Rules.Sum(rule => rule.Readers.Length) > Rules.Sum(rule => rule.Readers.Length)
        || (Survive is null && after.Survive != Placement.SurviveNode);

    private Placement ApplyRule(Placement rule, Placement? old, Placement keyspace)
    {
        if (old is not null)
            return old.With(rule.Home, rule.Readers) with { Survive = Survive ?? old.Survive };
        if (Survive is null && keyspace.Survive != Placement.SurviveNode)
            throw new VerbException(
                $"The keyspace has voters in three regions. Add --survive region if the keys that begin with "
                    + $"{rule.Prefix} shall have them too. Over HTTP a rule can have a survive of its own."
            );
        return rule with { Survive = Survive ?? Placement.SurviveNode };
    }

    /// <summary>Rules keep their order, and new ones come last.</summary>
    private static int PlaceOf(Placement rule, List<Placement> before) =>
        before.FindIndex(old => old.Prefix == rule.Prefix) is >= 0 and var place ? place : before.Count;

    private static string NameOfReader(Placement of, string region) =>
        of.Prefix is null ? region : $"{of.Prefix}={region}";

    /// <summary>A name that is mistyped must not leave data where the user believes it gone.</summary>
    private static T[] Drop<T>(T[] present, string[] dropped, string option, Func<T, string> nameOf)
    {
        var names = Array.ConvertAll(present, each => nameOf(each));
        if (dropped.Except(names, StringComparer.Ordinal).FirstOrDefault() is { } missing)
            throw new VerbException(
                $"{option} is '{missing}', but the keyspace has "
                    + (names.Length == 0 ? "none." : $"only {string.Join(", ", names)}.")
            );
        return Array.FindAll(present, each => !dropped.Contains(nameOf(each)));
    }
}
