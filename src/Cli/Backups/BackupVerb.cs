using System.CommandLine;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Backups;

internal sealed class BackupVerb : Verb
{
    private readonly Option<string> _to = OptionTypes.Text(
        "--to",
        "NAME",
        "Name of the backup, not a path. Default: the present time."
    );
    private readonly Option<string> _since = OptionTypes.Text(
        "--since",
        "NAME",
        "Save only the changes since this backup, where the retention still has them."
    );
    private readonly Option<bool> _noHistory = OptionTypes.Flag(
        "--no-history",
        "Save only the present values. No earlier moment can be restored then."
    );
    private readonly Option<string> _leaveOut = OptionTypes.Text(
        "--leave-out",
        "KEYSPACES",
        "Keyspaces that are not saved, separated by commas. For those that are unavailable."
    );
    private readonly Option<bool> _noWait = Jobs.NoWait();

    public BackupVerb()
        : base(
            "backup",
            """
            Take a backup while the database serves; list, verify or cancel backups.
            The node writes the file NAME.backup into the directory or bucket of its option --backups.
            Example: graindb backup --to tuesday --since monday
            """
        )
    {
        Add(_to);
        Add(_since);
        Add(_noHistory);
        Add(_leaveOut);
        Add(_noWait);
        Add(new ListBackupsVerb());
        Add(new VerifyBackupVerb());
        Add(new CancelJobVerb());
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var body = new Dictionary<string, object?>(StringComparer.Ordinal)
        {
            ["to"] = context.Get(_to),
            ["since"] = context.Get(_since),
            ["history"] = !context.Get(_noHistory),
        };
        if (context.Get(_leaveOut) is { } keyspaces) // a server of an earlier version refuses the member, even as null
            body["leaveOut"] = keyspaces.Split(',');
        var job = await context.Connection.ChangeAsync(HttpMethod.Post, "/v1/admin/backups", body, cancellationToken);
        return await Jobs.FollowAsync(context, job, !context.Get(_noWait), cancellationToken);
    }
}
