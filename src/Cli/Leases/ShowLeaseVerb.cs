using System.Text.Json;
using GrainDb.Cli.Data;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;
using GrainDb.Client.Leasing;

namespace GrainDb.Cli.Leases;

internal sealed class ShowLeaseVerb()
    : LeaseVerb(
        "show",
        """
        Show when a lease ends, and list its keys.
        Exit code 1: it has ended.
        Example: graindb lease show "$lease"
        """
    )
{
    protected override Call Ask(string id) => HttpLeaseCalls.Show(id);

    protected override void Print(VerbContext context, string id, JsonElement answer)
    {
        context.Output.Result(
            answer,
            $"The lease has a ttl of {answer.Text("ttl")}, and ends at {answer.Text("expiresAt")} unless it is renewed."
        );
        if (context.Output.IsJson)
            return;
        using var table = context.Output.Table("KEYSPACE", "KEY");
        foreach (var row in answer.Items("keys"))
            table.Add(
                row.Text("keyspace"),
                row.Text("key64") is { Length: > 0 } bytes
                    ? Shown.Key(Values.FromBase64(bytes, "A key"))
                    : row.Text("key")
            );
    }
}
