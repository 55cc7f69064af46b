using System.Text.Json.Serialization;

namespace GrainDb.Providers.Tests.Queries;

/// <summary>The names have another order than the numbers.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<Urgency>))]
[Newtonsoft.Json.JsonConverter(typeof(Newtonsoft.Json.Converters.StringEnumConverter))]
public enum Urgency
{
    Someday = -1,
    Low,
    Normal,
    High,
    Critical = 10,
}

[JsonConverter(typeof(JsonStringEnumConverter<TicketStatus>))]
[Newtonsoft.Json.JsonConverter(typeof(Newtonsoft.Json.Converters.StringEnumConverter))]
public enum TicketStatus
{
    Open,
    Closed,
}

[Flags, JsonConverter(typeof(JsonStringEnumConverter<Channels>))]
public enum Channels
{
    None = 0,
    Mail = 1,
    Chat = 2,
}

/// <summary>An issue of a tracker.</summary>
[GenerateSerializer]
public sealed record Ticket
{
    [Id(0)]
    public TicketStatus Status { get; set; }

    [Id(1)]
    public Urgency Priority { get; set; } = Urgency.Normal;

    [Id(2)]
    public Urgency? Asked { get; set; }

    [Id(3)]
    public DateTimeOffset Created { get; set; }

    [Id(4)]
    public string? Assignee { get; set; }

    [Id(5)]
    public Dictionary<string, string> Labels { get; set; } = [];

    [Id(6)]
    public Channels Channels { get; set; }
}
