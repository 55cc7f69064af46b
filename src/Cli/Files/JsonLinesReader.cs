using System.Text.Json;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Files;

/// <summary>Reads one JSON object a line.</summary>
internal sealed class JsonLinesReader(SourceText text) : IRecordReader
{
    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 1000 };

    public long Line { get; private set; }

    public IEnumerable<(List<Field> Fields, string? Json)> Read()
    {
        for (Line = 1; ; Line++)
        {
            // Before the line is read, because an array can be a whole large file on one line.
            if (text.Peek() == '[')
                throw new VerbException(
                    "This is a JSON array, and import needs one object a line. Use: jq -c '.[]' FILE | graindb import"
                );
            if (text.ReadLine()?.Trim() is not { } line)
                yield break;
            if (line.Length > 0)
                yield return (Parse(line), line);
        }
    }

    private static List<Field> Parse(string line)
    {
        try
        {
            using var document = JsonDocument.Parse(line, Options);
            return document.RootElement.ValueKind == JsonValueKind.Object
                ? [.. document.RootElement.EnumerateObject().Select(ToField)]
                : throw new VerbException("""The line must be a JSON object, like {"key":"a","value":"b"}.""");
        }
        catch (JsonException exception)
        {
            throw new VerbException(
                $"The JSON is not valid at byte {exception.BytePositionInLine + 1}. "
                    + "Each line must hold one whole object, as jq -c writes it."
            );
        }
        catch (InvalidOperationException)
        {
            throw new VerbException(@"The name of a member has half of a surrogate pair (\ud800 to \udfff).");
        }
    }

    private static Field ToField(JsonProperty member) => new(member.Name, Cell: null, member.Value.GetRawText());
}
