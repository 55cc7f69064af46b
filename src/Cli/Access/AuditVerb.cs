using System.CommandLine;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Access;

internal sealed class AuditVerb : Verb
{
    private const int PageEntries = 100;

    private readonly Option<int?> _limit = OptionTypes.Count(
        "--limit",
        $"At most this many entries. Default: {PageEntries}."
    );

    public AuditVerb()
        : base(
            "audit",
            """
            List the administrative acts, the newest first.
            Example: graindb keys audit --limit 20
            """
        ) => Add(_limit);

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        using var table = context.Output.Table("TIME", "KEY", "ADDRESS", "ACTION", "TARGET", "STATUS", "DETAIL");
        var from = "";
        for (var left = context.Get(_limit) ?? PageEntries; left > 0; left -= PageEntries)
        {
            var page = await context.Connection.GetAsync(
                $"/v1/admin/audit?limit={Math.Min(left, PageEntries)}{from}",
                cancellationToken
            );
            foreach (var entry in page.Items("entries"))
            {
                if (context.Output.IsJson)
                    context.Output.Json(entry);
                else
                    table.Add(
                        entry.Text("at"),
                        entry.Text("keyName"),
                        entry.Text("address"),
                        entry.Text("action"),
                        entry.Text("target"),
                        entry.Text("status"),
                        entry.Text("detail")
                    );
            }

            if (page.Text("cursor") is not { Length: > 0 } cursor)
                break;
            from = $"&cursor={Uri.EscapeDataString(cursor)}";
        }

        return ExitCode.Success;
    }
}
