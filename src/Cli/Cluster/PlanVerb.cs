using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;

namespace GrainDb.Cli.Cluster;

internal sealed class PlanVerb : Verb
{
    private readonly Option<string[]> _add = new("--add") { HelpName = "NODE[=WEIGHT]", Description = "A new node." };
    private readonly Option<string[]> _remove = new("--remove")
    {
        HelpName = "NODE",
        Description = "A node that leaves for good.",
    };
    private readonly Option<string[]> _weight = new("--weight")
    {
        HelpName = "NODE=WEIGHT",
        Description = "Another weight for a node.",
    };
    private readonly Option<string> _commit = OptionTypes.Text(
        "--commit",
        "ID",
        "Carry out a plan of the last hour, exactly as it was shown."
    );
    private readonly Option<bool> _noWait = Operations.NoWaitOption();

    public PlanVerb()
        : base(
            "plan",
            """
            Show what a change of nodes would move, or carry such a plan out.
            Nothing moves without --commit. You can repeat and combine --add, --remove and --weight.
            Example: graindb plan --weight node1=2 --remove node4
            """
        )
    {
        Add(_add);
        Add(_remove);
        Add(_weight);
        Add(_commit);
        Add(_noWait);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var (added, remove, weights) = (
            ReadWeights(context, _add, 1),
            context.Get(_remove) ?? [],
            ReadWeights(context, _weight, byDefault: null)
        );
        var id = context.Get(_commit);
        if ((added.Count + remove.Length + weights.Count == 0) == (id is null))
            throw new VerbException("Give changes with --add, --remove or --weight; or give --commit alone.");
        if (id is not null)
            return await Operations.RunAsync(
                context,
                $"/v1/ring/plan/{UrlPath.Segment(id)}/commit",
                !context.Get(_noWait),
                cancellationToken
            );

        // A new node joins the region of the others, whatever its name is.
        var region = (await context.Connection.GetAsync("/v1/ring", cancellationToken))
            .Items("regions")
            .FirstOrDefault()
            .Text("name");
        var body = JsonSerializer.SerializeToUtf8Bytes(
            new
            {
                add = added.Select(node => new
                {
                    name = node.Key,
                    region,
                    weight = node.Value,
                }),
                remove,
                weights,
            }
        );
        var plan = await context.Connection.ReadAsync(
            Call.Harmless(HttpMethod.Post, "/v1/ring/plan", body, Connection.JsonType),
            cancellationToken
        );
        if (context.Output.IsJson)
            context.Output.Json(plan);
        else
            Print(context.Output, plan, addsNodes: added.Count > 0);
        return ExitCode.Success;
    }

    private static Dictionary<string, double> ReadWeights(
        VerbContext context,
        Option<string[]> option,
        double? byDefault
    )
    {
        var weights = new Dictionary<string, double>();
        foreach (var text in context.Get(option) ?? [])
        {
            var parts = text.Split('=', 2);
            var weight =
                parts.Length == 1 ? byDefault
                : double.TryParse(parts[1], NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
                && double.IsFinite(number)
                    ? number
                : null;
            if (
                !weights.TryAdd(
                    parts[0],
                    weight ?? throw new VerbException($"{option.Name} is '{text}'; it must be like node1=1.5.")
                )
            )
                throw new VerbException($"{option.Name} names {parts[0]} twice.");
        }

        return weights;
    }

    private static void Print(Output output, JsonElement plan, bool addsNodes)
    {
        var (before, after, moves) = (Shares(plan.Member("before")), Shares(plan.Member("after")), plan.Items("moves"));
        using (var table = output.Table("NODE", "SHARE NOW", "SHARE AFTER", "GETS", "GIVES UP"))
        {
            foreach (var node in before.Keys.Union(after.Keys))
            {
                var (gets, gives) = (
                    moves.FindAll(move => move.Text("to") == node),
                    moves.FindAll(move => move.Text("from") == node)
                );
                table.Add(
                    node,
                    before.GetValueOrDefault(node, "-"),
                    after.GetValueOrDefault(node, "-"),
                    Sum(gets),
                    Sum(gives)
                );
            }
        }

        output.Line();
        if (plan.Text("refusal") is { Length: > 0 } refusal)
        {
            output.Line($"This plan cannot be carried out: {refusal}");
            return;
        }

        // Nodes of 0.7.0 name no leaders.
        var leaders = plan.Items("leaders").GroupBy(leader => $"from {leader.Text("from")} to {leader.Text("to")}");
        output.Line($"This would move {(moves.Count == 0 ? "no data" : Sum(moves))}.");
        foreach (var pair in leaders)
            output.Line($"The lead of {Shown.Count(pair.Count(), "range")} would go {pair.Key}.");
        output.Line(
            addsNodes ? "To add a node, start it." : $"To carry it out: graindb plan --commit {plan.Text("id")}"
        );
    }

    private static Dictionary<string, string> Shares(JsonElement ring) =>
        ring.Items("regions")
            .SelectMany(region => region.Items("nodes"))
            .ToDictionary(node => node.Text("name"), node => $"{node.Number("share"):0.0%}");

    /// <summary>The server does not know the size of every range.</summary>
    private static string Sum(List<JsonElement> moves) =>
        moves.Count == 0
            ? "nothing"
            : $"{Shown.Count(moves.Count, "replica")}, "
                + $"{(moves.Exists(move => move.Text("bytes").Length == 0) ? "at least " : "")}"
                + $"{Shown.Size(moves.Sum(move => move.Number("bytes")))}";
}
