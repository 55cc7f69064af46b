using System.CommandLine;
using System.Text.Json;
using GrainDb.Cli.Data;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Cluster;

internal sealed class RingVerb : KeyspaceVerb
{
    private readonly Argument<string?> _key = new("KEY")
    {
        Description = "Show the range, leader and replicas of this key instead.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    public RingVerb()
        : base(
            "ring",
            """
            Show each node's share of the ring, or where a key is stored.
            Example: graindb ring orders/17
            """
        ) => Add(_key);

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var key = context.Get(_key);
        var path = key is null
            ? "/v1/ring"
            : $"/v1/ring/locate?keyspace={Uri.EscapeDataString(KeyspaceName(context))}&"
                + $"key64={ToKey(context, key).ToBase64()}";
        var answer = await context.Connection.GetAsync(path, cancellationToken);
        if (context.Output.IsJson)
            context.Output.Json(answer);
        else if (key is null)
            PrintRing(context.Output, answer);
        else
            PrintPlace(context.Output, answer);
        return ExitCode.Success;
    }

    private static void PrintRing(Output output, JsonElement ring)
    {
        using var table = output.Table("NODE", "REGION", "STATE", "WEIGHT", "SHARE");
        foreach (var region in ring.Items("regions"))
        {
            foreach (var node in region.Items("nodes"))
                table.Add(
                    node.Text("name"),
                    region.Text("name"),
                    node.Text("state"),
                    node.Text("weight"),
                    $"{node.Number("share"):0.0%}"
                );
        }
    }

    private static void PrintPlace(Output output, JsonElement place)
    {
        using var table = output.Table("KEYSPACE", "RANGE", "LEADER", "REPLICAS");
        table.Add(
            place.Text("keyspace"),
            place.Text("range"),
            place.Text("leader") is { Length: > 0 } leader ? leader : "-",
            string.Join(", ", place.Items("replicas"))
        );
    }
}
