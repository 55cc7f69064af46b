using System.CommandLine;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;

namespace GrainDb.Cli.Cluster;

internal sealed class CreateKeyspaceVerb : Verb
{
    private readonly Argument<string> _name = new("NAME") { Description = "The keyspace." };
    private readonly Option<string> _eventual = OptionTypes.Text(
        "--eventual",
        "POLICY",
        "An eventual keyspace with this policy for conflicts, like siblings, lww or crdt:counter."
    );
    private readonly RegionOptions _regions;

    public CreateKeyspaceVerb()
        : base(
            "create",
            """
            Create a keyspace, unless it exists with these settings.
            Example: graindb keyspace create accounts --home eu --reader us --rule us/=us,eu
            """
        )
    {
        Add(_name);
        Add(_eventual);
        _regions = new RegionOptions(this);
    }

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var (name, conflict) = (context.Get(_name)!, context.Get(_eventual));
        var body = new Dictionary<string, object?>(StringComparer.Ordinal)
        {
            ["family"] = conflict is null ? "strong" : "eventual",
            ["conflict"] = conflict,
        };
        if (RegionsOf(_regions.Read(context)) is { } regions)
            body["regions"] = regions;
        var keyspace = await context.Connection.ChangeAsync(
            HttpMethod.Put,
            $"/v1/keyspaces/{UrlPath.Segment(name)}",
            body,
            cancellationToken
        );
        context.Output.Result(keyspace, $"Keyspace {name} is ready.");
        return ExitCode.Success;
    }

    /// <summary>The member <c>regions</c> of the request; null if no option was given.</summary>
    private static object? RegionsOf(RegionChange options)
    {
        if (!options.IsForStrong)
            return options.IsForEventual ? options.Copies : null;
        if (options.Home is null)
            throw new VerbException("--survive, --reader and --rule need --home.");
        if (options.IsForEventual)
            throw new VerbException("--home is for strong keyspaces and --in for eventual ones; give one of them.");
        return options.ApplyTo(new Placement(Prefix: null, options.Home, Placement.SurviveNode, Readers: []));
    }
}
