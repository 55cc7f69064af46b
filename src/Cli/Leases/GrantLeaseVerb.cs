using System.CommandLine;
using GrainDb.Cli.Running;
using GrainDb.Client.Leasing;

namespace GrainDb.Cli.Leases;

internal sealed class GrantLeaseVerb : Verb
{
    private readonly Option<TimeSpan?> _ttl = OptionTypes.Duration(
        "--ttl",
        "The lease ends this long after its last renewal: 2s to 1h."
    );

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
        Add(_ttl);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var call = HttpLeaseCalls.Grant(context.Get(_ttl)!.Value);
        var lease = await context.Connection.ReadAsync(call, cancellationToken);
        context.Output.Result(lease, lease.Text("id"));
        return ExitCode.Success;
    }
}
