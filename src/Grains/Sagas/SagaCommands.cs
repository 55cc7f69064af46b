using System.Text.Json;
using GrainDb.Engine.Sagas;
using GrainDb.Interfaces.Sagas;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Grains.Sagas;

/// <summary>Translates the commands of callers into proposals to a saga.</summary>
internal static class SagaCommands
{
    public static SagaProposal ToProposal(
        SagaCommand command,
        JsonElement payload,
        IdempotencyStamp? stamp,
        Action<SagaVerdict> done
    ) =>
        command.Kind switch
        {
            SagaCommandKind.Cancel => SagaProposal.Cancel(command.Actor, command.Reason, stamp, done),
            SagaCommandKind.Signal => SagaProposal.Signal(command.Target!, payload, stamp, done),
            _ => SagaProposal.Operator(
                ActionOf(command.Kind),
                command.Target,
                command.Actor,
                command.Reason,
                payload,
                stamp,
                done
            ),
        };

    /// <inheritdoc cref="SagaMachine.ToSettle"/>
    public static IReadOnlyList<(SagaStepState Step, bool IsUndo)> ToSettle(SagaCommand command, SagaState state) =>
        command.Kind is SagaCommandKind.Skip or SagaCommandKind.MarkUndone or SagaCommandKind.Close
            ? SagaMachine.ToSettle(state, ActionOf(command.Kind), command.Target)
            : [];

    private static SagaOperatorAction ActionOf(SagaCommandKind kind) =>
        kind switch
        {
            SagaCommandKind.Pause => SagaOperatorAction.Pause,
            SagaCommandKind.Resume => SagaOperatorAction.Resume,
            SagaCommandKind.Close => SagaOperatorAction.Close,
            SagaCommandKind.Retry => SagaOperatorAction.Retry,
            SagaCommandKind.Skip => SagaOperatorAction.Skip,
            SagaCommandKind.MarkUndone => SagaOperatorAction.MarkUndone,
            _ => throw new ArgumentOutOfRangeException(nameof(kind), kind, "not an operator command"),
        };
}
