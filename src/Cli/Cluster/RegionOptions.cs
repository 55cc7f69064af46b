using System.CommandLine;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Cluster;

/// <summary>The options that say where a keyspace is kept.</summary>
internal sealed class RegionOptions
{
    private readonly Option<string> _home = OptionTypes.Text(
        "--home",
        "REGION",
        "The region that leads the keys of a strong keyspace."
    );
    private readonly Option<string> _survive = OptionTypes.Text(
        "--survive",
        "WHAT",
        "node (default), or region: voters in three regions. Holds for the rules too."
    );
    private readonly Option<string[]> _readers = new("--reader")
    {
        HelpName = "REGION",
        Description = "A region with a replica that only serves reads; can be repeated.",
    };
    private readonly Option<string[]> _rules = new("--rule")
    {
        HelpName = "PREFIX=HOME[,READER...]",
        Description = "Another home for the keys with a prefix; can be repeated.",
    };
    private readonly Option<string[]> _copies = new("--in")
    {
        HelpName = "REGION",
        Description = "A region that holds all keys of an eventual keyspace; can be repeated.",
    };

    public RegionOptions(Command verb)
    {
        foreach (var option in new Option[] { _home, _survive, _readers, _rules, _copies })
            verb.Add(option);
    }

    /// <summary>The member <c>regions</c> of a request; null if no option was given.</summary>
    public object? Read(VerbContext context)
    {
        var (home, survive, readers, rules) = (
            context.Get(_home),
            context.Get(_survive),
            context.Get(_readers) ?? [],
            context.Get(_rules) ?? []
        );
        var copies = context.Get(_copies) ?? [];
        if (home is null && (survive is not null || readers.Length + rules.Length > 0))
            throw new VerbException("--survive, --reader and --rule need --home.");
        if (home is not null && copies.Length > 0)
            throw new VerbException("--home is for strong keyspaces and --in for eventual ones; give one of them.");
        if (home is null)
            return copies.Length > 0 ? copies : null;
        return new
        {
            home,
            survive,
            readers,
            rules = rules.Select(rule => ReadRule(rule, survive)).ToList(),
        };
    }

    /// <summary>A prefix may contain the equals sign, so the last one counts.</summary>
    private static object ReadRule(string text, string? survive)
    {
        var end = text.LastIndexOf('=');
        if (end < 1 || end == text.Length - 1)
            throw new VerbException($"--rule is '{text}'; it must be like us/=us or us/=us,eu.");
        var regions = text[(end + 1)..].Split(',');
        return new
        {
            prefix = text[..end],
            home = regions[0],
            survive,
            readers = regions[1..],
        };
    }
}
