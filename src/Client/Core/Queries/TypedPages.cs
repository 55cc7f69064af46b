using System.Text.Json.Nodes;
using static GrainDb.Client.Core.Queries.Conditions;

namespace GrainDb.Client.Core.Queries;

/// <summary>
/// Completes the condition of a typed query when a page is read. It adds the <see cref="ClockReadings"/>, and leaves
/// out the values that a read refuses for not being objects.
/// The cursors of a completed condition have a mark. Clients of 0.7.0 continue a cursor without it with the condition
/// as it was written, and the database would refuse that.
/// </summary>
internal static class TypedPages
{
    /// <summary>No cursor of the database has it, and a URL takes it as it is.</summary>
    private const char Completed = '~';

    /// <summary>Only an object can lack a member, and so get its default. Any name would do.</summary>
    private const string IsObject = """{"path":"$._","read":{"defaults":[true],"unset":[[null]]},"ne":null}""";

    private const string IsNull = """{"path":"$","eq":null}""";

    /// <param name="text">What the query asks.</param>
    /// <param name="shape">Of the values; null if they are not typed JSON.</param>
    /// <param name="read">Asks the database for one page.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public static async Task<FoundPage<TItem>> ReadAsync<TItem>(
        QueryText text,
        ValueShape? shape,
        Func<QueryText, CancellationToken, Task<FoundPage<TItem>>> read,
        CancellationToken cancellationToken
    )
    {
        if (shape is null)
            return await read(text, cancellationToken);
        text = text with { IsTyped = true };
        var plain = Parse(text.Where) is { } where ? ChangeMarked(where, test => test).ToJsonString() : null;
        var whole = Complete(text.Where, shape);
        if (whole == plain)
            return await read(text with { Where = plain }, cancellationToken);
        var cursor = text.Cursor is [Completed, .. var rest] ? rest : text.Cursor;
        var page = await read(text with { Where = whole, Cursor = cursor }, cancellationToken);
        return page.Cursor is null ? page : page with { Cursor = Completed + page.Cursor };
    }

    private static string? Complete(string? written, ValueShape shape)
    {
        var where = Parse(written) is { } marked ? ChangeMarked(marked, ClockReadings.Expand) : null;

        // No path finds anything in a value that is no object, so most conditions leave it out by themselves.
        if (!shape.NeedsObject || (where is not null && HoldsForNull(where) == false))
            return where?.ToJsonString();
        var isReadable =
            shape.Declared.IsValueType && shape.Declared == shape.Plain
                ? Parse(IsObject)!
                : Join("or", Parse(IsObject)!, Parse(IsNull)!);
        return Join("and", where ?? Constant(holds: true), isReadable).ToJsonString();
    }

    private static JsonObject? Parse(string? json) => json is null ? null : JsonNode.Parse(json)!.AsObject();

    /// <summary>Takes the mark off each test of a <see cref="DateTime"/>, and replaces the test.</summary>
    private static JsonObject ChangeMarked(JsonObject condition, Func<JsonObject, JsonObject> change)
    {
        if (condition.Remove(ClockReadings.Mark))
            return change(condition);
        var list = (condition["and"] ?? condition["or"])?.AsArray();
        foreach (var part in (list?.ToArray() ?? [condition["not"] ?? condition["any"]]).OfType<JsonObject>())
        {
            if (ChangeMarked(part, change) is var changed && changed == part)
                continue;
            if (list is null)
                condition[part.GetPropertyName()] = changed;
            else
                list[part.GetElementIndex()] = changed;
        }

        return condition;
    }
}
