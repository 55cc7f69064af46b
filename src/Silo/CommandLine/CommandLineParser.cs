using GrainDb.Membership.Starting;
using GrainDb.Silo.Configuration;

namespace GrainDb.Silo.CommandLine;

/// <summary>
/// Converts the arguments to settings. It only checks that each option is known, has one value and is given once.
/// <see cref="ServerOptionsReader"/> checks the values, for command line, environment and files alike.
/// </summary>
public static class CommandLineParser
{
    private const string ConfigOption = "--config";

    /// <summary>Whether the arguments ask for the form of <c>recover</c> that works on files, and is no verb.</summary>
    public static bool RecoversCatalog(IReadOnlyList<string> args) =>
        args is ["recover", ..]
        && args.Select(arg => SplitInlineValue(arg).Option)
            .Intersect([Settings.Data.Option, Settings.Node.Option, ConfigOption])
            .Any();

    /// <exception cref="StartRefusedException">The arguments are invalid.</exception>
    public static Invocation Parse(IReadOnlyList<string> args)
    {
        ArgumentNullException.ThrowIfNull(args);
        if (args.Any(arg => arg is "--help" or "-h"))
            return new Invocation.ShowHelp();
        if (args is ["--version"])
            return new Invocation.ShowVersion();
        return args switch
        {
            ["wal", ..] => ParseWal(args),
            ["recover", ..] => ParseRecovery([.. args]),
            ["init", ..] => ParseFounding(args, isMigration: false, Settings.Data, Settings.Nodes),
            ["migrate-membership", ..] => ParseFounding(
                args,
                isMigration: true,
                Settings.Data,
                Settings.Node,
                Settings.Region
            ),
            _ => ParseServe(args),
        };
    }

    private static Invocation.Found ParseFounding(
        IReadOnlyList<string> args,
        bool isMigration,
        params Setting[] options
    )
    {
        var where = ParseServe([.. args.Skip(1)]);
        return
            Settings.All.Except(options).FirstOrDefault(setting => where.Settings.ContainsKey(setting.Key)) is { } other
            ? throw new StartRefusedException(
                $"{args[0]} {other.Option}: "
                    + $"takes only {string.Join(", ", options.Select(option => option.Option))} and {ConfigOption}"
            )
            : new Invocation.Found(where, isMigration);
    }

    private static Invocation.RecoverCatalog ParseRecovery(List<string> args)
    {
        var lost = Take("--lost")?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        var plan = Take("--confirm");
        var where = ParseFounding(args, isMigration: true, Settings.Data, Settings.Node, Settings.Region).Where;
        return new(where, [.. (lost ?? []).Distinct(StringComparer.Ordinal)], plan);

        string? Take(string option)
        {
            var at = args.FindIndex(arg => SplitInlineValue(arg).Option == option);
            if (at < 0)
                return null;
            var inline = SplitInlineValue(args[at]).Value;
            var value = inline ?? args.ElementAtOrDefault(at + 1);
            if (value is null or ['-', '-', ..])
                throw new StartRefusedException($"{option}: needs a value");
            args.RemoveRange(at, inline is null ? 2 : 1);
            return value;
        }
    }

    private static Invocation ParseWal(IReadOnlyList<string> args)
    {
        if (args.Count < 2)
            throw new StartRefusedException("wal: needs a command, inspect, verify or replay, and a directory");
        if (args[1] is not ("inspect" or "verify" or "replay"))
            throw new StartRefusedException($"wal {args[1]}: unknown command, must be inspect, verify or replay");
        if (args.Count < 3 || args[2].Length == 0)
            throw new StartRefusedException($"wal {args[1]}: needs a directory");
        if (args.Count > 3)
            throw new StartRefusedException($"wal {args[1]}: unexpected argument '{args[3]}' after the directory");
        if (!Directory.Exists(args[2]))
            throw new StartRefusedException($"wal {args[1]} {args[2]}: no such directory");
        return args[1] switch
        {
            "inspect" => new Invocation.InspectWal(args[2]),
            "verify" => new Invocation.VerifyWal(args[2]),
            _ => new Invocation.ReplayWal(args[2]),
        };
    }

    private static Invocation.Serve ParseServe(IReadOnlyList<string> args)
    {
        var settings = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        string? configFile = null;
        for (var i = 0; i < args.Count; i++)
        {
            var (option, inlineValue) = SplitInlineValue(args[i]);
            if (!option.StartsWith("--", StringComparison.Ordinal))
                throw new StartRefusedException($"'{args[i]}': unexpected argument, --help shows the command line");
            var setting = Settings.All.FirstOrDefault(candidate => candidate.Option == option);
            if (setting is null && option != ConfigOption)
                throw new StartRefusedException($"{option}: unknown option, --help shows the command line");

            var value = inlineValue ?? (setting is { IsFlag: true } ? "true" : null);
            if (value is null)
            {
                if (i + 1 >= args.Count || args[i + 1].StartsWith("--", StringComparison.Ordinal))
                    throw new StartRefusedException($"{option}: needs a value");
                value = args[++i];
            }

            if (setting is null ? configFile is not null : settings.ContainsKey(setting.Key))
                throw new StartRefusedException($"{option}: given twice");
            if (setting is null)
                configFile = value;
            else
                settings.Add(setting.Key, value);
        }

        return new Invocation.Serve(settings, configFile);
    }

    private static (string Option, string? Value) SplitInlineValue(string arg)
    {
        var equals = arg.StartsWith("--", StringComparison.Ordinal) ? arg.IndexOf('=') : -1;
        return equals < 0 ? (arg, null) : (arg[..equals], arg[(equals + 1)..]);
    }
}
