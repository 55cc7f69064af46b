using System.CommandLine;
using System.Text.Json;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Engine.Jobs.Recovery;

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
        if (context.Get(_confirm) is { } plan)
            return await RecoverAllAsync(context, plan, cancellationToken);
        var preview = await AskAsync(context, confirm: null, cancellationToken);
        if (context.Output.IsJson)
            context.Output.Json(preview);
        else if (HasNoRanges(preview))
            context.Output.Line("No range needs a recovery. A node that is down counts only if --lost names it.");
        else
            Print(context.Output, preview);
        return ExitCode.Success;
    }

    /// <summary>
    /// The operator has agreed to lose what only the lost nodes had, but not that a range which no preview has shown
    /// begins empty.
    /// </summary>
    private async Task<int> RecoverAllAsync(VerbContext context, string plan, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (operation, waits) = (await AskAsync(context, plan, cancellationToken), !context.Get(_noWait));
            var code = await Operations.FollowAsync(context, operation.Text("id"), operation, waits, cancellationToken);
            if (code != ExitCode.Success || RecoveryPlan.CountOf(plan) is null)
                return code;
            if (!waits)
            {
                context.Output.Note("More ranges need a recovery. Repeat the command without --confirm.");
                return code;
            }

            var next = await AskAsync(context, confirm: null, cancellationToken);
            if (HasNoRanges(next))
                return code;
            if (next.Items("empty").Count > 0)
                throw new VerbException(
                    "More ranges need a recovery, and some would begin empty. Repeat the command without --confirm.",
                    ExitCode.No
                );
            plan = next.Text("plan");
            context.Output.Note(
                $"Plan {plan} follows, with {Shown.Count(next.Items("ranges").Count, "range")}. "
                    + $"It tears {Shown.Count(next.Items("tornTransactions").Count, "known transaction")}."
            );
            foreach (var torn in next.Items("tornTransactions"))
                context.Output.Note($"Transaction {torn.Text("id")} is torn.");
            foreach (var warning in next.Items("warnings"))
                context.Output.Note(warning.GetString()!);
        }
    }

    private Task<JsonElement> AskAsync(VerbContext context, string? confirm, CancellationToken cancellationToken) =>
        context.Connection.ChangeAsync(
            HttpMethod.Post,
            "/v1/admin/recover",
            new
            {
                lostNodes = context
                    .Get(_lost)
                    ?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries),
                keyspace = context.Get(_keyspace),
                confirm,
            },
            cancellationToken
        );

    private static bool HasNoRanges(JsonElement preview) =>
        preview.Items("ranges").Count + preview.Items("empty").Count == 0;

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
        if (RecoveryPlan.CountOf(preview.Text("plan")) is not null)
            output.Line("With --confirm the command also carries out the further plans, unless a range begins empty.");
        output.Line($"Nothing was changed. To recover, add --confirm {preview.Text("plan")}");
    }
}
