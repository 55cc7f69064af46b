using System.ComponentModel;
using System.Text.Json;
using GrainDb.Api.Keys;
using GrainDb.Api.Requests;

namespace GrainDb.Api.Bulk;

/// <summary>One page of a listing. It can be empty although others follow.</summary>
[OmitsNulls]
internal sealed record ListPage(
    [property: Description("The data type of the keys: counter, orset, lwwmap or register. Absent for plain values.")]
        string? Type,
    IReadOnlyList<ListRow> Items,
    [property: Description("Send it as ?cursor= with the same prefix for the next page; absent on the last page.")]
        string? Cursor
);

/// <summary>
/// One key, as key or key64, or as both if it is text that a URL path cannot contain. Without keysOnly it has either
/// siblings, or one value as value, json or value64. The content of a data type is always json.
/// </summary>
[OmitsNulls]
internal sealed record ListRow(
    string? Key,
    string? Key64,
    string? Value,
    JsonElement? Json,
    string? Value64,
    string? ContentType,
    [property: Description("Of a single plain value.")] string? Version,
    [property: Description("When a single value expires, RFC 3339; absent for never.")] string? ExpiresAt,
    [property: Description("The concurrent values, if there are several.")] IReadOnlyList<SiblingRow>? Siblings,
    [property: Description("The context for a write that replaces or deletes the listed values.")] string Context
);

/// <summary>The result of a load.</summary>
internal sealed record LoadedRows(
    [property: Description(
        "If the frame has flag 1: the indexes of the rows that were left out, because their keys exist."
    )]
        IReadOnlyList<int> Existing
);
