using System.Text.Json;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;

namespace GrainDb.Cli.Cluster;

internal sealed class CheckVerb()
    : Verb(
        "check",
        """
        Open the idle replicas of all nodes, a few at a time, and name those that are damaged.
        Exit code 1: a replica is damaged, or a node could not check it.
        Example: graindb check --timeout 60s
        """
    )
{
    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var ranges = 0L;
        List<JsonElement> problems = [];
        using (var progress = context.Output.Progress())
        {
            for (var from = "0"; from is not ""; )
            {
                var page = await context.Connection.ReadAsync(
                    Call.Harmless(HttpMethod.Post, $"/v1/admin/replicas/check?from={from}"),
                    cancellationToken
                );
                ranges += (long)page.Number("ranges");
                problems.AddRange(page.Items("problems"));
                from = page.Text("next");
                progress.Show($"checked {Shown.Count(ranges, "range")}");
            }
        }

        if (context.Output.IsJson)
            context.Output.Json(new { ranges, problems });
        else
            Print(context.Output, ranges, problems);
        return problems is [] ? ExitCode.Success : ExitCode.No;
    }

    private static void Print(Output output, long ranges, List<JsonElement> problems)
    {
        var damaged = problems.FindAll(problem => problem.Flag("isDamaged"));
        foreach (var problem in damaged)
            output.Line(
                $"The replica of range {problem.Text("range")} on {problem.Text("node")} is damaged: "
                    + problem.Text("detail")
            );
        var skipped = problems
            .Where(problem => !problem.Flag("isDamaged"))
            .CountBy(problem => (Node: problem.Text("node"), Why: problem.Text("detail")));
        foreach (var ((node, why), count) in skipped)
            output.Line($"Node {node} could not check {Shown.Count(count, "replica")}: {why}.");
        output.Line(
            $"Looked at {Shown.Count(ranges, "range")}, and found {Shown.Count(damaged.Count, "damaged replica")}."
        );
    }
}
