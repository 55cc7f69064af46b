using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;

namespace GrainDb.Cli.Cluster;

internal sealed class FailoverVerb : Verb
{
    private readonly Argument<string> _region = new("REGION") { Description = "The old home." };
    private readonly Option<string> _to = OptionTypes.Text("--to", "REGION", "The new home. Required.");
    private readonly Option<string> _keyspace = OptionTypes.Text("--keyspace", "NAME", "Only this keyspace.");
    private readonly Option<bool> _force = OptionTypes.Flag(
        "--force",
        "The region is lost. Shows what a failover would lose."
    );
    private readonly Option<string> _acceptLoss = OptionTypes.Text(
        "--accept-loss-after",
        "TIMESTAMP",
        "With --force: fail over, and lose all later writes."
    );
    private readonly Option<string> _leaveOut = OptionTypes.Text(
        "--leave-out",
        "RANGES",
        "With --force: ids of ranges that are not failed over, separated by commas."
    );
    private readonly Option<bool> _noWait = Operations.NoWaitOption();

    public FailoverVerb()
        : base(
            "failover",
            """
            Give the keyspaces of a region another home.
            Without --force both regions must respond, and nothing is lost.
            Example: graindb failover eu --to us
            """
        )
    {
        Add(_region);
        Add(_to);
        Add(_keyspace);
        Add(_force);
        Add(_acceptLoss);
        Add(_leaveOut);
        Add(_noWait);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var (isForced, acceptLossAfter) = (context.Get(_force), context.Get(_acceptLoss));
        if (!isForced && acceptLossAfter is not null)
            throw new VerbException("--accept-loss-after needs --force.");
        var leaveOut = context.Get(_leaveOut)?.Split(',').Select(ParseRange).ToArray();
        if (!isForced && leaveOut is not null)
            throw new VerbException("--leave-out needs --force.");
        var to = context.Get(_to) ?? throw new VerbException("Name the new home with --to.");
        var body = new
        {
            mode = isForced ? "forced" : "planned",
            to,
            keyspace = context.Get(_keyspace),
            acceptLossAfter,
            leaveOut,
        };
        var answer = await context.Connection.ChangeAsync(
            HttpMethod.Post,
            $"/v1/regions/{UrlPath.Segment(context.Get(_region))}/failover",
            body,
            cancellationToken
        );
        if (!isForced || acceptLossAfter is not null)
            return await Operations.FollowAsync(
                context,
                answer.Text("id"),
                answer,
                !context.Get(_noWait),
                cancellationToken
            );
        if (context.Output.IsJson)
            context.Output.Json(answer);
        else
            Print(context.Output, answer);
        return ExitCode.Success;
    }

    private static long ParseRange(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var range)
            ? range
            : throw new VerbException($"--leave-out has '{text}'; it must be ids of ranges, like 7,12.");

    private static void Print(Output output, JsonElement preview)
    {
        using (var table = output.Table("KEYSPACE", "RANGES", "KNOWN LOST WRITES"))
        {
            foreach (var keyspace in preview.Items("keyspaces"))
                table.Add(keyspace.Text("name"), keyspace.Text("ranges"), keyspace.Text("knownLostWrites"));
        }

        output.Line();
        output.Line(
            $"All writes after {preview.Text("at")} would be lost, "
                + $"and {Shown.Count(preview.Items("tornTransactions").Count, "known transaction")} torn. "
                + "--json has the details."
        );
        foreach (var warning in preview.Items("warnings"))
            output.Line(warning.GetString()!);
        var left = string.Join(',', preview.Items("withoutReader").Select(range => range.Text("range")));
        output.Line(
            "To fail over, add --accept-loss-after "
                + $"{preview.Text("acceptLossAfter")}{(left.Length == 0 ? "" : " --leave-out " + left)}."
        );
    }
}
