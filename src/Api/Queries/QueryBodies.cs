using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text.Json;
using System.Text.Json.Serialization;
using GrainDb.Api.Requests;

namespace GrainDb.Api.Queries;

/// <summary>The body of <c>POST /v1/query/{keyspace}</c>.</summary>
internal sealed record QueryBody
{
    [Description("Only keys that begin with this string.")]
    public string? Prefix { get; init; }

    [Description("The prefix as base64url.")]
    public string? Prefix64 { get; init; }

    [Description("Only keys that end with this string.")]
    public string? Suffix { get; init; }

    [Description("At most 256 conditions in 24 levels."), Shapes(typeof(QueryCondition))]
    public JsonElement? Where { get; init; }

    [Description("In place of where: the condition as a string, such as $.paid = true and $.size in [1, 2].")]
    public string? Filter { get; init; }

    [Description("Up to 8 fields. More than 100000 matches need an index. Without it no order is promised.")]
    [Shapes(typeof(QueryOrder), typeof(QueryOrder[]))]
    public JsonElement? OrderBy { get; init; }

    [Description("Return groups in place of items: one for each value of this field."), Shapes(typeof(QueryField))]
    public JsonElement? GroupBy { get; init; }

    [Description("Return the sum of this field in place of items, or that of each group."), Shapes(typeof(QueryField))]
    public JsonElement? Sum { get; init; }

    [Description("Most rows of a page, 1 to 10000; 100 by default.")]
    public int? Limit { get; init; }

    [Description("Leave the values out.")]
    public bool? KeysOnly { get; init; }

    [Description("Return count in place of items.")]
    public bool? Count { get; init; }

    [Description("The cursor of the previous page. The query must be the same, except for limit and bounds.")]
    public string? Cursor { get; init; }

    [Description("With false, the page continues from the cursor's position in the present. Not with asOf.")]
    public bool? Snapshot { get; init; }

    [Description("Read the past, without an index: a timestamp (16 hex digits) or an RFC 3339 time.")]
    public string? AsOf { get; init; }

    [Description("For client libraries: also read what a deserializer takes, such as JSON of another media type.")]
    public bool? Typed { get; init; }
}

/// <summary>The definition of an index.</summary>
internal sealed record IndexBody
{
    [Description("Only keys that begin with this string.")]
    public string? Prefix { get; init; }

    [Description("The prefix as base64url.")]
    public string? Prefix64 { get; init; }

    [Description("Only keys that end with this string.")]
    public string? Suffix { get; init; }

    [Description("One to four. A field with [*] must be the only one."), Required, Shapes(typeof(QueryField[]))]
    public JsonElement? Fields { get; init; }
}

/// <summary>An index with its state.</summary>
[OmitsNulls]
internal sealed record IndexView(
    string Name,
    [property: Description("The prefix, if it is UTF-8.")] string? Prefix,
    [property: Description("The prefix as base64url, if it is not UTF-8.")] string? Prefix64,
    string? Suffix,
    [property: Shapes(typeof(QueryField[]))] JsonElement Fields,
    [property: ClosedSet("building ready")] string State,
    [property: Description("How far it is behind the present. Up to a second is usual.")] long LagMs,
    [property: Description("Why its last step failed; absent if it did not.")] string? Problem
)
{
    [Description(
        "While it is built: the keys that the build has passed. It begins again at 0 after a change of the index's "
            + "leader, although the build goes on where it was."
    )]
    public long? PassedKeys { get; init; }

    [Description("True while typed queries read it as 0.7.0 did. That ends soon after all nodes are upgraded.")]
    public bool? Widening { get; init; }
}

/// <summary>The indexes of a keyspace, by name.</summary>
internal sealed record IndexList(IReadOnlyList<IndexView> Indexes);

/// <summary>Reads and writes the bodies of queries, as strictly as <see cref="JsonBody"/> says.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    AllowDuplicateProperties = false
)]
[JsonSerializable(typeof(QueryBody))]
[JsonSerializable(typeof(IndexBody))]
[JsonSerializable(typeof(IndexList))]
internal sealed partial class QueryJson : JsonSerializerContext;
