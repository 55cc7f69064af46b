using System.Text.Json;
using GrainDb.Interfaces.Errors;
using GrainDb.Interfaces.Transactions;

namespace GrainDb.Engine.Sagas;

/// <summary>How a saga decides a request.</summary>
internal abstract record SagaVerdict
{
    /// <summary>The request takes effect when this row is appended.</summary>
    /// <param name="Event">The row.</param>
    public sealed record Row(SagaEvent Event) : SagaVerdict;

    /// <summary>Nothing needs to be done.</summary>
    /// <param name="IsRepeated">Whether the same request has taken effect before.</param>
    public sealed record Already(bool IsRepeated) : SagaVerdict;

    /// <summary>The request is refused.</summary>
    /// <param name="Why">The reason.</param>
    public sealed record Refused(Failure Why) : SagaVerdict;
}

/// <summary>
/// A request that waits to be committed. The driver evaluates it against the newest state before each append, until it
/// is in the log or refused. It is evaluated again after an append that failed.
/// </summary>
internal sealed class SagaProposal
{
    private readonly Func<SagaState?, DateTimeOffset, SagaVerdict> _evaluate;
    private readonly Action<SagaVerdict> _done;

    /// <param name="evaluate">Decides the request. The state is null if the saga does not exist.</param>
    /// <param name="stamp">The idempotency stamp to store with its row; null for none.</param>
    /// <param name="done">Called once with the decision. A row is then durable.</param>
    public SagaProposal(
        Func<SagaState?, DateTimeOffset, SagaVerdict> evaluate,
        IdempotencyStamp? stamp,
        Action<SagaVerdict> done
    )
    {
        _evaluate = evaluate;
        _done = done;
        Stamp = stamp;
    }

    internal IdempotencyStamp? Stamp { get; }

    /// <summary>Rows of this request that were sent and are, or may still appear, in the log.</summary>
    internal List<byte[]> Sent { get; } = [];

    /// <summary>The definition with which the request may start a saga; otherwise null.</summary>
    internal SagaDefinition? Starts { get; private init; }

    /// <summary>The definition to which the request may move a saga; otherwise null.</summary>
    internal SagaDefinition? MovesTo { get; private set; }

    /// <summary>
    /// Starts the saga. If it was already started with the same input, nothing happens, whatever its version is: the
    /// program that repeats a start may be a later or an earlier release.
    /// </summary>
    /// <param name="definition">The definition for a new saga.</param>
    /// <param name="input">The saga's input.</param>
    /// <param name="traceParent">The trace of the request; null for none.</param>
    /// <param name="done">Called once with the decision.</param>
    public static SagaProposal Start(
        string id,
        SagaDefinition definition,
        JsonElement input,
        string? traceParent,
        Action<SagaVerdict> done
    )
    {
        return new(Evaluate, stamp: null, done) { Starts = definition };

        SagaVerdict Evaluate(SagaState? state, DateTimeOffset now)
        {
            if (state is null)
                return new SagaVerdict.Row(
                    new SagaEvent.Started(now, id, definition.Name, definition.Version, input)
                    {
                        TraceParent = traceParent,
                        HasExtendedPaths = true,
                        SendsOutputs = true,
                    }
                );
            return state.Definition.Name == definition.Name && JsonElement.DeepEquals(state.Input, input)
                ? new SagaVerdict.Already(IsRepeated: true)
                : new SagaVerdict.Refused(
                    Failure.NotApplied(
                        ErrorCode.IdempotencyMismatch,
                        $"saga {id} already exists with a different definition or input; "
                            + $"it uses {state.Definition.Name} version {state.Definition.Version}"
                    )
                );
        }
    }

    /// <summary>Asks the saga to turn back. Repeating it is not an error.</summary>
    public static SagaProposal Cancel(string actor, string reason, IdempotencyStamp? stamp, Action<SagaVerdict> done) =>
        Existing(stamp, done, (state, now) => state.End == SagaStatus.Compensated
            || state is { End: null, IsBackward: true }
                ? new SagaVerdict.Already(IsRepeated: false)
            : SagaMachine.WhyNotCancel(state) is { } refused ? new SagaVerdict.Refused(refused)
            : state.StuckIn is null ? new SagaVerdict.Row(new SagaEvent.CancelRequested(now, actor, reason))
            : new SagaVerdict.Row(
                new SagaEvent.Operator(now, SagaOperatorAction.Compensate, null, actor, reason, default)
            ));

    /// <summary>
    /// Delivers a signal. Only the first one with a name counts; later ones change nothing and are not an error.
    /// </summary>
    public static SagaProposal Signal(
        string name,
        JsonElement payload,
        IdempotencyStamp? stamp,
        Action<SagaVerdict> done
    ) => Existing(stamp, done, (state, now) => state.Signals.ContainsKey(name)
                ? new SagaVerdict.Already(IsRepeated: false)
            : state.End is { } end
                ? new SagaVerdict.Refused(Conflict($"saga {state.Id} has ended: {SagaJson.NameOf(end)}"))
            : state.Signals.Count >= SagaLimits.MaxSignals
                ? new SagaVerdict.Refused(
                    Conflict($"saga {state.Id} already has {SagaLimits.MaxSignals} signals, which is the limit")
                )
            : state.IsLogFull ? new SagaVerdict.Refused(Conflict(SagaMachine.LogFullReason(state)))
            : new SagaVerdict.Row(new SagaEvent.SignalReceived(now, name, payload)));

    /// <summary>Does what a person asks. Pausing a paused saga, or resuming one that runs, is not an error.</summary>
    public static SagaProposal Operator(
        SagaOperatorAction action,
        string? step,
        string actor,
        string reason,
        JsonElement output,
        IdempotencyStamp? stamp,
        Action<SagaVerdict> done
    ) => Existing(stamp, done, (state, now) => state.End is null
            && (
                action == SagaOperatorAction.Pause
                    ? state.IsPaused
                    : action == SagaOperatorAction.Resume && !state.IsPaused
            )
                ? new SagaVerdict.Already(IsRepeated: false)
            : SagaMachine.WhyNot(state, action, step) is { } refused ? new SagaVerdict.Refused(refused)
            : new SagaVerdict.Row(new SagaEvent.Operator(now, action, step, actor, reason, output)));

    /// <summary>Moves the saga to a later version of its definition. Repeating it is not an error.</summary>
    public static SagaProposal Move(
        SagaDefinition target,
        string actor,
        string reason,
        IdempotencyStamp? stamp,
        Action<SagaVerdict> done
    )
    {
        var proposal = Existing(stamp, done, Evaluate);
        proposal.MovesTo = target;
        return proposal;

        SagaVerdict Evaluate(SagaState state, DateTimeOffset now)
        {
            if (state.Definition.Version == target.Version)
                return new SagaVerdict.Already(IsRepeated: false);
            return SagaMove.WhyNot(state, target, now) is { } refused
                ? new SagaVerdict.Refused(refused)
                : new SagaVerdict.Row(new SagaEvent.Moved(now, target.Version, actor, reason));
        }
    }

    /// <summary>Waits until the saga's log has been read.</summary>
    public static SagaProposal Look(Action<SagaVerdict> done) =>
        Existing(stamp: null, done, (_, _) => new SagaVerdict.Already(IsRepeated: false));

    internal SagaVerdict Evaluate(SagaState? state, DateTimeOffset now) => _evaluate(state, now);

    internal void Complete(SagaVerdict verdict) => _done(verdict);

    private static SagaProposal Existing(
        IdempotencyStamp? stamp,
        Action<SagaVerdict> done,
        Func<SagaState, DateTimeOffset, SagaVerdict> evaluate
    ) =>
        new(
            (state, now) =>
                state is null
                    ? new SagaVerdict.Refused(Failure.NotApplied(ErrorCode.SagaNotFound, "there is no such saga"))
                    : evaluate(state, now),
            stamp,
            done
        );

    private static Failure Conflict(string why) => Failure.NotApplied(ErrorCode.SagaStateConflict, why);
}
