using System.Text.Json.Serialization;

namespace GrainDb.Client;

/// <summary>A saga in a list. <see cref="SagaClient.GetAsync"/> has its steps.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Definition">Name of its definition.</param>
/// <param name="Version">Version of its definition.</param>
/// <param name="Status">See <see cref="Saga.Status"/>.</param>
/// <param name="IsPaused">Whether it begins no new calls until it is resumed.</param>
/// <param name="Step">The current step; null if there is none.</param>
/// <param name="Reason">Why it waits, compensates, is stuck or was closed; null if it is none of that.</param>
/// <param name="StartedAt">When it was started.</param>
/// <param name="UpdatedAt">When it last went on, or ended.</param>
public sealed record SagaListItem(
    string Id,
    string Definition,
    int Version,
    string Status,
    [property: JsonPropertyName("paused")] bool IsPaused,
    string? Step,
    string? Reason,
    DateTimeOffset StartedAt,
    DateTimeOffset UpdatedAt
);
