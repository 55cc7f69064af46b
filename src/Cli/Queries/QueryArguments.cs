using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Queries;

/// <summary>Reads conditions and fields from the command line. The database checks their meaning.</summary>
internal static partial class QueryArguments
{
    private static readonly JsonDocumentOptions Strict = new() { AllowDuplicateProperties = false };

    public static JsonObject ReadField(string option, string text) =>
        text.StartsWith('{') ? Parse(option, text)!.AsObject() : new() { ["path"] = text };

    public static JsonObject ReadCondition(string text)
    {
        if (text.TrimStart().StartsWith('{'))
            return Parse("--where", text)!.AsObject();
        if (
            Comparison.Match(text) is not { Success: true, Groups: var parts }
            || parts["path"].Value.Trim().Contains(" $", StringComparison.Ordinal)
        )
            throw new VerbException(
                $"--where {text} needs a path, one of = != < <= > >= and a JSON value, as in '$.total >= 100'."
            );
        var word = parts["sign"].Value switch
        {
            "!=" => "ne",
            "<" => "lt",
            "<=" => "lte",
            ">" => "gt",
            ">=" => "gte",
            _ => "eq",
        };
        return new() { ["path"] = parts["path"].Value.Trim(), [word] = Parse("--where", parts["value"].Value.Trim()) };
    }

    private static JsonNode? Parse(string option, string json)
    {
        try
        {
            var node = JsonNode.Parse(json, documentOptions: Strict);
            _ = node?.ToJsonString(); // only this finds half of a surrogate pair
            return node;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            throw new VerbException(
                $"{option} has {json}, which is not JSON. Text needs double quotes, as in '$.name = \"ada\"'."
            );
        }
    }

    [GeneratedRegex(
        "^(?<path>.*?)(?<sign>[!<>=]=|[<>=])(?<value>.*)$",
        RegexOptions.ExplicitCapture | RegexOptions.Singleline,
        matchTimeoutMilliseconds: 5000
    )]
    private static partial Regex Comparison { get; }
}
