using System.Text.Json;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// A summary of one saga for lists and the supervisor. It is written together with the rows of the log that change it.
/// </summary>
/// <param name="Id">The saga's id.</param>
/// <param name="Definition">The definition's name.</param>
/// <param name="Version">The definition's version.</param>
/// <param name="Status">The saga's status.</param>
/// <param name="IsPaused">Whether the saga is paused.</param>
/// <param name="Step">The present step; null before the first one and after the end.</param>
/// <param name="Reason">Why the saga does not continue, or how it ended; null if there is no reason to show.</param>
/// <param name="StartedAt">When the saga was started.</param>
/// <param name="UpdatedAt">When the last row was appended.</param>
/// <param name="Due">
/// When the saga must continue by itself; null if it has ended or waits for a request or signal.
/// </param>
internal sealed record SagaIndexRow(
    string Id,
    string Definition,
    int Version,
    SagaStatus Status,
    bool IsPaused,
    string? Step,
    string? Reason,
    DateTimeOffset StartedAt,
    DateTimeOffset UpdatedAt,
    DateTimeOffset? Due
)
{
    private static readonly HashSet<string> NothingInFlight = [];

    /// <summary>Whether the saga has ended.</summary>
    public bool HasEnded => Status is SagaStatus.Completed or SagaStatus.Compensated or SagaStatus.ClosedManually;

    /// <summary>Summarizes a saga.</summary>
    public static SagaIndexRow Of(SagaState state)
    {
        var now = state.UpdatedAt;
        return new SagaIndexRow(
            state.Id,
            state.Definition.Name,
            state.Definition.Version,
            state.StatusAt(now),
            state.IsPaused,
            StepOf(state)?.Step.Name,
            state.WhyHere(now),
            state.StartedAt,
            now,
            DueOf(state, now)
        );
    }

    /// <summary>Returns the stored bytes.</summary>
    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, SagaJson.Options);

    /// <summary>Reads the stored bytes.</summary>
    /// <exception cref="JsonException">This version cannot read the row.</exception>
    public static SagaIndexRow Decode(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize<SagaIndexRow>(bytes, SagaJson.Options)
        ?? throw new JsonException("a row of the saga index is null");

    /// <summary>
    /// Returns the present step: the one in which the saga is stuck; else, going forward, the first one that is not
    /// done, or, going back, the last one that must still be undone.
    /// </summary>
    public static SagaStepState? StepOf(SagaState state)
    {
        if (state.End is not null)
            return null;
        if (state.StuckIn is { } stuck)
            return state.Find(stuck);
        return state.IsBackward
            ? state.Steps.LastOrDefault(step => step.HasObligation && step.Step.Compensation is not null)
            : state.Steps.FirstOrDefault(step => step.Status is SagaStepStatus.NotStarted or SagaStepStatus.Scheduled);
    }

    private static DateTimeOffset? DueOf(SagaState state, DateTimeOffset now)
    {
        var actions = SagaMachine.Next(state, now, NothingInFlight);
        return actions is [SagaAction.Wait wait] ? wait.Until
            : actions.Count == 0 ? null
            : now;
    }
}
