namespace GrainDb.Engine.Queries;

/// <summary>Deliberate errors of indexes. See <c>DeliberateError</c>.</summary>
internal static class IndexFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // A step of several transactions does not record its end.
        NoDoing = new(),
        // A transaction does not check the row of progress.
        NoRowCheck = new(),
        // A batch of a chunk does not check the row of progress.
        NoBatchCheck = new(),
        // A build does not record the end of a chunk before it writes the entries.
        NoChunkEnd = new(),
        // A step takes the keys for unchanged if no entry differs.
        OnlyEntriesChange = new(),
        // The ranges compute no differences, as beside nodes of 0.7.0. The older ways must make up for that.
        NoDifferences = new(),
        // A build writes only the entries of release 0.4.0. The widening must make up for that.
        BuildsNarrow = new(),
        // A build writes only the entries of release 0.7.0. The widening must make up for that too.
        BuildsStrict = new(),
        // A step takes every key for one without lenient entries until the widening has ended.
        StepIgnoresWidening = new(),
        // A lenient query reads an index that is not widened yet.
        LenientTooEarly = new(),
        // A query takes the index as it is.
        NoWait = new(),
        // A query takes keys for unchanged although their range has an intent.
        QuietPastIntent = new(),
        // A query answers with what it has read early, before its round has ended.
        AnswersBeforeRound = new(),
        // A page that was read early keeps the rows that its round reports as changed.
        KeepsChangedRows = new(),
        // A page that was read early counts after an answer of the indexer, if the entries are the same.
        ComparesOnlyEntries = new(),
        // A query does not wait for the entries of a changed value that meets it.
        IgnoresLaterMatches = new();

    /// <summary>Whether a build leaves the lenient entries to the widening. Its errors need one to run.</summary>
    public static bool NeedsWidening => BuildsNarrow || BuildsStrict || StepIgnoresWidening || LenientTooEarly;
}
