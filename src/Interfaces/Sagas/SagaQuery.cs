using GrainDb.Interfaces.Errors;

namespace GrainDb.Interfaces.Sagas;

/// <summary>Which sagas to list.</summary>
public sealed record SagaQuery
{
    /// <summary>Most rows of a page.</summary>
    public const int MaxLimit = 1_000;

    /// <summary>Only sagas with one of these statuses; empty for all.</summary>
    public IReadOnlyList<string> Statuses { get; init; } = [];

    /// <summary>Only sagas of this definition; null for all.</summary>
    public string? Definition { get; init; }

    /// <summary>Only sagas with this version of their definition; null for all.</summary>
    public int? Version { get; init; }

    /// <summary>Only sagas whose ids begin with this; null for all.</summary>
    public string? Prefix { get; init; }

    /// <summary>Only sagas that show this time or a later one as their start; null for all.</summary>
    public DateTimeOffset? StartedSince { get; init; }

    /// <summary>Only sagas at this step; null for all.</summary>
    public string? Step { get; init; }

    /// <summary>Only sagas whose ids belong to this region; null for all. Such a list needs no other region.</summary>
    public string? Region { get; init; }

    /// <summary>Only sagas that started before this; null for all.</summary>
    public DateTimeOffset? StartedBefore { get; init; }

    /// <summary>The previous page's <see cref="SagaPage.Cursor"/>; null on the first page.</summary>
    public string? Cursor { get; init; }

    /// <summary>1 to <see cref="MaxLimit"/>. A page can have fewer and still not be the last.</summary>
    public int Limit { get; init; } = 100;

    /// <summary>Reads statuses separated by commas. <c>stuck</c> means both stuck statuses, and null all.</summary>
    public static IReadOnlyList<string> ParseStatuses(string? text) =>
        [
            .. (text?.Split(',') ?? []).SelectMany(status =>
                status == "stuck" ? ["stuckForward", "stuckBackward"] : new[] { status }
            ),
        ];
}

/// <summary>A page of sagas, newest first. The pages together have every saga once.</summary>
public sealed record SagaPage : IFailable<SagaPage>
{
    /// <summary>Null on success.</summary>
    public Failure? Failure { get; init; }

    /// <summary>The sagas.</summary>
    public IReadOnlyList<SagaSummary> Items { get; init; } = [];

    /// <summary>Where the next page begins; null when this is the last.</summary>
    public string? Cursor { get; init; }

    /// <summary>A failed request.</summary>
    public static SagaPage Failed(Failure failure) => new() { Failure = failure };
}

/// <summary>One row of a saga's log.</summary>
/// <param name="Sequence">0, 1, ….</param>
/// <param name="Event">What happened: <c>started</c>, <c>stepScheduled</c>, ….</param>
/// <param name="Row">The row as JSON, with <c>event</c> and <c>at</c>.</param>
public sealed record SagaRow(int Sequence, string Event, ReadOnlyMemory<byte> Row);

/// <summary>A part of a saga's log.</summary>
public sealed record SagaHistory : IFailable<SagaHistory>
{
    /// <summary>Null on success.</summary>
    public Failure? Failure { get; init; }

    /// <summary>The rows, in order, without gaps.</summary>
    public IReadOnlyList<SagaRow> Rows { get; init; } = [];

    /// <summary>Sequence number of the next row.</summary>
    public int Next { get; init; }

    /// <summary>Whether the saga has ended and no other row follows.</summary>
    public bool IsComplete { get; init; }

    /// <summary>A failed request.</summary>
    public static SagaHistory Failed(Failure failure) => new() { Failure = failure };
}
