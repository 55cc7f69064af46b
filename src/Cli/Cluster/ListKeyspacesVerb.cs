using GrainDb.Cli.Running;

namespace GrainDb.Cli.Cluster;

internal sealed class ListKeyspacesVerb()
    : Verb(
        "list",
        """
        List the keyspaces, without those of the system.
        Example: graindb keyspace list
        """
    )
{
    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var list = await context.Connection.GetAsync("/v1/keyspaces", cancellationToken);
        using var table = context.Output.Table("NAME", "FAMILY", "CONFLICT", "REPLICAS", "RETENTION");
        foreach (var keyspace in list.GetProperty("keyspaces").EnumerateArray())
        {
            if (keyspace.GetProperty("system").GetBoolean())
                continue;
            if (context.Output.IsJson)
                context.Output.Json(keyspace.WriteTo);
            else
                table.Add(
                    keyspace.Text("name"),
                    keyspace.Text("family"),
                    keyspace.Text("conflict"),
                    keyspace.Text("replicationFactor"),
                    keyspace.Text("retention")
                );
        }

        return ExitCode.Success;
    }
}
