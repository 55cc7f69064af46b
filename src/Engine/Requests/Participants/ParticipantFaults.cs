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
        // A call says that it had no effect, although a commit got no answer.
        ForgetUnknown = new();
}
