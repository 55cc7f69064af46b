namespace GrainDb.Engine.Runs;

/// <summary>Deliberate errors of runs. See <c>DeliberateError</c>.</summary>
internal static class RunFaults
{
#if DEBUG
    public static readonly DeliberateError
#else
    public const bool // false, so that the compiler leaves their branches out
#endif
        // A tombstone goes although another layer may have an older version of its key.
        EarlyTombstoneDrop = new(),
        // Flushes and merges collect up to the newest threshold, although a split needs an older one.
        NewestThreshold = new(),
        // A key whose block is not in the cache counts as absent.
        MissingIsAbsent = new(),
        // A request goes by what it has fetched, although a table was frozen since.
        StaleFetch = new(),
        // A logged file has the leader's present timestamp, and not that of its request.
        FileAtPresent = new(),
        // A checkpoint names a run that was not synced.
        UnsyncedRun = new();
}
