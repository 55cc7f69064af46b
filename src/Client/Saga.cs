using System.Text.Json.Serialization;

namespace GrainDb.Client;

/// <summary>A saga as it was when the database answered.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Definition">Name of its definition.</param>
/// <param name="Version">Version of its definition.</param>
/// <param name="Status">
/// <c>pending</c>, <c>running</c>, <c>waiting</c>, <c>compensating</c>, <c>stuckForward</c> or <c>stuckBackward</c>;
/// when it has ended <c>completed</c>, <c>compensated</c> or <c>closedManually</c>.
/// </param>
/// <param name="Step">The current step; null if there is none.</param>
/// <param name="Reason">Why it waits, compensates, is stuck or was closed; null if it is none of that.</param>
/// <param name="EndedAt">When it ended; null while it goes on.</param>
public sealed record Saga(
    string Id,
    string Definition,
    int Version,
    string Status,
    string? Step,
    string? Reason,
    DateTimeOffset? EndedAt
)
{
    /// <summary>Whether every step had its effect.</summary>
    [JsonIgnore]
    public bool IsCompleted => Status == "completed";
}
