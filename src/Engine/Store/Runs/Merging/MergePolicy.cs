namespace GrainDb.Engine.Runs;

/// <summary>
/// Chooses runs to merge: neighbours in time, so that readers can still skip by time, and of similar size.
/// </summary>
internal static class MergePolicy
{
    /// <summary>With more runs, a replica merges any neighbours, at full speed and before other merges.</summary>
    public const int CrowdedRuns = 12;

    /// <summary>With more runs, writes wait.</summary>
    public const int MaxRuns = 24;

    /// <summary>A replica counts as being loaded for so many rounds of merges after a large flush.</summary>
    public const int LoadedRounds = 15;

    private const int LeastRuns = 4;

    /// <summary>More runs follow soon, and each merge would write the rows of a load with random keys again.</summary>
    private const int LeastRunsOfLoad = 10;

    /// <summary>An older run joins if it is at most so many times the largest newer one.</summary>
    private const int SizeRatio = 2;

    /// <param name="runs">Newest first.</param>
    /// <param name="maxBytes">Runs that are larger together must wait for room.</param>
    /// <param name="isBeingLoaded">Whether the replica has had a large flush in the last rounds.</param>
    /// <returns>None if no merge is due.</returns>
    public static SortedRun[] Choose(SortedRun[] runs, long maxBytes, bool isBeingLoaded)
    {
        if (isBeingLoaded && runs.Length < LeastRunsOfLoad)
            return [];
        for (var first = 0; first + LeastRuns <= runs.Length; first++)
        {
            var (end, largest, sum) = (first, runs[first].Bytes, 0L);
            for (; end < runs.Length && runs[end].Bytes <= largest * SizeRatio; end++)
                (largest, sum) = (Math.Max(largest, runs[end].Bytes), sum + runs[end].Bytes);
            if (end - first >= LeastRuns && largest * SizeRatio <= sum && sum <= maxBytes)
                return runs[first..end];
        }

        return runs.Length <= CrowdedRuns
            ? []
            : Enumerable
                .Range(0, runs.Length - LeastRuns + 1)
                .Select(first => runs[first..(first + LeastRuns)])
                .Where(some => some.Sum(run => run.Bytes) <= maxBytes)
                .MinBy(some => some.Sum(run => run.Bytes))
                ?? [];
    }
}
