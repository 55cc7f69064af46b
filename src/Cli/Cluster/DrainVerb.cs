using System.CommandLine;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;

namespace GrainDb.Cli.Cluster;

internal sealed class DrainVerb : Verb
{
    private readonly Argument<string> _node = new("NODE") { Description = "The name of the node." };
    private readonly Option<bool> _undo = OptionTypes.Flag("--undo", "Let a drained node take ranges again.");
    private readonly Option<bool> _noWait = Operations.NoWaitOption();

    public DrainVerb()
        : base(
            "drain",
            """
            Move all ranges off a node, and wait until it is empty.
            The node stays in the cluster. Ctrl+C ends only the waiting. Exit code 1: the operation was cancelled.
            Example: graindb drain node4
            """
        )
    {
        Add(_node);
        Add(_undo);
        Add(_noWait);
    }

    protected override Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken) =>
        Operations.RunAsync(
            context,
            $"/v1/nodes/{UrlPath.Segment(context.Get(_node))}/{(context.Get(_undo) ? "activate" : "drain")}",
            !context.Get(_noWait),
            cancellationToken
        );
}
