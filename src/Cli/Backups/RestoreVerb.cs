using System.CommandLine;
using GrainDb.Cli.Running;
using GrainDb.Engine.Planning;

namespace GrainDb.Cli.Backups;

internal sealed class RestoreVerb : Verb
{
    private readonly Argument<string> _from = new("NAME")
    {
        Description = "Name of one of the node's backups, without .backup; or latest.",
    };
    private readonly Option<string> _at = OptionTypes.Text(
        "--at",
        "TIME",
        "The moment: a version, or a time like 2026-03-02T09:30:00Z. Default: that of the backup."
    );
    private readonly Option<string> _keyspace = new("--keyspace", "-k")
    {
        Description = "One keyspace. Default: all, which needs a new cluster.",
        HelpName = "NAME",
    };
    private readonly Option<string> _as = OptionTypes.Text("--as", "NAME", "A new name for this keyspace.");
    private readonly Option<string> _database = OptionTypes.Text(
        "--database",
        "ID",
        "Whose backups latest means, as `graindb backup list` shows it."
    );
    private readonly Option<bool> _noWait = Jobs.NoWait();

    public RestoreVerb()
        : base(
            "restore",
            """
            Restore a backup into a new cluster, or one of its keyspaces under a free name.
            Before programs use the restored data, stop those that hold locks or still retry a request.
            Example: graindb restore monday --keyspace orders --as orders-before --at 2026-03-02T09:30:00Z
            """
        )
    {
        Add(_from);
        Add(_at);
        Add(_keyspace);
        Add(_as);
        Add(_database);
        Add(_noWait);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var body = new Dictionary<string, object?>(StringComparer.Ordinal)
        {
            ["from"] = context.Get(_from),
            ["at"] = context.Get(_at),
            ["keyspace"] = context.Get(_keyspace),
            ["as"] = context.Get(_as),
        };
        if (context.Get(_database) is { } database) // a server of an earlier version refuses the member, even as null
            body["database"] = database;
        // A copy under another name takes the place of nothing that programs use.
        if (context.Get(_as) is not { } name || name == context.Get(_keyspace))
        {
            foreach (var warning in LossWarnings.OfRestore)
                context.Output.Note($"Warning: {warning}");
        }

        var job = await context.Connection.ChangeAsync(HttpMethod.Post, "/v1/admin/restore", body, cancellationToken);
        if (context.Get(_at) is not null && context.Get(_keyspace) is null)
            context.Output.Note(
                "Eventual keyspaces have no history: they get the content of the next backup after that moment. "
                    + "For the last backup before it, restore such a keyspace alone, with --keyspace and --at."
            );
        return await Jobs.FollowAsync(context, job, !context.Get(_noWait), cancellationToken);
    }
}
