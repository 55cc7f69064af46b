namespace GrainDb.Engine.Participants;

/// <summary>Deliberate errors of the participants of sagas. See <c>DeliberateError</c>.</summary>
internal static class ParticipantFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // An action does not check at its commit that it is the first.
        DoAgain = new(),
        // An action does not check at its commit that no undo has come before it.
        DoAfterUndo = new(),
        // A service runs a call that the saga's log has not scheduled.
        RunUnscheduled = new(),
        // A service commits a step although its records have decided the call.
        CommitDecidedStep = new(),
        // The response of a transactional action counts, and not its record.
        TrustResponse = new(),
        // Before a call, the record of a rejection is taken for that of a success.
        RejectionIsSuccess = new(),
        // The mark that an undo has begun is taken for the end of that undo.
        BegunIsUndone = new(),
        // A call says that it had no effect, although a commit got no answer.
        ForgetUnknown = new();
}
