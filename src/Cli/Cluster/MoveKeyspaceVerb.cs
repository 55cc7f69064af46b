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
    private readonly Option<string[]> _droppedRules = new("--drop-rule")
    {
        HelpName = "PREFIX",
        Description = "Remove a rule, so that its keys move to the home of the others; can be repeated.",
    };
    private readonly Option<string[]> _droppedReaders = new("--drop-reader")
    {
        HelpName = "[PREFIX=]REGION",
        Description = "Remove a read replica of the keyspace, or of a rule; can be repeated.",
    };
    private readonly Option<string[]> _droppedCopies = new("--drop-region")
    {
        HelpName = "REGION",
        Description = "Take an eventual keyspace out of a region; can be repeated.",
    };

    public MoveKeyspaceVerb()
        : base(
            "move",
            """
            Show what other regions would cost a keyspace, or move it there.
            What the options do not name stays. Nothing moves without --commit.
            Example: graindb keyspace move accounts --home eu --survive region
            """
        )
    {
        Add(_name);
        _regions = new RegionOptions(this);
        Add(_droppedRules);
        Add(_droppedReaders);
        Add(_droppedCopies);
        Add(_commit);
        Add(_noWait);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var name = UrlPath.Segment(context.Get(_name)!);
        var path = $"/v1/keyspaces/{name}";
        var change = _regions.Read(context) with
        {
            DroppedRules = context.Get(_droppedRules) ?? [],
            DroppedReaders = context.Get(_droppedReaders) ?? [],
            DroppedCopies = context.Get(_droppedCopies) ?? [],
        };
        if (!change.IsForStrong && !change.IsForEventual)
            throw new VerbException("Name the change, as with --home or --reader, or --in for an eventual keyspace.");

        var keyspace = await context.Connection.GetAsync(path, cancellationToken);
        var isEventual = keyspace.Text("family") == "eventual";
        if (isEventual ? change.IsForStrong : change.IsForEventual)
            throw new VerbException(
                $"The keyspace is {keyspace.Text("family")}. --in and --drop-region are for eventual keyspaces, "
                    + "and the other options for strong ones."
            );
        var present = keyspace.Member("regions");
        if (present.ValueKind == JsonValueKind.Undefined)
        {
            var region = await FindRegionAsync(context.Connection, name, cancellationToken);
            present = isEventual
                ? JsonSerializer.SerializeToElement(new[] { region })
                : JsonSerializer.SerializeToElement(
                    new Placement(null, region, Placement.SurviveNode, []) { Rules = [] }
                );
        }

        var (regions, description, isFutile) = isEventual
            ? ChangeCopies(change, present)
            : ChangeHomes(change, present);
        if (isFutile && context.Get(_commit))
            throw new VerbException(
                $"This changes nothing, because what the options leave out stays: {description}. "
                    + "To remove something, give --drop-rule, --drop-reader, --drop-region or --survive node."
            );
        var body = new { regions };
        if (context.Get(_commit))
        {
            var changed = await context.Connection.ChangeAsync(HttpMethod.Patch, path, body, cancellationToken);
            context.Output.Note($"Afterwards: {description}.");
            return await Operations.FollowAsync(
                context,
                changed.Text("operation"),
                begun: null,
                !context.Get(_noWait),
                cancellationToken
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
        {
            var document = JsonObject.Create(plan)!;
            document["regions"] = JsonSerializer.SerializeToNode(regions);
            context.Output.Json(document);
        }
        else
        {
            Print(context.Output, plan, description);
        }

        return ExitCode.Success;
    }

    private static Result ChangeCopies(RegionChange change, JsonElement present)
    {
        var before = present.Deserialize<string[]>()!;
        var after = change.ApplyTo(before);
        var isFutile = after.SequenceEqual(before) && after.Length > change.Copies.Length;
        return new(after, $"all keys in {string.Join(" and ", after)}", isFutile);
    }

    private static Result ChangeHomes(RegionChange change, JsonElement present)
    {
        var after = change.ApplyTo(Placement.Of(present));
        var isFutile =
            change.Home is not null
            && change.LeavesUnnamed(after)
            && JsonElement.DeepEquals(JsonSerializer.SerializeToElement(after), present);
        return new(after, after.Describe(), isFutile);
    }

    /// <summary>A keyspace that names no region is in the one in which it was created.</summary>
    private static async Task<string> FindRegionAsync(
        Connection connection,
        string keyspace,
        CancellationToken cancellationToken
    )
    {
        var ranges = await connection.GetAsync($"/v1/ranges?keyspace={keyspace}", cancellationToken);
        var node = ranges.Items("ranges")[0].Items("replicas")[0].Text("node");
        var regions = (await connection.GetAsync("/v1/regions", cancellationToken)).Items("regions");
        return regions.Find(region => region.Items("nodes").Exists(each => each.Text("name") == node)).Text("name");
    }

    private static void Print(Output output, JsonElement plan, string description)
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
        output.Line($"Afterwards: {description}.");
        output.Line("To carry it out, add --commit.");
    }

    /// <param name="Regions">The member <c>regions</c> of the request.</param>
    /// <param name="Description">The same in words.</param>
    /// <param name="IsFutile">
    /// Whether the options repeat a part of the regions and change nothing. Their user then means to drop the rest.
    /// </param>
    private sealed record Result(object Regions, string Description, bool IsFutile);
}
