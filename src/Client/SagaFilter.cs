namespace GrainDb.Client;

/// <summary>Which sagas to list. A saga must fit every member that is not null.</summary>
public sealed record SagaFilter
{
    /// <summary>A status, or several with commas between them. <c>stuck</c> means both stuck statuses.</summary>
    public string? Status { get; init; }

    /// <summary>Name of the definition.</summary>
    public string? Definition { get; init; }

    /// <summary>Version of the definition.</summary>
    public int? Version { get; init; }

    /// <summary>The beginning of the id.</summary>
    public string? Prefix { get; init; }

    /// <summary>The saga started in this millisecond or later.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>The current step.</summary>
    public string? Step { get; init; }

    /// <summary>How long ago the saga started at least, from zero to 3650 days.</summary>
    public TimeSpan? OlderThan { get; init; }

    /// <summary>The region in which the saga is at home. Such a list needs no other region.</summary>
    public string? Region { get; init; }

    /// <summary><see cref="Since"/> as HTTP can name it, so that a silo finds the same sagas.</summary>
    internal DateTimeOffset? SinceMillisecond =>
        Since is { } since
            ? DateTimeOffset.FromUnixTimeMilliseconds(Math.Max(since.ToUnixTimeMilliseconds(), 0))
            : null;
}
