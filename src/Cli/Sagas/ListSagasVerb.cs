using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Client.Remote;

namespace GrainDb.Cli.Sagas;

internal sealed class ListSagasVerb : SagaVerb
{
    private static readonly string[] TimeFormats = ["yyyy-MM-dd", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK"];

    private readonly Option<string> _status = OptionTypes.Text(
        "--status",
        "STATUS",
        "Only these statuses, separated by commas. stuck means stuckForward and stuckBackward."
    );
    private readonly Option<string> _definition = OptionTypes.Text("--definition", "NAME", "Only of this definition.");
    private readonly Option<int?> _version = OptionTypes.Count("--definition-version", "Only of this version.");
    private readonly Option<string> _prefix = OptionTypes.Text("--prefix", "PREFIX", "Only ids that begin with this.");
    private readonly Option<DateTimeOffset?> _since = new("--since")
    {
        Description = "Only those that started then or later, like 2027-01-31 (local) or 2027-01-31T08:00:00Z.",
        HelpName = "TIME",
        CustomParser = ParseTime,
    };
    private readonly Option<string> _step = OptionTypes.Text("--step", "STEP", "Only at this step.");
    private readonly Option<TimeSpan?> _olderThan = OptionTypes.Duration(
        "--older-than",
        "Only those that started longer ago, like 15m or 7d."
    );
    private readonly Option<string> _region = OptionTypes.Text("--region", "REGION", "Only of this region.");
    private readonly Option<int?> _limit = OptionTypes.Count("--limit", "At most this many sagas.");

    public ListSagasVerb()
        : base(
            "list",
            """
            List sagas, running and ended, newest first.
            Example: graindb saga list --status stuck
            """
        )
    {
        Add(_status);
        Add(_definition);
        Add(_version);
        Add(_prefix);
        Add(_step);
        Add(_since);
        Add(_olderThan);
        Add(_region);
        Add(_limit);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var filter = new SagaFilter
        {
            Status = context.Get(_status),
            Definition = context.Get(_definition),
            Version = context.Get(_version),
            Prefix = context.Get(_prefix),
            Since = context.Get(_since),
            Step = context.Get(_step),
            OlderThan = context.Get(_olderThan),
            Region = context.Get(_region),
        };
        using var table = context.Output.Table("ID", "DEFINITION", "VERSION", "STATUS", "STEP", "STARTED", "REASON");
        var left = context.Get(_limit) ?? int.MaxValue;
        string? cursor = null;
        do
        {
            var page = await context.Connection.ReadAsync(SagaCalls.List(filter, cursor), cancellationToken);
            var sagas = page.Items("items");
            foreach (var saga in sagas.Take(left))
            {
                if (context.Output.IsJson)
                    context.Output.Json(saga);
                else
                    table.Add(
                        saga.Text("id"),
                        saga.Text("definition"),
                        saga.Text("version"),
                        StatusOf(saga),
                        saga.Text("step"),
                        saga.Text("startedAt"),
                        Shown.Cut(saga.Text("reason"))
                    );
            }

            left -= sagas.Count;
            cursor = page.Text("cursor");
        } while (cursor.Length > 0 && left > 0);
        return ExitCode.Success;
    }

    private static DateTimeOffset? ParseTime(ArgumentResult result)
    {
        var text = result.Tokens[0].Value;
        if (DateTimeOffset.TryParseExact(text, TimeFormats, CultureInfo.InvariantCulture, default, out var time))
            return time;
        result.AddError(
            $"--since is '{text}'; it must be a date like 2027-01-31, or a time like 2027-01-31T08:00:00Z."
        );
        return null;
    }
}
