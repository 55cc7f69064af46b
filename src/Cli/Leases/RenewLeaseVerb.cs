using System.Text.Json;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;
using GrainDb.Client.Remote;

namespace GrainDb.Cli.Leases;

internal sealed class RenewLeaseVerb()
    : LeaseVerb(
        "renew",
        """
        Let a lease live for its ttl from now.
        Exit code 1: it has ended.
        Example: graindb lease renew "$lease"
        """,
        takesDigest: false
    )
{
    protected override Call Ask(string id) => HttpLeases.Renew(id);

    protected override void Print(VerbContext context, string id, JsonElement answer) =>
        context.Output.Result(new { Id = id, Renewed = true }, $"Renewed lease {id}.");
}
