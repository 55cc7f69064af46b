using System.Text.Json;

namespace GrainDb.Cli.Running;

/// <summary>
/// Reads members of answers. The server leaves out members without a value, so a missing one is empty, zero or false.
/// </summary>
internal static class AnswerMembers
{
    public static string Text(this JsonElement element, string name) => element.Member(name).ToString();

    public static double Number(this JsonElement element, string name) =>
        element.Member(name) is { ValueKind: JsonValueKind.Number } number ? number.GetDouble() : 0;

    public static bool Flag(this JsonElement element, string name) =>
        element.Member(name).ValueKind == JsonValueKind.True;

    public static List<JsonElement> Items(this JsonElement element, string name) =>
        element.Member(name) is { ValueKind: JsonValueKind.Array } array ? [.. array.EnumerateArray()] : [];

    public static JsonElement Member(this JsonElement element, string name) =>
        element.ValueKind == JsonValueKind.Object && element.TryGetProperty(name, out var member) ? member : default;
}
