namespace GrainDb.Engine.State;

/// <summary>Deliberate errors of splitting a range. See <c>DeliberateError</c>.</summary>
internal static class SplittingFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // A replica of the new range votes before it is filled.
        UnfilledVotes = new(),
        // The leader goes on answering, also for the upper part, after it has proposed the split.
        AnswerAfterSplit = new(),
        // A leader serves although the range was split since its descriptor.
        ServeOldDescriptor = new(),
        // A checkpoint is written before the new range is led.
        EarlyCheckpoint = new(),
        // The range is split while a transaction is prepared.
        SplitPrepared = new(),
        // The new range does not know which transactions were decided or given up.
        ForgetDecisions = new(),
        // The new range does not know which repeatable requests were carried out.
        ForgetResults = new(),
        // The new range does not know the ids of the writes before the split.
        ForgetWriteIds = new(),
        // The voters of a range change although its last split is unfinished.
        ChangeVotersMeanwhile = new(),
        // Who knows of one split enters the next into the catalog.
        DivideAnySplit = new(),
        // Garbage is collected although a split is unfinished.
        CollectMeanwhile = new();
}
