using System.CommandLine;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;

namespace GrainDb.Cli.Data;

internal sealed class HistoryVerb : KeyspaceVerb
{
    private readonly Argument<string> _key = KeyArgument();
    private readonly Option<int?> _limit = OptionTypes.Count(
        "--limit",
        "At most this many versions. Default: all that are stored."
    );

    public HistoryVerb()
        : base(
            "history",
            """
            List the versions of a key, the newest first.
            Exit code 1: no version is stored.
            Example: graindb history greeting --limit 5
            """
        )
    {
        Add(_key);
        Add(_limit);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var key = ToKey(context, context.Get(_key));
        var isFound = false;
        using var table = context.Output.Table("VERSION", "TIME", "EXPIRES", "VALUE");
        await foreach (
            var old in Keyspace(context).HistoryAsync(key, cancellationToken).Take(context.Get(_limit) ?? int.MaxValue)
        )
        {
            isFound = true;
            var row = new Row(key, old.IsDeleted ? default(Blob?) : old.Value, old.ExpiresAt, old.Version)
            {
                IsDeleted = old.IsDeleted,
                Time = old.Time,
                LeaseDigest = old.LeaseDigest,
            };
            if (context.Output.IsJson)
                row.PrintJson(context.Output);
            else
                table.Add(old.Version, Shown.Time(old.Time), row.ShownExpiry, row.ShownValue);
        }

        return isFound ? ExitCode.Success : throw No(context, key, "has no stored version");
    }
}
