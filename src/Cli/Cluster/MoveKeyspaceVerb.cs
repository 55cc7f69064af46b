using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;

namespace GrainDb.Cli.Cluster;

internal sealed class MoveKeyspaceVerb : Verb
{
    private readonly Argument<string> _name = new("NAME") { Description = "The keyspace." };
    private readonly Option<bool> _commit = OptionTypes.Flag("--commit", "Make the change.");
    private readonly Option<bool> _noWait = Operations.NoWaitOption();
    private readonly RegionOptions _regions;

    public MoveKeyspaceVerb()
        : base(
            "move",
            """
            Show what other regions would cost a keyspace, or move it there.
            The options replace all its rules. Nothing moves without --commit.
            Example: graindb keyspace move accounts --home eu --survive region
            """
        )
    {
        Add(_name);
        _regions = new RegionOptions(this);
        Add(_commit);
        Add(_noWait);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var path = $"/v1/keyspaces/{UrlPath.Segment(context.Get(_name)!)}";
        var body = new
        {
            regions = _regions.Read(context)
                ?? throw new VerbException("Give --home, or --in for an eventual keyspace."),
        };
        var present = await context.Connection.GetAsync(path, cancellationToken);
        var dropped = DroppedSetting.Between(
            present.Member("regions"),
            JsonSerializer.SerializeToElement(body.regions)
        );
        if (context.Get(_commit))
        {
            var changed = await context.Connection.ChangeAsync(HttpMethod.Patch, path, body, cancellationToken);
            dropped.ForEach(setting => context.Output.Note($"This drops {setting.Describe()}."));
            return await Operations.FollowAsync(
                context,
                changed.Text("operation"),
                begun: null,
                !context.Get(_noWait),
                cancellationToken,
                WithDropped
            );
        }

        var plan = await context.Connection.ReadAsync(
            Call.Harmless(
                HttpMethod.Post,
                $"{path}/plan",
                JsonSerializer.SerializeToUtf8Bytes(body),
                Connection.JsonType
            ),
            cancellationToken
        );
        if (context.Output.IsJson)
            context.Output.Json(WithDropped(plan));
        else
            Print(context.Output, plan, dropped);
        return ExitCode.Success;

        object WithDropped(JsonElement answer)
        {
            var document = JsonObject.Create(answer)!;
            document["dropped"] = JsonSerializer.SerializeToNode(dropped, JsonSerializerOptions.Web);
            return document;
        }
    }

    private static void Print(Output output, JsonElement plan, List<DroppedSetting> dropped)
    {
        using (var table = output.Table("WHEN", "KEYS", "ROUND TRIPS OF A WRITE, ASKED IN"))
        {
            foreach (var (when, member) in new[] { ("now", "writesBefore"), ("after", "writesAfter") })
            {
                foreach (var cost in plan.Items(member))
                    table.Add(
                        when,
                        $"{cost.Text("prefix")}*",
                        string.Join(
                            ", ",
                            cost.Member("roundTrips")
                                .EnumerateObject()
                                .Select(region => $"{region.Name} {region.Value}")
                        )
                    );
            }
        }

        output.Line();
        output.Line(
            $"This would make {Shown.Count((long)plan.Number("splits"), "split")} and change "
                + $"{Shown.Count(plan.Items("moves").Count, "range")}. It would send up to "
                + $"{Shown.Size(plan.Number("forecastBytes"))}, in about {plan.Number("forecastSeconds")} s."
        );
        foreach (var warning in plan.Items("warnings"))
            output.Line(warning.GetString()!);
        dropped.ForEach(setting => output.Line($"It would drop {setting.Describe()}."));
        output.Line("To carry it out, add --commit.");
    }
}
