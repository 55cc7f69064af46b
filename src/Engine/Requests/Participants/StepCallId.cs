using System.Globalization;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Sagas;

namespace GrainDb.Engine.Participants;

/// <summary>
/// Names the action or the compensation of one step of one saga, for a service that commits the step's record with its
/// own keys. Anybody may have sent the request that the service acts on, and it may be older than the step's records.
/// So a call counts only while the saga's log has scheduled it, and its input comes from that log. Pure.
/// </summary>
/// <param name="StartedTicks">Tells the saga from an earlier one with the same id.</param>
internal sealed record StepCallId(string Saga, string Step, bool IsUndo, long StartedTicks)
{
    public static StepCallId Of(SagaCall call) => new(call.Saga, call.Step, call.IsUndo, call.StartedAt.UtcTicks);

    /// <summary>Returns null unless the string is what <see cref="ToString"/> writes.</summary>
    public static StepCallId? Parse(string text) =>
        text.Split('/', 5) is [var saga, var step, var direction and ("do" or "undo"), var ticks]
        && SagaId.IsValid(saga)
        && SagaDefinition.IsName(step, SagaLimits.MaxNameLength)
        && long.TryParse(ticks, NumberStyles.None, CultureInfo.InvariantCulture, out var started)
            ? new(saga, step, direction == "undo", started)
            : null;

    /// <summary>Returns the call of a step's action or compensation; null unless the log has scheduled it.</summary>
    public static SagaCall? FindScheduled(SagaState saga, string step, string action) =>
        saga.Steps.FirstOrDefault(each => each.Step.Name == step) is { } found
        && (action == found.Step.Action || action == found.Step.Compensation)
            ? new StepCallId(saga.Id, step, action != found.Step.Action, saga.StartedAt.UtcTicks).FindIn(saga)
            : null;

    /// <summary>Returns the call; null unless the log still has it scheduled.</summary>
    public SagaCall? FindIn(SagaState saga)
    {
        if (saga.StartedAt.UtcTicks != StartedTicks)
            return null;
        if (saga.Steps.FirstOrDefault(each => each.Step.Name == Step) is not { } step)
            return null;

        // No undo leaves a record that stops such a step, so its late action would land after the compensations.
        if (saga.IsBackward && !step.Step.NeedsUndo)
            return null;
        var isScheduled =
            saga.End is null && step.Status == (IsUndo ? SagaStepStatus.Undoing : SagaStepStatus.Scheduled);
        return isScheduled || ParticipantFaults.RunUnscheduled
            ? SagaCall.Of(saga, step, IsUndo, step.Failed + 1)
            : null;
    }

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Saga}/{Step}/{(IsUndo ? "undo" : "do")}/{StartedTicks}");
}
