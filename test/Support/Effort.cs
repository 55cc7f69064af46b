namespace GrainDb.Support;

/// <summary>
/// How much a test tries that may try any number of cases. By default so many that an error which many cases show is
/// found; with <c>GRAINDB_TESTS=long</c>, as <c>.ci/run</c> does, so many that a rare one is.
/// </summary>
public static class Effort
{
    public const string Variable = "GRAINDB_TESTS";

    public static bool IsLong { get; } =
        Environment.GetEnvironmentVariable(Variable) switch
        {
            null or "" => false,
            "long" => true,
            var other => throw new InvalidOperationException($"{Variable}={other}: long, or nothing"),
        };

    public static int Of(int few, int many) => IsLong ? many : few;
}
