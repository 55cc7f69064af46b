using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace GrainDb.Cli.Running;

/// <summary>JSON documents that people give to verbs.</summary>
internal static class JsonInput
{
    /// <summary>Notepad and PowerShell write byte-order marks and UTF-16.</summary>
    public static byte[] ToUtf8(byte[] file) =>
        file switch
        {
            [0xEF, 0xBB, 0xBF, .. var rest] => rest,
            [0xFF, 0xFE, .. var rest] => Encoding.Convert(Encoding.Unicode, Encoding.UTF8, rest),
            [0xFE, 0xFF, .. var rest] => Encoding.Convert(Encoding.BigEndianUnicode, Encoding.UTF8, rest),
            _ => file,
        };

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
