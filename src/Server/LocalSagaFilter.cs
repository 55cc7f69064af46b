namespace GrainDb.Server;

/// <summary>Which sagas to list. A saga must fit every member that is not null.</summary>
public sealed record LocalSagaFilter
{
    /// <summary>A status, or several with commas between them. <c>stuck</c> means both stuck statuses.</summary>
    public string? Status { get; init; }

    /// <summary>Name of the definition.</summary>
    public string? Definition { get; init; }

    /// <summary>The current step.</summary>
    public string? Step { get; init; }

    /// <summary>How long ago the saga started at least, from zero to 3650 days.</summary>
    public TimeSpan? OlderThan { get; init; }

    /// <summary>The region in which the saga is at home. Such a list needs no other region.</summary>
    public string? Region { get; init; }
}
