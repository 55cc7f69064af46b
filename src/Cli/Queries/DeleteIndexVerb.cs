using System.CommandLine;
using GrainDb.Cli.Data;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Queries;

internal sealed class DeleteIndexVerb : KeyspaceVerb
{
    private readonly Argument<string> _name = new("NAME") { Description = "The index." };

    public DeleteIndexVerb()
        : base("delete", "Delete an index, if it exists. Its keys stay.\nExample: graindb index delete by-total") =>
        Add(_name);

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var name = context.Get(_name);
        await Keyspace(context).DeleteIndexAsync(name, cancellationToken);
        context.Output.Result(new { name, deleted = true }, $"Index {name} is gone.");
        return ExitCode.Success;
    }
}
