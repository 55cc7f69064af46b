using System.CommandLine;
using GrainDb.Cli.Data;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;
using GrainDb.Client.Remote;

namespace GrainDb.Cli.Cluster;

internal sealed class ListUniqueRulesVerb()
    : KeyspaceVerb("list", "List the unique rules of a keyspace.\nExample: graindb unique list -k shop")
{
    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var list = await context.Connection.GetAsync(HttpUniqueRules.PathOf(KeyspaceName(context)), cancellationToken);
        using var table = context.Output.Table("NAME", "STATE", "ENFORCED", "KEYS");
        foreach (var rule in list.Items("rules"))
        {
            if (context.Output.IsJson)
                context.Output.Json(rule);
            else
                table.Add(
                    rule.Text("name"),
                    rule.Text("state"),
                    rule.GetProperty("enforced").GetBoolean() && rule.Text("state") != "suspended" ? "yes" : "no",
                    $"{rule.Text("prefix")}{rule.Text("prefix64")}*{rule.Text("suffix")}"
                );
        }

        return ExitCode.Success;
    }
}

internal sealed class SuspendUniqueRuleVerb : KeyspaceVerb
{
    private readonly Argument<string> _name = new("NAME") { Description = "The rule." };

    public SuspendUniqueRuleVerb()
        : base(
            "suspend",
            "Admit writes without a rule, as of an import. Programs with the rule can store no new values until one "
                + "of them verifies it again.\nExample: graindb unique suspend email"
        ) => Add(_name);

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var name = context.Get(_name);
        var path = $"{HttpUniqueRules.PathOf(KeyspaceName(context), name)}/suspend";
        await context.Connection.ReadAsync(Call.WriteAgain(HttpMethod.Post, path), cancellationToken);
        context.Output.Result(
            new { name, state = "suspended" },
            $"The unique rule {name} is suspended, until a program calls VerifyUniqueAsync."
        );
        return ExitCode.Success;
    }
}

internal sealed class DropUniqueRuleVerb : KeyspaceVerb
{
    private readonly Argument<string> _name = new("NAME") { Description = "The rule." };

    public DropUniqueRuleVerb()
        : base(
            "drop",
            "Stop enforcing a rule that the programs give up. Its reservations stay.\n"
                + "Example: graindb unique drop email"
        ) => Add(_name);

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var name = context.Get(_name);
        var path = HttpUniqueRules.PathOf(KeyspaceName(context), name);
        await context.Connection.ReadAsync(Call.WriteAgain(HttpMethod.Delete, path), cancellationToken);
        context.Output.Result(new { name, dropped = true }, $"The unique rule {name} is not registered any more.");
        return ExitCode.Success;
    }
}
