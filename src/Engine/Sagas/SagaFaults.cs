namespace GrainDb.Engine.Sagas;

/// <summary>Deliberate errors of sagas. See <c>DeliberateError</c>.</summary>
internal static class SagaFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // A step is called before its schedule is durable.
        CallBeforeDurable = new(),
        // Compensation skips steps whose outcome is unknown.
        SkipUndoOfUnknown = new(),
        // An append with an unknown outcome counts as durable.
        GuessAppended = new(),
        // A withdrawn request is reported as certainly without effect, although its append may still succeed.
        ForgetSent = new(),
        // A call begins although it has to wait for its turn.
        CallOutOfTurn = new(),
        // A call that is no longer wanted keeps its place in the queue.
        KeepUnusedPermit = new(),
        // Every attempt of a call has another idempotency key.
        NewKeyPerAttempt = new(),
        // The log appends without its condition, so two activations can both append.
        AppendAnyway = new(),
        // A transaction appends to a log as if it had not been failed over.
        CommitHidesFailover = new(),
        // An operator's decision settles no step at its service.
        SettleNothing = new(),
        // A timer counts from the saga's start, and not from the end of the step before it.
        TimerFromStart = new(),
        // A saga moves to a version that changes the steps which it has begun.
        MoveAnyway = new(),
        // Compensation skips steps that a person skipped.
        ForgetSkipped = new();
}
