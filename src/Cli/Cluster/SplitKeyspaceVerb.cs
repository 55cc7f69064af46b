using System.CommandLine;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;

namespace GrainDb.Cli.Cluster;

internal sealed class SplitKeyspaceVerb : Verb
{
    private readonly Argument<string> _name = new("NAME") { Description = "The keyspace." };
    private readonly Option<string[]> _at = new("--at")
    {
        HelpName = "KEY",
        Description = "The first key of a range; can be repeated.",
    };
    private readonly Option<bool> _none = OptionTypes.Flag("--none", "Name no key, so that all empty ranges can go.");

    public SplitKeyspaceVerb()
        : base(
            "split",
            """
            Split a keyspace at some keys, and keep these splits while their ranges are empty.
            The keys replace all that were named before.
            Example: graindb keyspace split orders --at 2027-02/ --at 2027-03/
            """
        )
    {
        Add(_name);
        Add(_at);
        Add(_none);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var name = context.Get(_name)!;
        string[] splitKeys = [.. (context.Get(_at) ?? []).Distinct(StringComparer.Ordinal)];
        if (context.Get(_none) == (splitKeys.Length > 0))
            throw new VerbException("Give either --at for each key, or --none.");
        await context.Connection.Client.SetSplitKeysAsync(
            name,
            splitKeys.Select(key => new Key(key)),
            cancellationToken
        );
        context.Output.Result(
            new { name, splitKeys },
            $"Keyspace {name} has {Shown.Count(splitKeys.Length, "split key")} now, in place of all earlier ones."
        );
        return ExitCode.Success;
    }
}
