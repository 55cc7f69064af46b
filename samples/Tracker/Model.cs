using System.Text.Json.Serialization;
using GrainDb.Client;

namespace GrainDb.Tracker;

/// <summary>A user who was stored before the tracker had passwords has no hash.</summary>
public sealed record User(string Name, string Email, string? PasswordHash);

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
