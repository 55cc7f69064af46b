using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using GrainDb.Cli.Running;
using GrainDb.Client.Core.Queries;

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
        if (text.TrimStart().StartsWith('{'))
            return Parse("--where", text)!.AsObject();
        var found = Comparison.Matches(text);
        if (found.Count == 0 || found.Sum(each => each.Length) < text.Length)
            throw new VerbException(
                $"--where {text} needs a path, one of = != < <= > >= and a JSON value, as in '$.total >= 100'. "
                    + "Join several with and. Text needs double quotes."
            );
        return Conditions.Join("and", found.Select(each => ReadComparison(each.Groups)));
    }

    private static Match FindSign(string path) => StrangeSign.Match(Brackets.Replace(path, "[]"));

    /// <summary>The database would take them as a part of the name, and find nothing.</summary>
    private static string CheckPath(string option, string path) =>
        FindSign(path) is { Success: true } sign
            ? throw new VerbException(
                $"{option} has {sign.Value.Trim()} in the path {path}. Write such a name as $[\"any name\"], and "
                    + """other operators as JSON: {"path":"$.name","contains":"a"}."""
            )
            : path;

    private static JsonObject ReadComparison(GroupCollection parts)
    {
        var word = parts["sign"].Value switch
        {
            "!=" => "ne",
            "<" => "lt",
            "<=" => "lte",
            ">" => "gt",
            ">=" => "gte",
            _ => "eq",
        };
        return new()
        {
            ["path"] = CheckPath("--where", parts["path"].Value.Trim()),
            [word] = Parse("--where", parts["value"].Value.Trim()),
        };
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
        $$"""\G(?<path>(?>\[{{Text}}\]|(?!!=)[^<>=])+)(?<sign>[!<>=]=|[<>=])\s*"""
            + $$"""(?<value>{{Text}}|[^\s"]+)(\s+(?i:and)\s+(?=\S)|\s*$)""",
        RegexOptions.ExplicitCapture | RegexOptions.Singleline,
        matchTimeoutMilliseconds: 5000
    )]
    private static partial Regex Comparison { get; }

    [GeneratedRegex($@"\[(\*|{Text})\]", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 5000)]
    private static partial Regex Brackets { get; }

    [GeneratedRegex(@"[""'`~^*|&!]|\s\$|(?<=.)[$%?+:/@-]$", RegexOptions.None, matchTimeoutMilliseconds: 5000)]
    private static partial Regex StrangeSign { get; }
}
