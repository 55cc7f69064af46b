using System.Text;
using System.Text.Json.Nodes;
using GrainDb.Cli.Data;
using GrainDb.Engine.Filters;

namespace GrainDb.Cli.Queries;

/// <summary>Tells why a query may have found less than its author expects.</summary>
internal static class QueryNotes
{
    private const int ShownCharacters = 60;

    public static string OfPassedOver(long count) =>
        $"Passed over {count} {(count == 1 ? "value that is" : "values that are")} not JSON. A query needs valid JSON "
        + "with a JSON content type, and without a byte-order mark: use curl --json, or put --content-type.";

    /// <param name="first">The first JSON value among the query's keys; null if there is none.</param>
    /// <param name="where">The query's condition, which the database has accepted.</param>
    public static string OfNoMatch(Row? first, string? where)
    {
        if (first?.Value is not { } value || where is null)
            return "No match. None of these keys has a JSON value.";
        var found = PathsOf(JsonNode.Parse(where))
            .Distinct(StringComparer.Ordinal)
            .Select(path => $"{Show(path, value.Bytes.Span)} at {path}")
            .DefaultIfEmpty("no tested path");
        return $"No match. The first value, {first.Key}, has {string.Join(", and ", found)}. "
            + "Types never convert: \"1\" is not 1. An import of CSV makes numbers only with --column-type.";
    }

    private static IEnumerable<string> PathsOf(JsonNode? condition) =>
        condition switch
        {
            JsonArray parts => parts.SelectMany(PathsOf),
            JsonObject one when (string?)one["path"] is { } path => [path],
            JsonObject junction => junction.SelectMany(member => PathsOf(member.Value)),
            _ => [],
        };

    private static string Show(string path, ReadOnlySpan<byte> value)
    {
        var document = new Document(value, followsRefs: false);
        var text = Encoding.UTF8.GetString(
            FieldPath.Parse(path, Dialect.None, isStored: true).Find(document, document.Root).Json
        );
        return text.Length == 0 ? "nothing"
            : text.Length <= ShownCharacters ? text
            : $"{string.Concat(text.EnumerateRunes().Take(ShownCharacters))}…";
    }
}
