using System.CommandLine;
using System.Text.Json;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;

namespace GrainDb.Cli.Cluster;

internal sealed class GiveUpVerb : Verb
{
    private readonly Argument<string> _range = new("RANGE") { Description = "The number that the error names." };
    private readonly Option<string> _confirm = OptionTypes.Text("--confirm", "PLAN", "Lose the keys of the preview.");

    public GiveUpVerb()
        : base(
            "give-up",
            """
            Give up the damaged keys of a range that no replica can read, and keep the rest.
            Without --confirm it only shows what would be lost.
            Example: graindb give-up 7
            """
        )
    {
        Add(_range);
        Add(_confirm);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var confirm = context.Get(_confirm);
        var answer = await context.Connection.ChangeAsync(
            HttpMethod.Post,
            $"/v1/ranges/{UrlPath.Segment(context.Get(_range))}/give-up",
            new { confirm },
            cancellationToken
        );
        if (context.Output.IsJson)
            context.Output.Json(answer);
        else if (answer.Items("intervals").Count == 0)
            context.Output.Line("Nothing to give up. The nodes fix all damage that they know of in this range.");
        else
            Print(context.Output, answer, isDone: confirm is not null);
        return ExitCode.Success;
    }

    private static void Print(Output output, JsonElement plan, bool isDone)
    {
        using (var table = output.Table("KEYSPACE", "LOST", "WRITTEN FROM", "TO", "BYTES", "OLDER KEYS"))
        {
            foreach (var interval in plan.Items("intervals"))
                table.Add(
                    plan.Text("keyspace"),
                    interval.Text("keys"),
                    interval.Text("oldestAt"),
                    interval.Text("newestAt"),
                    interval.Text("bytes"),
                    interval.Text("olderKeys")
                );
        }

        output.Line();
        foreach (var warning in plan.Items("warnings"))
            output.Line(warning.GetString()!);
        output.Line(
            isDone ? "They are given up." : $"Nothing was changed. To give them up, add --confirm {plan.Text("plan")}"
        );
    }
}
