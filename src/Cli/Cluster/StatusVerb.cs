using System.Text.Json;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Cluster;

internal sealed class StatusVerb() : Verb("status", """
    Say whether the cluster is healthy, and list its nodes.
    Also lists ranges with a problem, and operations that run. Exit code 1: a node is down, or a replica does not work.
    Example: graindb status --endpoint http://localhost:8080
    """)
{
    private const int MaxShownRanges = 10;

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var lists = await Task.WhenAll(ListAsync("nodes"), ListAsync("ranges"), ListAsync("operations"));
        var (nodes, ranges, operations) = (lists[0], lists[1].ToLookup(RangeHealth.Of), lists[2].FindAll(Operations.IsRunning));
        var (healthy, degraded, unavailable) = (ranges[RangeHealth.Healthy].Count(), ranges[RangeHealth.Degraded].Count(), ranges[RangeHealth.Unavailable].Count());
        var up = nodes.Count(node => node.Flag("live"));
        var health = unavailable > 0 ? RangeHealth.Unavailable : degraded > 0 || up < nodes.Count ? RangeHealth.Degraded : RangeHealth.Healthy;
        List<JsonElement> unhealthyRanges = [.. ranges[RangeHealth.Unavailable], .. ranges[RangeHealth.Degraded]];

        context.Output.Result(
            new { health, nodes, ranges = new { healthy, degraded, unavailable }, unhealthyRanges, operations },
            $"{health}: {up} of {Shown.Count(nodes.Count, "node")} up; {Shown.Count(healthy, "range")} healthy, {degraded} degraded, {unavailable} unavailable");
        if (!context.Output.IsJson)
        {
            PrintNodes(context.Output, nodes);
            PrintRanges(context.Output, unhealthyRanges);
            if (operations.Count > 0)
                context.Output.Line();
            operations.ForEach(operation => context.Output.Line(Operations.Describe(operation)));
        }

        return health == RangeHealth.Healthy ? ExitCode.Success : ExitCode.No;

        async Task<List<JsonElement>> ListAsync(string name) => (await context.Connection.GetAsync($"/v1/{name}", cancellationToken)).Member(name) is { ValueKind: JsonValueKind.Array } list
            ? [.. list.EnumerateArray()]
            : throw new JsonException($"It has no list of {name}.");
    }

    private static void PrintNodes(Output output, List<JsonElement> nodes)
    {
        output.Line();
        using var table = output.Table("NODE", "UP", "STATE", "REGION", "WEIGHT", "RANGES", "LEADS", "ADDRESS");
        foreach (var node in nodes)
            table.Add(node.Text("name"), node.Flag("live") ? "yes" : "NO", node.Text("state"), node.Text("region"), node.Text("weight"), node.Text("ranges"), node.Text("leads"), node.Text("http"));
    }

    private static void PrintRanges(Output output, List<JsonElement> ranges)
    {
        if (ranges.Count == 0)
            return;
        output.Line();
        using (var table = output.Table("RANGE", "KEYSPACE", "HEALTH", "PROBLEM"))
        {
            foreach (var range in ranges.Take(MaxShownRanges))
            {
                var problems = range.Items("replicas").Where(replica => !RangeHealth.Works(replica)).Select(replica => $"{replica.Text("node")} is {replica.Text("state")}");
                table.Add(range.Text("id"), range.Text("keyspace"), RangeHealth.Of(range), string.Join(", ", problems));
            }
        }

        if (ranges.Count > MaxShownRanges)
            output.Line($"and {ranges.Count - MaxShownRanges} more; --json lists all");
    }
}
