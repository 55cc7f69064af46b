using System.Text.Json;
using GrainDb.Cli.Data;
using GrainDb.Cli.Running;
using GrainDb.Client.Http;

namespace GrainDb.Cli.Queries;

internal sealed class ListIndexesVerb()
    : KeyspaceVerb(
        "list",
        "List the indexes of a keyspace, with their state and lag.\nExample: graindb index list -k shop"
    )
{
    /// <summary>A field as <c>--field</c> takes it.</summary>
    public static string Show(JsonElement field) =>
        field.GetPropertyCount() == 1 && QueryArguments.IsPlain(field.Text("path"))
            ? field.Text("path")
            : field.GetRawText();

    protected override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var list = await context.Connection.GetAsync(
            $"/v1/keyspaces/{UrlPath.Segment(KeyspaceName(context))}/indexes",
            cancellationToken
        );
        using var table = context.Output.Table("NAME", "STATE", "LAG", "KEYS", "FIELDS");
        foreach (var index in list.Items("indexes"))
        {
            if (context.Output.IsJson)
                context.Output.Json(index);
            else
                table.Add(
                    index.Text("name"),
                    index.Text("state"),
                    $"{index.Text("lagMs")} ms",
                    $"{index.Text("prefix")}{index.Text("prefix64")}*{index.Text("suffix")}",
                    string.Join(' ', index.Items("fields").Select(Show))
                );
            if (index.Text("problem") is [_, ..] problem)
                context.Output.Note($"Index {index.Text("name")} falls behind: {problem}");
            if (index.TryGetProperty("widening", out _))
                context.Output.Note(
                    $"Index {index.Text("name")} still lacks entries for typed queries. "
                        + "It adds them by itself once all nodes are upgraded."
                );
        }

        return ExitCode.Success;
    }
}
