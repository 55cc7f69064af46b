using System.Buffers;
using System.Text.Json;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// Builds a step's input from a template: any JSON, in which a string that begins with <c>$.</c> is replaced by a value
/// of the saga. <c>$.id</c>, <c>$.input.…</c>, <c>$.steps.{name}.…</c> (the output of an earlier step) and
/// <c>$.signals.{name}.…</c> are possible, and <c>[n]</c> takes an element of an array. <c>$$</c> at the beginning
/// stands for a single <c>$</c>. Missing values become null, but see <see cref="FindMissing"/>.
/// </summary>
internal static class SagaTemplate
{
    private const int MaxDepth = 32;

    /// <summary>Limited because each reference can insert a whole output.</summary>
    private const int MaxReferences = 100;

    /// <summary>A filled template can be too deep for a step. The saga must read it to say so.</summary>
    private static readonly JsonDocumentOptions Filled = new() { MaxDepth = MaxDepth + SagaLimits.MaxDocumentDepth };

    /// <summary>Returns what is wrong with a template, given the earlier steps whose outputs it may use.</summary>
    public static IEnumerable<string> FindProblems(
        JsonElement template,
        IReadOnlySet<string> earlierSteps,
        bool isStrict
    )
    {
        if (template.ValueKind == JsonValueKind.Undefined)
            return [];
        var paths = Paths(template, isStrict).ToList();
        var problems = paths.Select(path => path.FindProblem(earlierSteps)).OfType<string>().ToList();
        if (!IsShallow(template, MaxDepth))
            problems.Add($"it is nested deeper than {MaxDepth} levels");
        if (paths.Count > MaxReferences)
            problems.Add($"it refers to {paths.Count} values of the saga; the limit is {MaxReferences}");
        return problems;
    }

    /// <summary>Builds the input.</summary>
    /// <param name="template">The template; undefined for the saga's unchanged input.</param>
    /// <param name="state">The saga's present state.</param>
    public static JsonElement Fill(JsonElement template, SagaState state)
    {
        if (template.ValueKind == JsonValueKind.Undefined)
            return state.Input;
        return Map(template, Write);

        void Write(Utf8JsonWriter writer, string text)
        {
            if (SagaPath.Of(text, state.Definition.IsStrict) is not { } path)
                writer.WriteStringValue(text.StartsWith("$$", StringComparison.Ordinal) ? text[1..] : text);
            else if (path.Resolve(state) is { ValueKind: not JsonValueKind.Undefined } value)
                value.WriteTo(writer);
            else
                writer.WriteNullValue();
        }
    }

    /// <summary>
    /// Returns the paths that find nothing, and do not say that they may. A strict definition does not schedule such a
    /// step. A value that is null counts as found.
    /// </summary>
    public static IEnumerable<SagaPath> FindMissing(JsonElement template, SagaState state) =>
        Paths(template, state.Definition.IsStrict)
            .Where(path => !path.IsOptional && path.Resolve(state).ValueKind == JsonValueKind.Undefined);

    /// <summary>Whether two templates are equal, apart from the <c>?</c> at the end of paths.</summary>
    public static bool AreEquivalent(JsonElement first, JsonElement second)
    {
        return SagaJson.AreEqual(Map(first, WriteUnmarked), Map(second, WriteUnmarked));

        static void WriteUnmarked(Utf8JsonWriter writer, string text) =>
            writer.WriteStringValue(SagaPath.Of(text, isStrict: true) is { IsOptional: true } ? text[..^1] : text);
    }

    /// <summary>Returns the paths among the values of a template.</summary>
    public static IEnumerable<SagaPath> Paths(JsonElement template, bool isStrict) =>
        Texts(template).Select(text => SagaPath.Of(text, isStrict)).OfType<SagaPath>();

    /// <summary>Returns the strings that look like paths, and cannot give what their author means.</summary>
    internal static IEnumerable<string> FindUnsupported(JsonElement template, bool isStrict) =>
        Texts(template)
            .Select(text =>
                text.StartsWith("$[", StringComparison.Ordinal)
                    ? $"'{text}' is not supported; begin a path with $. and a string with $$"
                    : SagaPath.Of(text, isStrict)?.FindUnsupported()
            )
            .OfType<string>();

    /// <summary>Returns the strings among the values of a template.</summary>
    private static IEnumerable<string> Texts(JsonElement element) =>
        element.ValueKind switch
        {
            JsonValueKind.Object => element.EnumerateObject().SelectMany(member => Texts(member.Value)),
            JsonValueKind.Array => element.EnumerateArray().SelectMany(Texts),
            JsonValueKind.String => [element.GetString()!],
            _ => [],
        };

    private static bool IsShallow(JsonElement element, int depth) =>
        depth > 0
        && element.ValueKind switch
        {
            JsonValueKind.Object => element.EnumerateObject().All(member => IsShallow(member.Value, depth - 1)),
            JsonValueKind.Array => element.EnumerateArray().All(item => IsShallow(item, depth - 1)),
            _ => true,
        };

    /// <summary>Copies a template, and lets the caller write what replaces each string among its values.</summary>
    private static JsonElement Map(JsonElement template, Action<Utf8JsonWriter, string> replace)
    {
        if (template.ValueKind == JsonValueKind.Undefined)
            return template;
        var json = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(json))
            Copy(template, writer, replace);
        return JsonElement.Parse(json.WrittenSpan, Filled);
    }

    private static void Copy(JsonElement element, Utf8JsonWriter writer, Action<Utf8JsonWriter, string> replace)
    {
        switch (element.ValueKind)
        {
            case JsonValueKind.Object:
                writer.WriteStartObject();
                foreach (var member in element.EnumerateObject())
                {
                    writer.WritePropertyName(member.Name);
                    Copy(member.Value, writer, replace);
                }

                writer.WriteEndObject();
                break;
            case JsonValueKind.Array:
                writer.WriteStartArray();
                foreach (var item in element.EnumerateArray())
                    Copy(item, writer, replace);
                writer.WriteEndArray();
                break;
            case JsonValueKind.String:
                replace(writer, element.GetString()!);
                break;
            default:
                element.WriteTo(writer);
                break;
        }
    }
}
