using System.CommandLine;
using GrainDb.Cli.Running;
using GrainDb.Client.Remote;

namespace GrainDb.Cli.Sagas;

internal sealed class DefineSagaVerb : SagaVerb
{
    private readonly Argument<string> _name = new("NAME") { Description = "The definition's name." };
    private readonly Argument<string> _version = new("VERSION") { Description = "Its version, from 1." };
    private readonly Argument<string> _file = new("FILE") { Description = "Its steps as JSON; - is standard input." };

    public DefineSagaVerb()
        : base(
            "define",
            """
            Store a version of a definition.
            Storing the same again changes nothing.
            Example: graindb saga define trip 1 trip.json
            """
        )
    {
        Add(_name);
        Add(_version);
        Add(_file);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var (name, version) = (context.Get(_name), ToVersion(context.Get(_version)));
        var json = await ReadDocumentAsync(context, context.Get(_file), cancellationToken);
        var stored = await context.Connection.ReadAsync(SagaCalls.Define(name, version, json), cancellationToken);
        context.Output.Result(stored, $"Definition {name} version {version} is stored.");
        return ExitCode.Success;
    }
}
