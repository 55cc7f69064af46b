using System.Text.Json;

namespace GrainDb.Client;

/// <summary>One event of a saga's history.</summary>
public sealed class SagaHistoryEvent
{
    internal SagaHistoryEvent(JsonElement json) => Json = json;

    /// <summary>Its place in the history, from 0.</summary>
    public int Sequence => Json.GetProperty("sequence").GetInt32();

    /// <summary>What happened, such as <c>started</c>, <c>stepCompleted</c>, <c>operator</c> or <c>ended</c>.</summary>
    public string Event => Text("event")!;

    /// <summary>When it happened.</summary>
    public DateTimeOffset At => Json.GetProperty("at").GetDateTimeOffset();

    /// <summary>Its step; null if it concerns the whole saga.</summary>
    public string? Step => Text("step");

    /// <summary>The reason that a service or a person gave; null for none.</summary>
    public string? Reason => Text("reason");

    /// <summary>The whole event, with the members of its kind, such as <c>input</c> or <c>actor</c>.</summary>
    public JsonElement Json { get; }

    private string? Text(string name) =>
        Json.TryGetProperty(name, out var member) && member.GetString() is { Length: > 0 } text ? text : null;
}
