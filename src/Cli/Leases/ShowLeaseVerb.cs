using System.Text.Json;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;
using GrainDb.Client.Remote;
using GrainDb.Interfaces.Leases;

namespace GrainDb.Cli.Leases;

internal sealed class ShowLeaseVerb()
    : LeaseVerb(
        "show",
        """
        Show when a lease ends, and list its keys.
        Exit code 1: it has ended.
        Example: graindb lease show "$lease"
        """,
        takesDigest: true
    )
{
    protected override Call Ask(string id) =>
        LeaseDigest.IsValid(id) ? Call.Harmless(HttpMethod.Get, PathOfDigest(id)) : HttpLeases.Show(id);

    protected override void Print(VerbContext context, string id, JsonElement answer)
    {
        context.Output.Result(
            answer,
            $"The lease has a ttl of {answer.Text("ttl")}, and ends at {answer.Text("expiresAt")} unless it is renewed."
        );
        if (context.Output.IsJson)
            return;
        ListLeasesVerb.WarnOfKeys(context.Output, answer);
        using var table = context.Output.Table("KEYSPACE", "KEY");
        foreach (var row in answer.Items("keys"))
            table.Add(row.Text("keyspace"), ListLeasesVerb.KeyOf(row));
    }
}
