using System.Collections.Frozen;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Unicode;

namespace GrainDb.Engine.Sagas;

/// <summary>Writes rows and definitions as JSON, so that operators can read them with any client.</summary>
internal static class SagaJson
{
    /// <summary>The format: camelCase, enums by name, no null or undefined members.</summary>
    public static JsonSerializerOptions Options { get; } = Create();

    /// <summary>Returns the name of a status, kind or outcome in rows and answers.</summary>
    public static string NameOf<T>(T value)
        where T : struct, Enum => Names<T>.ByValue[value];

    /// <summary>Encodes a row of the log.</summary>
    public static byte[] Encode(SagaEvent row) => JsonSerializer.SerializeToUtf8Bytes(row, Options);

    /// <summary>Reads a row of the log.</summary>
    /// <exception cref="JsonException">This version does not know the row.</exception>
    public static SagaEvent Decode(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize<SagaEvent>(bytes, Options)
        ?? throw new JsonException("a row of a saga's log is null");

    /// <summary>
    /// Returns why an input, an output or a payload cannot be stored; null if it can. Every activation must be able to
    /// read what is stored.
    /// </summary>
    public static string? WhyNot(JsonElement document)
    {
        if (document.ValueKind == JsonValueKind.Undefined)
            return null;
        var json = JsonMarshal.GetRawUtf8Value(document);
        if (json.Length > SagaLimits.MaxDocumentBytes)
            return $"it has {json.Length} bytes; the limit is {SagaLimits.MaxDocumentBytes}";

        // Most documents have too few brackets to be deep, and no escape that could be half of a pair.
        if (
            json.Count((byte)'{') + json.Count((byte)'[') <= SagaLimits.MaxDocumentDepth
            && !json.Contains((byte)'\\')
            && Utf8.IsValid(json)
        )
            return null;
        try
        {
            return IsShallow(document, SagaLimits.MaxDocumentDepth)
                ? null
                : $"it is nested deeper than {SagaLimits.MaxDocumentDepth} levels";
        }
        catch (InvalidOperationException)
        {
            return "a string contains half of a surrogate pair, which is not valid Unicode";
        }
    }

    /// <summary>Whether two values are equal. Nothing counts as null.</summary>
    public static bool AreEqual(JsonElement first, JsonElement second)
    {
        try
        {
            return IsNone(first) || IsNone(second)
                ? IsNone(first) && IsNone(second)
                : JsonElement.DeepEquals(first, second);
        }
        catch (ArgumentOutOfRangeException)
        {
            return first.GetRawText() == second.GetRawText(); // a number has an exponent beyond an int
        }
    }

    private static bool IsNone(JsonElement value) => value.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null;

    /// <exception cref="InvalidOperationException">A text is not valid Unicode.</exception>
    private static bool IsShallow(JsonElement element, int depth)
    {
        switch (element.ValueKind)
        {
            case JsonValueKind.String:
                _ = element.GetString();
                return true;
            case JsonValueKind.Array:
                return depth > 0 && element.EnumerateArray().All(item => IsShallow(item, depth - 1));
            case JsonValueKind.Object:
                return depth > 0
                    && element
                        .EnumerateObject()
                        .All(member => member.Name is not null && IsShallow(member.Value, depth - 1));
            default:
                return true;
        }
    }

    private static JsonSerializerOptions Create()
    {
        var options = new JsonSerializerOptions(JsonSerializerDefaults.Web)
        {
            DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
            NumberHandling = JsonNumberHandling.Strict,
            UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        };
        options.Converters.Add(new JsonStringEnumConverter(JsonNamingPolicy.CamelCase));
        options.MakeReadOnly(populateMissingResolver: true);
        return options;
    }

    private static class Names<T>
        where T : struct, Enum
    {
        public static readonly FrozenDictionary<T, string> ByValue = Enum.GetValues<T>()
            .ToFrozenDictionary(value => value, value => JsonNamingPolicy.CamelCase.ConvertName(value.ToString()));
    }
}
