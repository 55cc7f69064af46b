using System.Text.Json;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Cluster;

internal sealed class StatusVerb()
    : Verb(
        "status",
        """
        Say whether the cluster is healthy, and list its nodes.
        Also lists ranges with a problem, and operations that run.
        Exit code 1: a node is down, or a replica does not work or is far behind.
        Example: graindb status --endpoint http://localhost:8080
        """
    )
{
    private const int MaxShownRanges = 10;

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var answers = await Task.WhenAll(GetAsync("nodes"), GetAsync("ranges"), GetAsync("operations"));
        var (nodes, operations) = (
            answers[0].Items("nodes"),
            answers[2].Items("operations").FindAll(Operations.IsRunning)
        );
        var judge = new RangeHealth(nodes, answers[1]);
        var ranges = answers[1].Items("ranges").ToLookup(judge.Of);
        var (healthy, degraded, unavailable) = (
            ranges[RangeHealth.Healthy].Count(),
            ranges[RangeHealth.Degraded].Count(),
            ranges[RangeHealth.Unavailable].Count()
        );
        var up = nodes.Count(node => node.Flag("live"));
        var health =
            unavailable > 0 ? RangeHealth.Unavailable
            : degraded > 0 || up < nodes.Count ? RangeHealth.Degraded
            : RangeHealth.Healthy;
        List<JsonElement> unhealthyRanges = [.. ranges[RangeHealth.Unavailable], .. ranges[RangeHealth.Degraded]];
        var colocatedRanges = answers[1]
            .Items("ranges")
            .FindAll(range => range.Member("colocatedWith") is { ValueKind: JsonValueKind.Array });
        JsonElement? backups = answers[0].Member("backups") is { ValueKind: JsonValueKind.Object } told ? told : null;

        context.Output.Result(
            new
            {
                health,
                nodes,
                ranges = new
                {
                    healthy,
                    degraded,
                    unavailable,
                },
                unhealthyRanges,
                colocatedRanges,
                operations,
                backups,
                warnings = answers[0].Items("warnings"),
            },
            $"{health}: {up} of {Shown.Count(nodes.Count, "node")} up; "
                + $"{Shown.Count(healthy, "range")} healthy, {degraded} degraded, {unavailable} unavailable"
        );
        if (!context.Output.IsJson)
        {
            if (nodes.Count < RangeHealth.UsualReplicas)
                context.Output.Line("With fewer than three nodes, the loss of one can lose data.");
            if (backups is { } status)
                context.Output.Line(DescribeBackups(status));
            answers[0].Items("warnings").ForEach(warning => context.Output.Line($"Warning: {warning}"));
            PrintNodes(context.Output, nodes);
            PrintLoad(context.Output, nodes);
            PrintStorage(context.Output, nodes);
            PrintRanges(context.Output, unhealthyRanges, judge);
            PrintMovedLeaders(context.Output, colocatedRanges);
            if (operations.Count > 0)
                context.Output.Line();
            operations.ForEach(operation => context.Output.Line(Operations.Describe(operation)));
        }

        return health == RangeHealth.Healthy ? ExitCode.Success : ExitCode.No;

        async Task<JsonElement> GetAsync(string name)
        {
            var answer = await context.Connection.GetAsync($"/v1/{name}", cancellationToken);
            return answer.Member(name) is { ValueKind: JsonValueKind.Array }
                ? answer
                : throw new JsonException($"It has no list of {name}.");
        }
    }

    private static string DescribeBackups(JsonElement status) =>
        (
            status.Text("newest") is { Length: > 0 } name
                ? $"The newest backup is {Shown.Seconds(status.Number("ageSeconds"))} old: {name}."
                : "No backup has succeeded yet."
        )
        + (status.Number("everySeconds") is > 0 and var every ? $" One is due every {Shown.Seconds(every)}." : "")
        + (
            status.Member("restorableFrom") is { ValueKind: JsonValueKind.String } from
                ? $" They reach back to {Shown.Time(from.GetDateTimeOffset())}."
                : ""
        )
        + (status.Items("neverSaved") is [_, ..] names ? $" None saves the keys of {string.Join(", ", names)}." : "");

    private static void PrintNodes(Output output, List<JsonElement> nodes)
    {
        output.Line();
        using var table = output.Table(
            "NODE",
            "UP",
            "STATE",
            "REGION",
            "WEIGHT",
            "RANGES",
            "LEADS",
            "ADDRESS",
            "VERSION"
        );
        foreach (var node in nodes)
            table.Add(
                node.Text("name"),
                node.Flag("live") ? "yes" : "NO",
                node.Text("state"),
                node.Text("region"),
                node.Text("weight"),
                node.Text("ranges"),
                node.Text("leads"),
                node.Text("http"),
                node.Text("version")
            );
    }

    private static void PrintLoad(Output output, List<JsonElement> nodes)
    {
        nodes = nodes.FindAll(node => node.Member("load") is { ValueKind: JsonValueKind.Object });
        if (nodes.Count == 0)
            return;
        output.Line();
        using var table = output.Table("NODE", "LONG WORK WAITING", "REFUSED FOR OVERLOAD", "SLOWEST INDEX");
        foreach (var node in nodes)
        {
            var load = node.GetProperty("load");
            var slowest = load.Items("indexes")
                .OrderByDescending(index => (index.Flag("building"), index.Number("lagMs")))
                .Select(Describe)
                .FirstOrDefault("-");
            table.Add(node.Text("name"), load.Text("laneWaiting"), load.Text("overloaded"), slowest);
        }

        static string Describe(JsonElement index) =>
            $"{index.Text("name")} of {index.Text("keyspace")}: "
            + (index.Flag("building") ? "building" : $"{index.Text("lagMs")} ms behind");
    }

    private static void PrintStorage(Output output, List<JsonElement> nodes)
    {
        nodes = nodes.FindAll(node => node.Member("storage") is { ValueKind: JsonValueKind.Object });
        if (nodes.Count == 0)
            return;
        output.Line();
        using var table = output.Table(
            "NODE",
            "MEMORY",
            "CACHE",
            "BUDGET",
            "RUNS",
            "DISK FREE",
            "CACHE HITS",
            "MERGES WAITING"
        );
        foreach (var node in nodes)
        {
            var storage = node.GetProperty("storage");
            var (hits, misses) = (Number("cacheHits"), Number("cacheMisses"));
            table.Add(
                node.Text("name"),
                Size("memoryBytes"),
                Size("cacheBytes"),
                Size("budgetBytes"),
                Size("runBytes"),
                Size("freeDiskBytes"),
                hits + misses == 0 ? "-" : $"{100 * hits / (hits + misses)} %",
                storage.Text("waitingMerges")
            );

            long Number(string name) => storage.GetProperty(name).GetInt64();

            string Size(string name) => Shown.Size(Number(name));
        }
    }

    private static void PrintMovedLeaders(Output output, List<JsonElement> colocated)
    {
        var moved = colocated.FindAll(range => range.Text("leaderReason").Length > 0);
        if (moved.Count == 0)
            return;
        output.Line();
        using (var table = output.Table("RANGE", "KEYSPACE", "PRIMARY", "LEADER", "WHY"))
        {
            foreach (var range in moved.Take(MaxShownRanges))
                table.Add(
                    range.Text("id"),
                    range.Text("keyspace"),
                    range.Items("replicas")[0].Text("node"),
                    range.Text("leader"),
                    range.Text("leaderReason")
                );
        }

        if (moved.Count > MaxShownRanges)
            output.Line($"and {moved.Count - MaxShownRanges} more; --json lists all");
    }

    private static void PrintRanges(Output output, List<JsonElement> ranges, RangeHealth judge)
    {
        if (ranges.Count == 0)
            return;
        output.Line();
        using (var table = output.Table("RANGE", "KEYSPACE", "HEALTH", "PROBLEM"))
        {
            foreach (var range in ranges.Take(MaxShownRanges))
            {
                var problems = range
                    .Items("replicas")
                    .Where(replica => !RangeHealth.Works(replica))
                    .Select(replica => $"{replica.Text("node")} is {replica.Text("state")}")
                    .Concat(RangeHealth.LacksReadersIn(range).Select(region => $"no complete reader in {region}"));
                table.Add(
                    range.Text("id"),
                    range.Text("keyspace"),
                    judge.Of(range),
                    string.Join(", ", judge.LacksReplicas(range) ? problems.Append("too few replicas") : problems)
                );
            }
        }

        if (ranges.Count > MaxShownRanges)
            output.Line($"and {ranges.Count - MaxShownRanges} more; --json lists all");
    }
}
