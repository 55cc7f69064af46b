using System.Text.Json.Serialization;
using GrainDb.Client;

namespace GrainDb.Tracker;

public sealed record User(string Name, string Email);

public sealed record Issue(long Id, string Title, Status Status, Priority Priority, DateTimeOffset Created)
{
    public string? Assignee { get; init; }
    public DateOnly? Due { get; init; }
}

public sealed record Comment(Key Author, string Text, DateTimeOffset Written);

[JsonConverter(typeof(JsonStringEnumConverter<Status>))]
public enum Status
{
    Open,
    Closed,
}

[JsonConverter(typeof(JsonStringEnumConverter<Priority>))]
public enum Priority
{
    Low,
    Normal,
    High,
}
