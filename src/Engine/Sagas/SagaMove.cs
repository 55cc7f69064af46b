using System.Text.Json;
using GrainDb.Interfaces.Errors;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// Decides whether a saga can move to a later version of its definition. After a move, the whole log is read with that
/// version. So the version must have each step that the saga has begun, at the same place, and must agree in all that
/// the step's rows and its service's records depend on. Timeouts, retries and waits may differ, because the rows say
/// what has come of them.
/// </summary>
internal static class SagaMove
{
    /// <summary>Returns why the saga cannot move now; null if it can.</summary>
    public static Failure? WhyNot(SagaState state, SagaDefinition target, DateTimeOffset now) =>
        (FindObstacle(state, target, now) ?? FindDifference(state, target)) is { } why
            ? Failure.NotApplied(
                ErrorCode.SagaStateConflict,
                $"saga {state.Id} cannot move to version {target.Version}: {why}"
            )
            : null;

    /// <summary>Returns the version that a saga has after these rows; null if it has never moved.</summary>
    public static int? FindVersion(IEnumerable<ReadOnlyMemory<byte>> rows)
    {
        // The event's name begins each row, so the other rows need not be decoded.
        var last = rows.LastOrDefault(row => row.Span.StartsWith("{\"event\":\"moved\""u8));
        return last.IsEmpty ? null : ((SagaEvent.Moved)SagaJson.Decode(last.Span)).Version;
    }

    private static string? FindObstacle(SagaState state, SagaDefinition target, DateTimeOffset now)
    {
        if (state.End is { } end)
            return $"it has ended: {SagaJson.NameOf(end)}";
        if (target.Version < state.Definition.Version)
            return $"it has the later version {state.Definition.Version}";
        if (state.IsBackward)
            return "it is being undone";
        if (state.IsHeld)
            return "a forced failover may have lost steps that it has begun; resume it first";
        if (state.IsLogFull)
            return SagaMachine.LogFullReason(state);
        if (state.CanTurnBack && now >= state.StartedAt + target.Deadline)
            return "that version's deadline has passed, so the saga would be undone";
        return null;
    }

    private static string? FindDifference(SagaState state, SagaDefinition target)
    {
        if (SagaFaults.MoveAnyway)
            return null;
        var lastBegun = state.Steps.ToList().FindLastIndex(step => step.Status != SagaStepStatus.NotStarted);
        if (lastBegun >= target.Steps.Count)
            return $"that version has fewer steps than the {lastBegun + 1} that the saga has reached";
        for (var i = 0; i < target.Steps.Count; i++)
        {
            var step = target.Steps[i];
            if (i <= lastBegun && FindChangedMember(state.Steps[i], step) is { } member)
                return $"the saga has reached step '{state.Steps[i].Step.Name}', and that version changes its {member}";
            if (i > lastBegun && state.IsPastPivot && step.Kind != SagaStepKind.Retriable)
                return $"the saga is past its pivot, and step '{step.Name}' is not retriable";
        }

        return null;
    }

    private static string? FindChangedMember(SagaStepState reached, SagaStep next)
    {
        var step = reached.Step;
        var isScheduled = reached.Input.ValueKind != JsonValueKind.Undefined;
        return step switch
        {
            _ when step.Name != next.Name => "name or place",
            _ when step.Group != next.Group => "group",
            _ when step.Kind != next.Kind => "kind",
            _ when !isScheduled => null,
            _ when step.Service != next.Service => "service",
            _ when step.Action != next.Action => "action",
            _ when step.Compensation != next.Compensation => "compensation",
            _ when step.IsOptional != next.IsOptional => "optional",

            // The scheduled input stays, so the move would seem to correct it, and would not.
            _ when !SagaTemplate.AreEquivalent(step.Input, next.Input) => "input",
            _ => null,
        };
    }
}
