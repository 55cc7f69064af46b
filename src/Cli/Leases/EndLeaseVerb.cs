using System.Text.Json;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;
using GrainDb.Client.Remote;
using GrainDb.Interfaces.Leases;

namespace GrainDb.Cli.Leases;

internal sealed class EndLeaseVerb()
    : LeaseVerb(
        "end",
        """
        End a lease and delete its keys, whether or not it has ended.
        Example: graindb lease end "$lease"
        """,
        takesDigest: true
    )
{
    protected override Call Ask(string id) =>
        LeaseDigest.IsValid(id) ? Call.WriteAgain(HttpMethod.Delete, PathOfDigest(id)) : HttpLeases.End(id);

    protected override void Print(VerbContext context, string id, JsonElement answer) =>
        context.Output.Result(new { Id = id, Ended = true }, $"Ended lease {id}.");
}
