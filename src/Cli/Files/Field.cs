using System.Text.Json;
using GrainDb.Cli.Running;

namespace GrainDb.Cli.Files;

/// <summary>A cell of CSV, or a member of a JSON object.</summary>
/// <param name="Name">Its column or name, as the file spells it.</param>
/// <param name="Cell">The text of the cell; null in JSON.</param>
/// <param name="Json">The JSON as the file has it; null in CSV.</param>
internal sealed record Field(string Name, string? Cell, string? Json = null)
{
    /// <summary>
    /// Null for JSON that is not a string. It is decoded only on demand, because a stored document may hold strings
    /// that are not Unicode.
    /// </summary>
    public string? Text => Json is ['"', ..] ? Decode(Json) : Cell;

    /// <summary>The cell as JSON, if <c>--column-type</c> names its column or <c>--null</c> its text.</summary>
    public string? Typed { get; init; }

    public string Content => Text ?? Json!;

    public bool IsEmpty => Cell is "" || Json is "null" or "\"\"";

    /// <summary>Makes <c>contentType</c>, <c>Content-Type</c> and <c>content type</c> one name.</summary>
    public static string Normalize(string name) =>
        string.Concat(name.Where(letter => !char.IsWhiteSpace(letter) && letter is not ('_' or '-')))
            .ToLowerInvariant();

    /// <summary>The items that have exactly this name, or else those that have it in another spelling.</summary>
    public static List<T> Match<T>(List<T> items, Func<T, string> nameOf, string name) =>
        items.FindAll(item => nameOf(item) == name) is { Count: > 0 } exact
            ? exact
            : items.FindAll(item => Normalize(nameOf(item)) == Normalize(name));

    private static string Decode(string json)
    {
        try
        {
            return json.Contains('\\') ? JsonElement.Parse(json).GetString()! : json[1..^1];
        }
        catch (InvalidOperationException)
        {
            throw new VerbException(
                @"A string has half of a surrogate pair (\ud800 to \udfff). "
                    + "Use key64 or value64 for bytes that are not text."
            );
        }
    }
}
