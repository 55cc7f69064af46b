using System.CommandLine;
using System.Text.Json;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Cluster;

internal sealed class RecoverVerb : Verb
{
    private readonly Option<string> _lost = OptionTypes.Text(
        "--lost",
        "NODES",
        "Nodes that will not return, separated by commas."
    );
    private readonly Option<string> _keyspace = OptionTypes.Text("--keyspace", "NAME", "Only this keyspace.");
    private readonly Option<string> _confirm = OptionTypes.Text(
        "--confirm",
        "PLAN",
        "Recover, and lose what only the lost replicas had."
    );
    private readonly Option<bool> _noWait = Operations.NoWaitOption();

    public RecoverVerb()
        : base(
            "recover",
            """
            Bring ranges back that have lost their majority for good, or all sound eventual replicas.
            Without --confirm it only shows what remains. If the catalog has no majority either, first stop all
            nodes, and run on one: graindb recover --data DIR --node NAME --lost NODES
            Example: graindb recover --lost node3,node4
            """
        )
    {
        Add(_lost);
        Add(_keyspace);
        Add(_confirm);
        Add(_noWait);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var body = new
        {
            lostNodes = context
                .Get(_lost)
                ?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries),
            keyspace = context.Get(_keyspace),
            confirm = context.Get(_confirm),
        };
        var answer = await context.Connection.ChangeAsync(
            HttpMethod.Post,
            "/v1/admin/recover",
            body,
            cancellationToken
        );
        if (body.confirm is not null)
            return await Operations.FollowAsync(
                context,
                answer.Text("id"),
                answer,
                !context.Get(_noWait),
                cancellationToken
            );
        if (context.Output.IsJson)
            context.Output.Json(answer);
        else if (answer.Items("ranges").Count + answer.Items("empty").Count == 0)
            context.Output.Line("No range needs a recovery. A node that is down counts only if --lost names it.");
        else
            Print(context.Output, answer);
        return ExitCode.Success;
    }

    private static void Print(Output output, JsonElement preview)
    {
        using (var table = output.Table("KEYSPACE", "RANGE", "SOURCE", "KEYS", "LAST RECORD"))
        {
            foreach (var range in preview.Items("ranges"))
                table.Add(
                    range.Text("keyspace"),
                    range.Text("range"),
                    range.Text("source"),
                    range.Text("keys"),
                    range.Text("lastRecordAt")
                );
            foreach (var range in preview.Items("empty"))
                table.Add(range.Text("keyspace"), range.Text("range"), "none", "0", "BEGINS EMPTY");
        }

        output.Line();
        output.Line($"{Shown.Count(preview.Items("tornTransactions").Count, "known transaction")} would be torn.");
        foreach (var warning in preview.Items("warnings"))
            output.Line(warning.GetString()!);
        if (preview.Text("newestBackup") is { Length: > 0 } backup)
            output.Line($"The newest backup on this node is {backup}.");
        output.Line($"Nothing was changed. To recover, add --confirm {preview.Text("plan")}");
    }
}
