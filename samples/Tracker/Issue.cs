using System.Text.Json;
using System.Text.Json.Serialization;

namespace GrainDb.Tracker;

public sealed record Issue(long Id, string Title, Status Status, Priority Priority, DateTimeOffset Created)
{
    public string? Assignee { get; init; }
    public DateOnly? Due { get; init; }

    /// <summary>The members of other releases, which an update would erase otherwise.</summary>
    [JsonExtensionData]
    public Dictionary<string, JsonElement>? Rest { get; init; }
}
