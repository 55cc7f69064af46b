using System.Text.Json;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Cluster;

internal sealed class RegionsVerb()
    : Verb(
        "regions",
        """
        Show the regions, and how far their readers are behind.
        Example: graindb regions
        """
    )
{
    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var answer = await context.Connection.GetAsync("/v1/regions", cancellationToken);
        if (context.Output.IsJson)
            context.Output.Json(answer);
        else
            Print(context.Output, answer);
        return ExitCode.Success;
    }

    private static void Print(Output output, JsonElement answer)
    {
        using var table = output.Table("REGION", "NODES UP", "READERS", "FAILOVER");
        foreach (var region in answer.Items("regions"))
        {
            var nodes = region.Items("nodes");
            table.Add(
                region.Text("name") + (region.Flag("isWitness") ? " (witness)" : ""),
                $"{nodes.Count(node => node.Flag("live"))} of {nodes.Count}",
                region.Items("readers") is [_, ..] readers ? string.Join(", ", readers.Select(Describe)) : "-",
                region.Flag("canFailOver") ? "possible" : $"impossible: {region.Text("whyNot")}"
            );
        }
    }

    private static string Describe(JsonElement readers) =>
        $"of {readers.Text("from")}: "
        + $"{(readers.Text("lagMs") is { Length: > 0 } lag ? $"{lag} ms behind" : "lag unknown")}";
}
