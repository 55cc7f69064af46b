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

    public RegionChange Read(VerbContext context) =>
        new(
            context.Get(_home),
            context.Get(_survive),
            context.Get(_readers) ?? [],
            Array.ConvertAll(context.Get(_rules) ?? [], Placement.ParseRule),
            context.Get(_copies) ?? []
        );
}
