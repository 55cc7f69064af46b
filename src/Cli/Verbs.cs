using System.CommandLine;
using System.CommandLine.Parsing;
using GrainDb.Cli.Access;
using GrainDb.Cli.Backups;
using GrainDb.Cli.Cluster;
using GrainDb.Cli.Data;
using GrainDb.Cli.Files;
using GrainDb.Cli.Leases;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Queries;
using GrainDb.Cli.Running;
using GrainDb.Cli.Sagas;

namespace GrainDb.Cli;

/// <summary>The program <c>graindb</c> as a client of a running database.</summary>
public static class Verbs
{
    /// <summary>How long a verb has to clean up after Ctrl+C.</summary>
    private static readonly TimeSpan TimeToStop = TimeSpan.FromSeconds(2);

    /// <summary>One line for each verb, for <c>graindb --help</c>.</summary>
    public static string Summary =>
        string.Join('\n', All().Select(verb => $"    {verb.Name, -22}{verb.Description!.Split('\n')[0]}"));

    /// <summary>
    /// Whether the arguments begin with a verb, or with an option that all verbs have. Else they are for the server.
    /// </summary>
    public static bool Match(IReadOnlyList<string> args) =>
        args is [var first, ..]
        && (first.StartsWith('-') ? CommonOptions.Has(first) : All().Any(verb => verb.Name == first));

    /// <summary>Parses a command line of the program, whether it is for a verb or for the server.</summary>
    public static ParseResult Parse(Command root, IEnumerable<string> args) =>
        root.Parse(
            // The parser would take a first argument like --data=/var/lib/graindb for the path of the program.
            [root.Name, .. args],
            // Without a replacer, @ada is a key and not a file of arguments.
            new ParserConfiguration { ResponseFileTokenReplacer = null, EnablePosixBundling = false }
        );

    /// <summary>Runs a verb on the streams of this process, and returns its exit code.</summary>
    public static Task<int> RunAsync(IReadOnlyList<string> args) =>
        RunAsync(args, Shell.OfProcess(), TimeToStop, CancellationToken.None);

    /// <param name="args">The command line.</param>
    /// <param name="shell">Streams and variables.</param>
    /// <param name="timeToStop">Null to leave the signals of the process alone.</param>
    /// <param name="cancellationToken">Acts like Ctrl+C.</param>
    internal static async Task<int> RunAsync(
        IReadOnlyList<string> args,
        Shell shell,
        TimeSpan? timeToStop,
        CancellationToken cancellationToken
    )
    {
        var root = new Command("graindb") { new System.CommandLine.Help.HelpOption() };
        var common = new CommonOptions(root);
        foreach (var verb in All())
            root.Add(verb);
        Bind(root, common, shell);

        var parsed = Parse(root, args);
        if (FindMistake(parsed) is { } mistake)
        {
            shell.Errors.WriteLine($"graindb: {Shown.Line(mistake)} --help shows the command line.");
            return ExitCode.WrongInput;
        }

        try
        {
            return await InvokeAsync(parsed, shell, timeToStop, cancellationToken);
        }
        catch (IOException exception) when (exception.HResult == Verb.BrokenPipe)
        {
            return ExitCode.OutputClosed; // the reader of the help has had enough, as head has
        }
    }

    /// <summary>
    /// All verbs, in the order of the help. A plain <see cref="Command"/> groups verbs below one word.
    /// </summary>
    internal static Command[] All() =>
        [
            new GetVerb(),
            new PutVerb(),
            new DeleteVerb(),
            new ScanVerb(),
            new CountVerb(),
            new QueryVerb(),
            new Command("index", "Manage the indexes that speed up queries.\nExample: graindb index list")
            {
                new CreateIndexVerb(),
                new ListIndexesVerb(),
                new DeleteIndexVerb(),
            },
            new Command("unique", "List, suspend and drop unique rules.\nExample: graindb unique list")
            {
                new ListUniqueRulesVerb(),
                new SuspendUniqueRuleVerb(),
                new DropUniqueRuleVerb(),
            },
            new ImportVerb(),
            new ExportVerb(),
            new WatchVerb(),
            new HistoryVerb(),
            new TransactVerb(),
            new Command("saga", "Define, start, inspect and steer sagas.\nExample: graindb saga list --status stuck")
            {
                new DefineSagaVerb(),
                new StartSagaVerb(),
                new ListSagasVerb(),
                new ShowSagaVerb(),
                new SignalSagaVerb(),
                SagaActionVerb.Cancel(),
                SagaActionVerb.Pause(),
                SagaActionVerb.Resume(),
                SagaActionVerb.Close(),
                SagaActionVerb.Move(),
                SagaActionVerb.Retry(),
                SagaActionVerb.Skip(),
                SagaActionVerb.MarkUndone(),
            },
            new Command("lease", "Manage leases, whose keys go when they end.\nExample: graindb lease grant --ttl 10s")
            {
                new GrantLeaseVerb(),
                new RenewLeaseVerb(),
                new ListLeasesVerb(),
                new ShowLeaseVerb(),
                new EndLeaseVerb(),
            },
            new LockVerb(),
            new StatusVerb(),
            new CheckVerb(),
            new RingVerb(),
            new RegionsVerb(),
            new FailoverVerb(),
            new RecoverVerb(),
            new GiveUpVerb(),
            new PlanVerb(),
            new DrainVerb(),
            new Command(
                "keyspace",
                "Create, list, split and delete keyspaces, and choose their regions and backups.\n"
                    + "Example: graindb keyspace create orders"
            )
            {
                new CreateKeyspaceVerb(),
                new ListKeyspacesVerb(),
                new MoveKeyspaceVerb(),
                new SplitKeyspaceVerb(),
                new KeyspaceBackupsVerb(),
                new DeleteKeyspaceVerb(),
            },
            new Command("keys", "Manage API keys, and read the audit log.\nExample: graindb keys list")
            {
                new CreateKeyVerb(),
                new ListKeysVerb(),
                new RevokeKeyVerb(),
                new AuditVerb(),
            },
            new Command("tokens", "Manage the tokens with which nodes join.\nExample: graindb tokens list")
            {
                new CreateTokenVerb(),
                new ListTokensVerb(),
                new RevokeTokenVerb(),
            },
            new BackupVerb(),
            new RestoreVerb(),
        ];

    private static async Task<int> InvokeAsync(
        ParseResult parsed,
        Shell shell,
        TimeSpan? timeToStop,
        CancellationToken cancellationToken
    )
    {
        await using var help = new StreamWriter(shell.Output, leaveOpen: true);
        using var signals =
            timeToStop is not null && parsed.CommandResult.Command is Verb { MustFinish: true }
                ? new StopSignals(cancellationToken)
                : null;
        return await parsed.InvokeAsync(
            new()
            {
                Output = help,
                Error = shell.Errors,
                ProcessTerminationTimeout = signals is null ? timeToStop : null,
            },
            signals?.Token ?? cancellationToken
        );
    }

    private static void Bind(Command command, CommonOptions common, Shell shell)
    {
        // On another thread, so that Ctrl+C also ends a verb that blocks on its input.
        if (command is Verb verb)
            verb.SetAction(
                (parsed, token) =>
                    Task.Run(() => verb.ExecuteAsync(parsed, common, shell, token), CancellationToken.None)
            );
        foreach (var below in command.Subcommands)
            Bind(below, common, shell);
    }

    private static string? FindMistake(ParseResult parsed)
    {
        // The parser takes an unknown option for an argument: `put color --if-absnet` would store the typo.
        var arguments = parsed
            .CommandResult.Children.OfType<ArgumentResult>()
            .SelectMany(argument => argument.Tokens)
            .ToList();
        var unknown = parsed
            .Tokens.TakeWhile(token => token.Type != TokenType.DoubleDash)
            .FirstOrDefault(token =>
                token.Value is ['-', var second, ..]
                && !char.IsAsciiDigit(second)
                && arguments.Exists(argument => ReferenceEquals(argument, token))
            );
        if (unknown is not null)
            return $"Unknown option '{unknown.Value}'. If it is a key or a value, put -- before it.";
        return parsed.Errors is [var first, ..] ? first.Message : null;
    }
}
