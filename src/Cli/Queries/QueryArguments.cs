using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using GrainDb.Cli.Printing;
using GrainDb.Cli.Running;
using GrainDb.Interfaces.Queries;

namespace GrainDb.Cli.Queries;

/// <summary>Reads conditions and fields from the command line. The database checks their meaning.</summary>
internal static partial class QueryArguments
{
    private const string Text = @"""([^""\\]|\\.)*""";

    private static readonly JsonDocumentOptions Strict = new() { AllowDuplicateProperties = false };

    public static bool IsPlain(string path) => !FindSign(path).Success;

    public static JsonObject ReadField(string option, string text) =>
        text.StartsWith('{') ? Parse(option, text)!.AsObject() : new() { ["path"] = CheckPath(option, text) };

    public static JsonObject ReadCondition(string text)
    {
        try
        {
            return JsonNode.Parse(FilterParser.ToJson(text))!.AsObject();
        }
        catch (FormatException wrong)
        {
            throw new VerbException($"--where {Shown.Cut(text)}: {wrong.Message}");
        }
    }

    private static Match FindSign(string path) => StrangeSign.Match(Brackets.Replace(path, "[]"));

    /// <summary>The database would take them as a part of the name, and find nothing.</summary>
    private static string CheckPath(string option, string path) =>
        FindSign(path) is { Success: true } sign
            ? throw new VerbException(
                $"{option} has {sign.Value.Trim()} in the path {path}. Write such a name as $[\"any name\"]."
            )
            : path;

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
                $$"""{{option}} has {{json}}, which is not JSON. A field is like {"path":"$.sent","as":"time"}."""
            );
        }
    }

    [GeneratedRegex($@"\[(\*|{Text})\]", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 5000)]
    private static partial Regex Brackets { get; }

    [GeneratedRegex(@"[""'`~^*|&!]|\s\$|(?<=.)[$%?+:/@-]$", RegexOptions.None, matchTimeoutMilliseconds: 5000)]
    private static partial Regex StrangeSign { get; }
}
