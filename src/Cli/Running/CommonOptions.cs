using System.CommandLine;
using GrainDb.Cli.Printing;
using GrainDb.Client;

namespace GrainDb.Cli.Running;

/// <summary>
/// The options and variables of all verbs. The API key has no option, because other users of a machine can read command
/// lines.
/// </summary>
internal sealed class CommonOptions
{
    public const string EndpointVariable = "GRAINDB_ENDPOINT";
    public const string KeyVariable = "GRAINDB_KEY";
    public const string CaVariable = "GRAINDB_CA";
    private const string DefaultEndpoint = "http://localhost:8080";

    public static readonly TimeSpan UsualTimeout = TimeSpan.FromSeconds(10);
    public static readonly TimeSpan LongestTimeout = TimeSpan.FromSeconds(60);

    private readonly Option<string> _endpoint = new("--endpoint")
    {
        HelpName = "URL",
        Description =
            $"Nodes to ask, separated by commas. Default: {EndpointVariable}, else {DefaultEndpoint}. "
            + $"{KeyVariable} holds the API key.",
    };

    private readonly Option<string> _ca = OptionTypes.Text(
        "--ca",
        "FILE",
        $"The authority to trust for HTTPS, as PEM. Default: {CaVariable}, else those of the system."
    );
    private readonly Option<TimeSpan?> _timeout = OptionTypes.Duration(
        "--timeout",
        "Timeout of each request with its retries, at most 60s. Default: 10s; for import and export 60s."
    );
    private readonly Option<bool> _json = OptionTypes.Flag("--json", "Print JSON for scripts, one document a line.");

    public CommonOptions(Command root)
    {
        foreach (var option in new Option[] { _endpoint, _ca, _timeout, _json })
        {
            option.Recursive = true;
            root.Add(option);
        }
    }

    public static bool Has(string argument) =>
        argument.Split('=')[0] is "--endpoint" or "--ca" or "--timeout" or "--json";

    public bool IsJson(ParseResult parsed) => parsed.GetValue(_json);

    public Connection Connect(ParseResult parsed, Shell shell, TimeSpan defaultTimeout)
    {
        var endpoints = parsed.GetValue(_endpoint) ?? Read(EndpointVariable) ?? DefaultEndpoint;
        var key = Read(KeyVariable);
        if (key.AsSpan().ContainsAnyExceptInRange('!', '~'))
            throw new VerbException(
                $"{KeyVariable} has spaces or characters other than ASCII; it must hold the API key alone."
            );
        var timeout = parsed.GetValue(_timeout) ?? defaultTimeout;
        if (timeout > LongestTimeout)
            throw new VerbException($"--timeout is {timeout.TotalSeconds}s; it can be at most 60s.");
        return new Connection(
            new GrainDbClientOptions
            {
                Endpoints = endpoints.Split(
                    ',',
                    StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries
                ),
                ApiKey = key,
                CaFile = parsed.GetValue(_ca) ?? Read(CaVariable),
                Timeout = timeout,
                PreferNearest = false, // most runs end before a measurement would
            }
        );

        string? Read(string name) => shell.Variable(name)?.Trim() is { Length: > 0 } value ? value : null;
    }
}
