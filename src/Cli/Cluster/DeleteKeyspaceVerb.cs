using System.CommandLine;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Cluster;

internal sealed class DeleteKeyspaceVerb : Verb
{
    private readonly Argument<string> _name = new("NAME") { Description = "The keyspace." };
    private readonly Option<string> _confirm = OptionTypes.Text("--confirm", "NAME", "The name again.");

    public DeleteKeyspaceVerb()
        : base(
            "delete",
            """
            Delete a keyspace with all its keys and their history.
            Example: graindb keyspace delete drafts --confirm drafts
            """
        )
    {
        Add(_name);
        Add(_confirm);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var name = context.Get(_name);
        if (context.Get(_confirm) != name)
            throw new VerbException($"This would delete the keyspace with all its keys. Add --confirm {name}.");
        await context.Connection.Client.DeleteKeyspaceAsync(name, cancellationToken);
        context.Output.Result(new { name, deleted = true }, $"Keyspace {name} is deleted.");
        return ExitCode.Success;
    }
}
