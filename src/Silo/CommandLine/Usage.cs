using System.Reflection;
using GrainDb.Cli;
using GrainDb.Silo.Configuration;

namespace GrainDb.Silo.CommandLine;

/// <summary>The output of <c>--help</c> and <c>--version</c>.</summary>
internal static class Usage
{
    /// <summary>Column in which the text of an option begins.</summary>
    private const int HelpColumn = 26;

    public static string Text { get; } =
        $"""
            graindb: a distributed, multi-version key-value database

            Embedded cluster in one process (the default):
              graindb [--nodes N] [options]
              graindb --regions eu,us,ap [--region-delay 40ms] [options]
            {Options(SettingScope.Embedded)}

            One node per process:
              graindb init [--data DIR] [--nodes N]           once: prepares a database, whose writes wait for N nodes
              graindb --node NAME --advertise HOST [options]  the first node, in that directory
              graindb --node NAME --advertise HOST --join HOST --token-file FILE [options]
              graindb --node NAME --region NAME [--witness] --advertise HOST --join HOST --token-file FILE [options]
            {Options(SettingScope.Node)}

            Both:
            {Options(SettingScope.Both)}
                --config FILE         JSON file with a GrainDb section; wins over ./appsettings.json,
                                      not over environment and command line

            Client of a running database (graindb COMMAND --help has the options):
              graindb COMMAND [--endpoint URL] [--json] [options]
            {Verbs.Summary}

            Offline tools:
              graindb wal inspect DIR   print the log in DIR
              graindb wal verify DIR    check the log in DIR
              graindb wal replay DIR    move the journal of a stopped node to the logs of its ranges

              graindb migrate-membership --node NAME [--data DIR] [--region NAME]
                                        change a stopped database over to its own membership
              graindb recover --node NAME [--data DIR] [--region NAME] [--lost NODES] [--confirm PLAN]
                                        recover a catalog that has lost its majority, on a stopped node
              graindb --help | --version

            You can also give each setting in the GrainDb section of a configuration file, or in the environment
            (GrainDb__SiloPort=11111).
            Exit codes: 0 stopped by an operator, 1 failed while running or wal verify found problems, 2 did not start.
            Exit codes of the client: 0 done, 1 the result is no, 2 wrong command line or file,
              3 refused or unreachable, 4 outcome unknown.
            """;

    public static string Version
    {
        get
        {
            var version = typeof(Usage)
                .Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!
                .InformationalVersion;
            var metadata = version.IndexOf('+', StringComparison.Ordinal);
            return $"graindb {(metadata < 0 ? version : version[..metadata])}";
        }
    }

    private static string Options(SettingScope scope) =>
        string.Join(
            '\n',
            Settings.All.Where(setting => setting.Scope == scope && setting.Option is not null).Select(Describe)
        );

    private static string Describe(Setting setting)
    {
        var option = $"    {setting.Option} {setting.Placeholder}".PadRight(HelpColumn - 2) + "  ";
        return option
            + setting.Help.Replace("\n", "\n" + new string(' ', HelpColumn), StringComparison.Ordinal)
            + setting.Default switch
            {
                null => "",
                "" => " (none)",
                var text => $" ({text}{(setting.DefaultOfNode is { } other ? $"; with --node {other}" : "")})",
            };
    }
}
