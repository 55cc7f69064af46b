using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using GrainDb.Cli;
using GrainDb.Membership.Starting;
using GrainDb.Silo.CommandLine;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Exit;
using GrainDb.Silo.Hosting;
using GrainDb.Silo.Messages;

namespace GrainDb.Silo;

/// <summary>The commands that are no verbs: the server itself, and the tools that work on its files.</summary>
internal static class Commands
{
    /// <summary>Whether the arguments ask for the form of <c>recover</c> that works on files, and is no verb.</summary>
    public static bool RecoversCatalog(IReadOnlyList<string> args) =>
        args is ["recover", ..]
        && args.Select(arg => arg.Split('=')[0])
            .Intersect([Settings.Data.Option, Settings.Node.Option, GivenSettings.ConfigOption])
            .Any();

    /// <exception cref="StartRefusedException">The arguments are invalid.</exception>
    public static ParseResult Parse(IReadOnlyList<string> args)
    {
        Setting[] ofNode = [Settings.Data, Settings.Node, Settings.Region];
        var help = new HelpOption("--help", "-h") { Action = new Print(() => Usage.Text) };
        var root = WithSettings("graindb", Settings.All);
        root.SetAction((parsed, _) => ServeAsync(Given(parsed)));
        root.Add(help);
        root.Add(new VersionOption { Action = new Print(() => Usage.Version) });

        var init = WithSettings("init", [Settings.Data, Settings.Nodes]);
        init.SetAction(parsed => FoundingCommands.Init(Given(parsed), Console.Out, TimeProvider.System));
        root.Add(init);

        var migrate = WithSettings("migrate-membership", ofNode);
        migrate.SetAction(parsed => FoundingCommands.Migrate(Given(parsed), Console.Out, TimeProvider.System));
        root.Add(migrate);

        var recover = WithSettings("recover", ofNode);
        recover.Add(new Option<string>("--lost"));
        recover.Add(new Option<string>("--confirm"));
        recover.SetAction(parsed =>
            RecoverTool.Run(
                Given(parsed),
                parsed.GetValue<string>("--lost"),
                parsed.GetValue<string>("--confirm"),
                Console.Out,
                TimeProvider.System
            )
        );
        root.Add(recover);

        root.Add(
            new Command("wal")
            {
                OnLog("inspect", WalTool.Inspect),
                OnLog("verify", WalTool.Verify),
                OnLog("replay", WalTool.Replay),
            }
        );

        // The parser drops the empty value of `--join=`, and would take the next argument for it.
        var arguments = args.SelectMany<string, string>(arg => IsEmptyOption(arg) ? [arg[..^1], ""] : [arg]);
        var result = Verbs.Parse(root, arguments);
        if (result.GetResult(help) is null && FindMistake(result) is { } mistake)
            throw new StartRefusedException($"{mistake}, --help shows the command line");
        return result;

        static bool IsEmptyOption(string arg) => arg is ['-', '-', .. var name, '='] && !name.Contains('=');
    }

    private static Command WithSettings(string name, IEnumerable<Setting> settings)
    {
        var command = new Command(name) { new Option<string>(GivenSettings.ConfigOption) };
        foreach (var setting in settings.Where(setting => setting.Option is not null))
            command.Add(new Option<string>(setting.Option!) { Arity = new(setting.IsFlag ? 0 : 1, 1) });
        return command;
    }

    private static Command OnLog(string name, Func<string, TextWriter, int> tool)
    {
        var command = new Command(name) { new Argument<string>("DIR") };
        command.SetAction(parsed => tool(parsed.GetRequiredValue<string>("DIR"), Console.Out));
        return command;
    }

    private static string? FindMistake(ParseResult parsed)
    {
        var command = parsed.CommandResult;
        foreach (var given in command.Children.OfType<OptionResult>())
        {
            if (given.IdentifierTokenCount > 1)
                return $"{given.Option.Name}: given twice";

            // The parser takes the next option for the missing value of `--data --nodes 3`.
            if (
                given.Tokens.Count < given.Option.Arity.MinimumNumberOfValues
                || given.Tokens is [{ Value: ['-', '-', ..] }]
            )
                return $"{given.Option.Name}: needs a value";
        }

        // The parser's own message would repeat the value of a mistyped option, which may hold a password.
        if (parsed.UnmatchedTokens is [var first, ..])
            return first is ['-', '-', ..]
                ? $"{first.Split('=')[0]}: unknown option"
                : $"'{first}': unexpected argument";

        // `--data DIR init` would give the option to the server, and prepare the default directory.
        if (
            command.Parent is not null
            && parsed.RootCommandResult.Children.OfType<OptionResult>().FirstOrDefault() is { } early
        )
            return $"{early.Option.Name}: must not stand before {command.Command.Name}";
        if (command.Command.Action is null)
            return $"{command.Command.Name}: needs one of "
                + string.Join(", ", command.Command.Subcommands.Select(below => below.Name));
        return parsed.Errors is [var error, ..] ? error.Message.TrimEnd('.') : null;
    }

    /// <summary>Reads the settings, and warns of variables that look like settings and are none.</summary>
    private static GivenSettings Given(ParseResult parsed)
    {
        var given = GivenSettings.Of(parsed);
        var variables = Environment.GetEnvironmentVariables().Keys.Cast<string>();
        foreach (var warning in MisplacedSettings.WarnOfVariables(variables, given.Texts))
            Console.Error.WriteLine(Notice.Warning(warning));
        return given;
    }

    private static async Task<int> ServeAsync(GivenSettings given)
    {
        var configuration = ConfigurationSources.Load(given.ConfigFile, Console.Error);
        var options = EarlierDataDirectory.Resolve(
            ServerOptionsReader.Read(configuration, given.Texts),
            Environment.CurrentDirectory,
            Console.Error
        );
        SocketThreads.Choose();
        using var hangUp = HangUpSignal.IgnoreWithoutTerminal(Console.Error);
        using var shutdown = new ShutdownSignal();
        await using var server = new Server(options, configuration, Console.Out, Console.Error, TimeProvider.System);
        return await server.RunAsync(shutdown);
    }

    private sealed class Print(Func<string> text) : SynchronousCommandLineAction
    {
        public override int Invoke(ParseResult parseResult)
        {
            parseResult.InvocationConfiguration.Output.WriteLine(text());
            return ExitCode.Success;
        }
    }
}
