namespace GrainDb.Engine.State;

/// <summary>Deliberate errors of writes that are repeated by their id. See <c>DeliberateError</c>.</summary>
internal static class WriteIdFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // The leader evaluates a repetition without looking for an earlier attempt.
        RepeatBlindly = new(),
        // The leader evaluates a first attempt although a repetition has overtaken it.
        LateFirstAttempt = new(),
        // The leader answers a repetition that changes nothing without a record.
        UnloggedRefusal = new(),
        // A checkpoint has no ids.
        CheckpointWithoutIds = new(),
        // The sender takes the refusal of a repetition for the outcome of the write.
        TrustRefusal = new();
}
