using System.Text.Json;
using System.Text.Json.Nodes;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// Builds a step's input from a template: any JSON, in which a string that begins with <c>$.</c> is replaced by a value
/// of the saga. <c>$.id</c>, <c>$.input.…</c>, <c>$.steps.{name}.…</c> (the output of an earlier step) and
/// <c>$.signals.{name}.…</c> are possible. <c>$$</c> at the beginning stands for a single <c>$</c>. Missing values
/// become null.
/// </summary>
public static class SagaTemplate
{
    private const int MaxDepth = 32;

    /// <summary>Limited because each reference can insert a whole output.</summary>
    private const int MaxReferences = 100;

    /// <summary>Returns what is wrong with a template, given the earlier steps whose outputs it may use.</summary>
    public static IEnumerable<string> FindProblems(JsonElement template, IEnumerable<string> earlierSteps)
    {
        ArgumentNullException.ThrowIfNull(earlierSteps);
        if (template.ValueKind == JsonValueKind.Undefined)
            return [];
        var known = earlierSteps.ToHashSet(StringComparer.Ordinal);
        var problems = new List<string>();
        Check(template, known, problems, MaxDepth);
        if (CountReferences(template) is var references and > MaxReferences)
            problems.Add($"it refers to {references} values of the saga; the limit is {MaxReferences}");
        return problems;
    }

    /// <summary>Builds the input.</summary>
    /// <param name="template">The template; undefined for the saga's unchanged input.</param>
    /// <param name="state">The saga's present state.</param>
    public static JsonElement Fill(JsonElement template, SagaState state)
    {
        ArgumentNullException.ThrowIfNull(state);
        if (template.ValueKind == JsonValueKind.Undefined)
            return state.Input;
        return JsonSerializer.SerializeToElement(Fill(template, path => Resolve(path, state)), SagaJson.Options);
    }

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
            case JsonValueKind.String when PathOf(element.GetString()!) is { } path:
                if (FindProblem(path, known) is { } problem)
                    problems.Add(problem);
                break;
        }
    }

    private static int CountReferences(JsonElement element) =>
        element.ValueKind switch
        {
            JsonValueKind.Object => element.EnumerateObject().Sum(member => CountReferences(member.Value)),
            JsonValueKind.Array => element.EnumerateArray().Sum(CountReferences),
            JsonValueKind.String => PathOf(element.GetString()!) is null ? 0 : 1,
            _ => 0,
        };

    private static string? FindProblem(string[] path, HashSet<string> known) =>
        path switch
        {
            ["id"] or ["input", ..] or ["signals", _, ..] => null,
            ["steps", var step, ..] => known.Contains(step) ? null : $"'{step}' is not an earlier step",
            _ => $"'$.{string.Join('.', path)}' is unknown; use $.id, $.input, $.steps.{{name}} or $.signals.{{name}}",
        };

    private static string[]? PathOf(string text) =>
        text.StartsWith("$.", StringComparison.Ordinal) ? text[2..].Split('.') : null;

    private static JsonNode? Fill(JsonElement element, Func<string[], JsonElement> resolve) =>
        element.ValueKind switch
        {
            JsonValueKind.Object => new JsonObject(
                element
                    .EnumerateObject()
                    .Select(member => KeyValuePair.Create(member.Name, Fill(member.Value, resolve)))
            ),
            JsonValueKind.Array => new JsonArray([.. element.EnumerateArray().Select(item => Fill(item, resolve))]),
            JsonValueKind.String when element.GetString() is { } text => PathOf(text) is { } path
                ? ToNode(resolve(path))
                : JsonValue.Create(text.StartsWith("$$", StringComparison.Ordinal) ? text[1..] : text),
            _ => ToNode(element),
        };

    private static JsonElement Resolve(string[] path, SagaState state)
    {
        var (found, rest) = path switch
        {
            ["id"] => (JsonSerializer.SerializeToElement(state.Id, SagaJson.Options), path[1..]),
            ["input", ..] => (state.Input, path[1..]),
            ["steps", var step, ..] => (state.OutputOf(step), path[2..]),
            ["signals", var signal, ..] => (state.PayloadOf(signal), path[2..]),
            _ => (default, []),
        };
        foreach (var name in rest)
        {
            if (found.ValueKind != JsonValueKind.Object || !found.TryGetProperty(name, out found))
                return default;
        }

        return found;
    }

    private static JsonNode? ToNode(JsonElement element) =>
        element.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null
            ? null
            : JsonNode.Parse(element.GetRawText());
}
