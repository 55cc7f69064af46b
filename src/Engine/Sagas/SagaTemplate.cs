using System.Text.Json;
using System.Text.Json.Nodes;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// Builds a step's input from a template: any JSON, in which a string that begins with <c>$.</c> is replaced by a value
/// of the saga. <c>$.id</c>, <c>$.input.…</c>, <c>$.steps.{name}.…</c> (the output of an earlier step) and
/// <c>$.signals.{name}.…</c> are possible, and <c>[n]</c> takes an element of an array. <c>$$</c> at the beginning
/// stands for a single <c>$</c>. Missing values become null.
/// </summary>
internal static class SagaTemplate
{
    private const int MaxDepth = 32;

    /// <summary>Limited because each reference can insert a whole output.</summary>
    private const int MaxReferences = 100;

    /// <summary>Returns what is wrong with a template, given the earlier steps whose outputs it may use.</summary>
    public static IEnumerable<string> FindProblems(JsonElement template, IEnumerable<string> earlierSteps)
    {
        if (template.ValueKind == JsonValueKind.Undefined)
            return [];
        var known = earlierSteps.ToHashSet(StringComparer.Ordinal);
        var problems = new List<string>();
        Check(template, known, problems, MaxDepth);
        if (Texts(template).Count(text => SagaPath.Of(text) is not null) is var references and > MaxReferences)
            problems.Add($"it refers to {references} values of the saga; the limit is {MaxReferences}");
        return problems;
    }

    /// <summary>Builds the input.</summary>
    /// <param name="template">The template; undefined for the saga's unchanged input.</param>
    /// <param name="state">The saga's present state.</param>
    public static JsonElement Fill(JsonElement template, SagaState state)
    {
        if (template.ValueKind == JsonValueKind.Undefined)
            return state.Input;
        return JsonSerializer.SerializeToElement(Fill(template, path => path.Resolve(state)), SagaJson.Options);
    }

    /// <summary>Returns the strings that look like paths, and cannot give what their author means.</summary>
    internal static IEnumerable<string> FindUnsupported(JsonElement template) =>
        Texts(template)
            .Select(text =>
                text.StartsWith("$[", StringComparison.Ordinal)
                    ? $"'{text}' is not supported; begin a path with $. and a text with $$"
                    : SagaPath.Of(text)?.FindUnsupported()
            )
            .OfType<string>();

    /// <summary>Returns the strings among the values of a template.</summary>
    internal static IEnumerable<string> Texts(JsonElement element) =>
        element.ValueKind switch
        {
            JsonValueKind.Object => element.EnumerateObject().SelectMany(member => Texts(member.Value)),
            JsonValueKind.Array => element.EnumerateArray().SelectMany(Texts),
            JsonValueKind.String => [element.GetString()!],
            _ => [],
        };

    private static void Check(JsonElement element, HashSet<string> known, List<string> problems, int depth)
    {
        if (depth == 0)
        {
            problems.Add($"it is nested deeper than {MaxDepth} levels");
            return;
        }

        switch (element.ValueKind)
        {
            case JsonValueKind.Object:
                foreach (var member in element.EnumerateObject())
                    Check(member.Value, known, problems, depth - 1);
                break;
            case JsonValueKind.Array:
                foreach (var item in element.EnumerateArray())
                    Check(item, known, problems, depth - 1);
                break;
            case JsonValueKind.String when SagaPath.Of(element.GetString()!)?.FindProblem(known) is { } problem:
                problems.Add(problem);
                break;
        }
    }

    private static JsonNode? Fill(JsonElement element, Func<SagaPath, JsonElement> resolve) =>
        element.ValueKind switch
        {
            JsonValueKind.Object => new JsonObject(
                element
                    .EnumerateObject()
                    .Select(member => KeyValuePair.Create(member.Name, Fill(member.Value, resolve)))
            ),
            JsonValueKind.Array => new JsonArray([.. element.EnumerateArray().Select(item => Fill(item, resolve))]),
            JsonValueKind.String when element.GetString() is { } text => SagaPath.Of(text) is { } path
                ? ToNode(resolve(path))
                : JsonValue.Create(text.StartsWith("$$", StringComparison.Ordinal) ? text[1..] : text),
            _ => ToNode(element),
        };

    private static JsonNode? ToNode(JsonElement element) =>
        element.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null
            ? null
            : JsonNode.Parse(element.GetRawText());
}
