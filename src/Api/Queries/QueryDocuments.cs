using System.ComponentModel;
using System.Text.Json;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;

namespace GrainDb.Api.Queries;

// Only for the OpenAPI document. The node parses conditions and fields, and the API writes pages member by member.

/// <summary>A place in the values.</summary>
[OmitsNulls]
internal sealed record QueryField(
    [property: Description("$, then up to 16 of .name, [\"any name\"] and [n], and at most one [*].")] string Path,
    [property: Description("How the value is read."), ClosedSet(QueryField.Readings)] string? As,
    [property: Description("A scalar that stands for a missing value; null by default.")] JsonElement? Default
)
{
    internal const string Readings = "time caseless lowercase trimmed count";

    public QueryRead? Read { get; init; }
}

/// <summary>Finds the value as a deserializer does. A member of null is null, whatever its default.</summary>
[OmitsNulls]
internal sealed record QueryRead(
    [property: Description("The names behind dots ignore case.")] bool? IgnoreCase,
    [property: Description("A $ref stands for the object with that $id.")] bool? Refs,
    [property: Description("For each step but [*]: the value if its owner lacks it.")]
        IReadOnlyList<JsonElement>? Defaults,
    [property: Description("For each step but [*]: up to 8 stored scalars that count as missing.")]
        IReadOnlyList<IReadOnlyList<JsonElement>>? Unset
)
{
    [Description("With typed: a string in another spelling of this type counts as that value.")]
    [ClosedSet("number looseNumber guid time clock boolean")]
    public string? Type { get; init; }

    [Description("With typed: the quoted GUIDs of the path ignore case.")]
    public bool? GuidKeys { get; init; }
}

/// <summary>A field without [*], and a direction. Ties follow the key.</summary>
[OmitsNulls]
internal sealed record QueryOrder(
    string Path,
    [property: ClosedSet(QueryField.Readings)] string? As,
    JsonElement? Default,
    bool? Descending
)
{
    [Description("Up to 2000 strings, each with the number as which it is sorted. Not with as.")]
    public IReadOnlyDictionary<string, double>? Ranks { get; init; }

    public QueryRead? Read { get; init; }
}

/// <summary>Exactly one of and, or and not; or a field with operators, which must all hold.</summary>
[OmitsNulls]
internal sealed record QueryCondition(
    [property: Shapes(typeof(QueryCondition[]))] JsonElement? And,
    [property: Shapes(typeof(QueryCondition[]))] JsonElement? Or,
    [property: Shapes(typeof(QueryCondition))] JsonElement? Not,
    string? Path,
    [property: ClosedSet($"{QueryField.Readings} pairs")] string? As,
    JsonElement? Default,
    [property: Description("A scalar. Types never convert.")] JsonElement? Eq,
    JsonElement? Ne,
    [property: Description("Up to 1000 scalars.")] IReadOnlyList<JsonElement>? In,
    [property: Description("A number, string or time. False for a value of another type.")] JsonElement? Lt,
    JsonElement? Lte,
    JsonElement? Gt,
    JsonElement? Gte,
    string? StartsWith
)
{
    public string? EndsWith { get; init; }

    public string? Contains { get; init; }

    [Description("In place of operators: holds for one element, which is its $."), Shapes(typeof(QueryCondition))]
    public JsonElement? Any { get; init; }

    public QueryRead? Read { get; init; }
}

/// <summary>One page of a query. It can be empty and have a cursor.</summary>
[OmitsNulls]
internal sealed record QueryPage(
    [property: Description("Absent with count.")] IReadOnlyList<ScanRow>? Items,
    [property: Description("With count: the matches of this page. Add the pages.")] long? Count,
    [property: Description("The snapshot of all pages.")] string ReadTimestamp,
    [property: Description("Send it with the same query for the next page; absent on the last page.")] string? Cursor,
    [property: Description("The index that it used; absent if it scanned.")] string? Index,
    [property: Description("The values, or the entries of the index, that this page passed.")] long Examined
)
{
    [Description("With groupBy: up to 1000. Add those of all pages that have the same value.")]
    public IReadOnlyList<QueryPageGroup>? Groups { get; init; }

    [Description("With sum, and without groupBy. Add the pages.")]
    public decimal? Sum { get; init; }

    [Description("With sum: the matches without a number that a decimal can hold. With read, null adds 0.")]
    public long? Skipped { get; init; }

    [Description("The values that a scan left out because they are not JSON; absent if there are none.")]
    public long? PassedOver { get; init; }
}

/// <summary>The matches of a page that have one value.</summary>
[OmitsNulls]
internal sealed record QueryPageGroup(
    [property: Description("A scalar, or {} for all arrays and objects.")] JsonElement Value,
    long Count,
    decimal? Sum,
    [property: Description("Absent if all have a number.")] long? Skipped
);
