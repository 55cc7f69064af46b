using System.CommandLine;
using GrainDb.Cli.Data;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Client.Remote;

namespace GrainDb.Cli.Leases;

internal sealed class GrantLeaseVerb : KeyspaceVerb
{
    private readonly Option<TimeSpan?> _ttl = OptionTypes.Duration(
        "--ttl",
        "The lease ends this long after its last renewal: 2s to 1h."
    );

    private readonly Argument<string?> _key = new("KEY")
    {
        Description = "The lease gets the home of this key, and survives all that the key survives.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    public GrantLeaseVerb()
        : base(
            "grant",
            """
            Grant a lease, and print its id.
            It ends after its ttl, unless you renew it.
            Example: graindb lease grant --ttl 10s
            """
        )
    {
        _ttl.Required = true;
        Add(_key);
        Add(_ttl);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        QualifiedKey? key = context.Get(_key) is { } text ? new(KeyspaceName(context), ToKey(context, text)) : null;
        var call = HttpLeases.Grant(context.Get(_ttl)!.Value, key);
        var lease = await context.Connection.ReadAsync(call, cancellationToken);
        context.Output.Result(lease, lease.Text("id"));
        return ExitCode.Success;
    }
}
