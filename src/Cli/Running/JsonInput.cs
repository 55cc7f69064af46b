using System.Text.Json;
using System.Text.Unicode;

namespace GrainDb.Cli.Running;

/// <summary>JSON documents that people give to verbs.</summary>
internal static class JsonInput
{
    /// <summary>Returns why the bytes are not one JSON document, with the line; null if they are.</summary>
    public static string? FindProblem(byte[] json)
    {
        if (!Utf8.IsValid(json))
            return "is neither UTF-8 nor UTF-16 with a byte-order mark";
        try
        {
            JsonDocument.Parse(json).Dispose();
            return null;
        }
        catch (JsonException exception)
        {
            return $"is not valid JSON in line {exception.LineNumber + 1}, at byte {exception.BytePositionInLine + 1}";
        }
    }
}
