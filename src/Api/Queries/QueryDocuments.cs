using System.ComponentModel;
using System.Text.Json;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;

namespace GrainDb.Api.Queries;

// Only for the OpenAPI document. The node parses conditions and fields, and the API writes pages member by member.

/// <summary>A place in the values.</summary>
[OmitsNulls]
public sealed record QueryField(
    [property: Description("$, then up to 16 of .name and [n], and at most one [*].")] string Path,
    [property: Description("time reads RFC 3339 as an instant."), ClosedSet("time")] string? As,
    [property: Description("A scalar that stands for a missing value; null by default.")] JsonElement? Default
);

/// <summary>A field without [*], and a direction. Ties follow the key.</summary>
[OmitsNulls]
public sealed record QueryOrder(
    string Path,
    [property: ClosedSet("time")] string? As,
    JsonElement? Default,
    bool? Descending
);

/// <summary>Exactly one of and, or and not; or a field with operators, which must all hold.</summary>
[OmitsNulls]
public sealed record QueryCondition(
    [property: Shapes(typeof(QueryCondition[]))] JsonElement? And,
    [property: Shapes(typeof(QueryCondition[]))] JsonElement? Or,
    [property: Shapes(typeof(QueryCondition))] JsonElement? Not,
    string? Path,
    [property: ClosedSet("time")] string? As,
    JsonElement? Default,
    [property: Description("A scalar. Types never convert.")] JsonElement? Eq,
    JsonElement? Ne,
    [property: Description("Up to 1000 scalars.")] IReadOnlyList<JsonElement>? In,
    [property: Description("A number, string or time. False for a value of another type.")] JsonElement? Lt,
    JsonElement? Lte,
    JsonElement? Gt,
    JsonElement? Gte,
    string? StartsWith
);

/// <summary>One page of a query. It can be empty and have a cursor.</summary>
[OmitsNulls]
public sealed record QueryPage(
    [property: Description("Absent with count.")] IReadOnlyList<ScanRow>? Items,
    [property: Description("With count: the matches of this page. Add the pages.")] long? Count,
    [property: Description("The snapshot of all pages.")] string ReadTimestamp,
    [property: Description("Send it with the same query for the next page; absent on the last page.")] string? Cursor,
    [property: Description("The index that it used; absent if it scanned.")] string? Index,
    [property: Description("The values that this page read.")] long Examined
);
