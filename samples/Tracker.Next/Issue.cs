using System.Text.Json.Serialization;

namespace GrainDb.Tracker;

public sealed record Issue(
    long Id,
    [property: JsonPropertyName("title")] string Summary,
    Status Status,
    Priority Priority,
    DateTimeOffset Created
)
{
    public string? Assignee { get; init; }
    public DateOnly? Due { get; init; }
    public IReadOnlyList<string> Labels { get; init; } = [];
}
