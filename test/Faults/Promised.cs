namespace GrainDb.Faults;

/// <summary>
/// What is promised about speed. A scenario says how long things took; it holds them to it only in a run that measures,
/// on a machine that does nothing else: README.md beside this file.
/// </summary>
internal static class Promised
{
    private const string Variable = "GRAINDB_FAULTS_MEASURE";

    /// <summary>Whether this run measures.</summary>
    public static bool IsMeasured { get; } = Environment.GetEnvironmentVariable(Variable) is { Length: > 0 };

    public static void Within(TimeSpan bound, TimeSpan took, string what) =>
        That(took <= bound, $"{what} took {took.TotalMilliseconds:0} ms, promised are {bound.TotalMilliseconds:0}");

    public static void That(bool isKept, string otherwise)
    {
        if (IsMeasured)
            Assert.True(isKept, otherwise);
    }
}
