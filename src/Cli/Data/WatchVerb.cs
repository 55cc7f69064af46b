using System.CommandLine;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;

namespace GrainDb.Cli.Data;

internal sealed class WatchVerb : KeyspaceVerb
{
    private readonly Argument<string?> _prefix = PrefixArgument();
    private readonly Option<string> _from = OptionTypes.Text(
        "--from",
        "CURSOR",
        "Changes after this: a cursor of --json, a version or a time. Default: now."
    );
    private readonly Option<int?> _limit = OptionTypes.Count(
        "--limit",
        "End after this many changes. Default: at Ctrl+C."
    );

    public WatchVerb()
        : base(
            "watch",
            """
            Print changes as they happen.
            After a lost connection it continues where it was.
            Example: graindb watch orders/ --json
            """
        )
    {
        Add(_prefix);
        Add(_from);
        Add(_limit);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var changes = Keyspace(context)
            .WatchAsync(ToKey(context, context.Get(_prefix)), context.Get(_from), cancellationToken);
        using var table = context.Output.Table("VERSION", "KEY", "VALUE");
        await foreach (var change in context.Get(_limit) is { } limit ? changes.Take(limit) : changes)
        {
            var row = new Row(
                change.Key,
                change.IsDeleted ? default(Blob?) : change.Value,
                change.ExpiresAt,
                change.Version
            )
            {
                IsDeleted = change.IsDeleted,
                IsExpired = change.IsExpired,
                Cursor = change.Cursor,
                LeaseDigest = change.LeaseDigest,
            };
            if (context.Output.IsJson)
                row.PrintJson(context.Output);
            else
                table.Add(change.Version, Shown.Key(row.Key.Bytes), row.ShownValue);
            table.Flush();
            context.Output.Flush();
        }

        return ExitCode.Success;
    }
}
